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
	for n := 1; n <= store.MaxNameBytes; n++ {
		m := &Machine{Config: Config{Instance: strings.Repeat("é", n/2) + strings.Repeat("a", n%2)}}
		for holder, want := range map[string]bool{m.Instance: true, ManualHolderName(m.Instance, By{Who: "kim"}): true, m.Instance + "2": false, "b": false} {
			if m.isOwnHolder(holder) != want {
				t.Fatalf("instance name of %d bytes: isOwnHolder(%q) = %t; want the opposite", n, holder, !want)
			}
		}
	}
}

func TestHolderNamesRepeatedSlot(t *testing.T) {
	const slot = 1_800_000_000_123
	for _, c := range []struct {
		instance, why string
		rerun, want   int64
	}{
		{"a", "empty report", slot, slot},
		{"a", strings.Repeat("é", store.MaxNameBytes), slot, slot}, // the reason is truncated, and the slot is kept
		{"a", "see" + control.RerunSuffix(slot), 0, 0},             // a reason cannot pass for a re-run
		{strings.Repeat("a", store.MaxNameBytes-20), "", slot, 0},  // no room for the slot
	} {
		holder := holderNameWithSlot(c.instance, By{Who: "kim", Why: c.why}, c.rerun)
		if err := store.CheckName("instance", holder); err != nil {
			t.Errorf("the holder %q is not a valid name: %v", holder, err)
		}
		if _, got := control.CutRerunSuffix(holder); got != c.want {
			t.Errorf("the holder %q names slot %d; want %d", holder, got, c.want)
		}
		if want := c.instance + control.AskedBy; !strings.HasPrefix(holder, want) {
			t.Errorf("the holder is %q; want the prefix %q", holder, want)
		}
	}
}

func TestParseManualHolder(t *testing.T) {
	const slot int64 = 1_767_225_600_000
	by := By{Who: "kim", Why: "retry 1"}

	got := parseManualHolder(holderNameWithSlot("a", by, slot))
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
	by := By{Who: control.RetryRequester(23)}
	for length := 1; length <= store.MaxNameBytes; length++ {
		holder := holderNameWithSlot(strings.Repeat("a", length), by, 1_767_225_600_000)
		if got := parseManualHolder(holder); got != nil {
			t.Errorf("parseManualHolder(%q) = %+v, want nil", holder, got)
		}
	}
}
