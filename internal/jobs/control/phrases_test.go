package control

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestStoredPhrasesDoNotChange(t *testing.T) {
	for _, c := range []struct{ name, got, want string }{
		{"ForAll", store.ForAll, ", all jobs"},
		{"AskedBy", AskedBy, ", asked by "},
		{"StoppedBy", StoppedBy, "stopped by "},
		{"ClosedBy", ClosedBy, "closed by "},
	} {
		if c.got != c.want {
			t.Errorf("%s = %q, want %q, the value that released versions store and parse", c.name, c.got, c.want)
		}
	}
}
