package core

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

// TestRecognizesOwnManualRuns checks that an instance recognizes its own manual runs even if the
// store truncates the requester's name.
func TestRecognizesOwnManualRuns(t *testing.T) {
	for n := 1; n <= store.MaxNameBytes; n++ {
		m := &machine{machineConfig: machineConfig{instance: strings.Repeat("é", n/2) + strings.Repeat("a", n%2)}}
		for holder, want := range map[string]bool{m.instance: true, manualHolderName(m.instance, By{Who: "kim"}): true, m.instance + "2": false, "b": false} {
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
		{"a", strings.Repeat("é", store.MaxNameBytes), slot, slot},
		{"a", "see" + control.RerunSuffix(slot), 0, 0},
		{strings.Repeat("a", store.MaxNameBytes-20), "", slot, 0},
	} {
		holder := rerunHolderName(c.instance, By{Who: "kim", Why: c.why}, c.rerun)
		_, got := control.CutRerunSuffix(holder)
		if err := store.CheckName("instance", holder); err != nil || got != c.want || !strings.HasPrefix(holder, c.instance+store.AskedBy) {
			t.Errorf("the holder %q names slot %d; want %d (%v)", holder, got, c.want, err)
		}
	}
}
