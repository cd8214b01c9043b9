package store_test

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestIsForAllMatchesOnlyTheSuffix(t *testing.T) {
	for by, want := range map[string]bool{"kim, all jobs": true, "kim": false, "kim, all jobs, lee": false, "": false} {
		if got := (store.Pause{By: by}).IsForAll(); got != want {
			t.Errorf("Pause{By: %q}.IsForAll() = %t, want %t", by, got, want)
		}
	}
}
