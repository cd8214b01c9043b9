package machine

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// TestRecognizesOwnManualRuns checks that an instance recognizes its own manual runs even if the
// store truncates the requester's name.
func TestRecognizesOwnManualRuns(t *testing.T) {
	for n := 1; n <= control.MaxInstanceBytes; n++ {
		m := &Machine{Config: Config{Instance: strings.Repeat("é", n/2) + strings.Repeat("a", n%2)}}
		for holder, want := range map[string]bool{m.Instance: true, control.FormatHolder(m.Instance, "kim", 0): true, m.Instance + "2": false, m.Instance + ",": false, "b": false} {
			if m.isOwnHolder(holder) != want {
				t.Fatalf("instance name of %d bytes: isOwnHolder(%q) = %t; want the opposite", n, holder, !want)
			}
		}
	}
}

func TestParseManualHolder(t *testing.T) {
	const slot int64 = 1_767_225_600_000
	by := By{Who: "kim", Why: "retry 1"}

	got := parseManualHolder(control.FormatHolder("a", by.String(), slot))
	if got == nil {
		t.Fatal("the holder of a re-run is not recognized as manual")
	}
	if got.by.String() != by.String() {
		t.Errorf("requester = %q, want %q", got.by, by)
	}
	if got.rerun != slot {
		t.Errorf("rerun = %d, want %d", got.rerun, slot)
	}
}

// A retry that passed for a manual run would ignore a pause.
func TestTruncatedRetryHolderIsNotManual(t *testing.T) {
	for length := 1; length <= store.MaxNameBytes; length++ {
		holder := control.FormatHolder(strings.Repeat("a", length), control.RetryRequester(23), 1_767_225_600_000)
		if got := parseManualHolder(holder); got != nil {
			t.Errorf("parseManualHolder(%q) = %+v, want nil", holder, got)
		}
	}
}
