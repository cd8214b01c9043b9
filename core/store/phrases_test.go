package store_test

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestStoredPhrasesDoNotChange(t *testing.T) {
	for _, c := range []struct{ name, got, want string }{
		{"ForAll", store.ForAll, ", all jobs"},
		{"AskedBy", store.AskedBy, ", asked by "},
		{"StoppedBy", store.StoppedBy, "stopped by "},
		{"ClosedBy", store.ClosedBy, "closed by "},
	} {
		if c.got != c.want {
			t.Errorf("%s = %q, want %q, the value that released versions store and parse", c.name, c.got, c.want)
		}
	}
}

func TestIsForAllMatchesOnlyTheSuffix(t *testing.T) {
	for by, want := range map[string]bool{"kim, all jobs": true, "kim": false, "kim, all jobs, lee": false, "": false} {
		if got := (store.Pause{By: by}).IsForAll(); got != want {
			t.Errorf("Pause{By: %q}.IsForAll() = %t, want %t", by, got, want)
		}
	}
}
