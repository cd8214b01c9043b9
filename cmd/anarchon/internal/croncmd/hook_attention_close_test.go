package croncmd

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

func TestSlotAfterClosureIsReportedAgain(t *testing.T) {
	reported := attentionReport{cause: overview.Missed, slot: 20}
	for name, c := range map[string]struct {
		slot, closedUntil int64
		isCovered         bool
	}{
		"later slot without a closure":      {slot: 30, isCovered: true},
		"later slot after an older closure": {slot: 30, closedUntil: 10, isCovered: true},
		"same run without a holder":         {slot: 20, closedUntil: 30, isCovered: true},
		"later slot after the closure":      {slot: 30, closedUntil: 20},
	} {
		found := overview.Finding{Cause: overview.Missed, Slot: c.slot, ClosedUntil: c.closedUntil}
		if got := reported.covers(found); got != c.isCovered {
			t.Errorf("%s: covers = %t, want %t", name, got, c.isCovered)
		}
	}
}
