package machine

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestRivalStart(t *testing.T) {
	const leaseEnd, earlier, later = 100, 90, 500
	for name, c := range map[string]struct {
		facts rivalFacts
		want  int64
	}{
		"further attempt":                  {rivalFacts{overlap: store.OverlapSkip, furtherAttempt: true, nextSlot: later}, leaseEnd},
		"further attempt, overlap allowed": {rivalFacts{overlap: store.OverlapAllow, furtherAttempt: true, nextSlot: later}, leaseEnd},
		"next slot after the lease":        {rivalFacts{overlap: store.OverlapSkip, nextSlot: later}, later},
		"next slot within the lease":       {rivalFacts{overlap: store.OverlapSkip, nextSlot: earlier}, leaseEnd},
		"next slot, overlap allowed":       {rivalFacts{overlap: store.OverlapAllow, nextSlot: later}, never},
		"no next slot":                     {rivalFacts{overlap: store.OverlapSkip, nextSlot: noSlot}, never},
		"manual run":                       {rivalFacts{overlap: store.OverlapSkip, newerGranted: true, nextSlot: noSlot}, leaseEnd},
		"manual run, overlap allowed":      {rivalFacts{overlap: store.OverlapAllow, newerGranted: true, nextSlot: later}, never},
	} {
		c.facts.leaseEnd = leaseEnd
		if got := c.facts.rivalStart(); got != c.want {
			t.Errorf("%s: another copy could start at %d, want %d", name, got, c.want)
		}
	}
}

// A refused takeover reports that the run has died, if the run was known to be unfinished. A run without
// a holder was lost by this instance and may have ended long ago, so the verdict Superseded is no
// sign that it died.
func TestOnlyUnfinishedRunIsReportedAsDied(t *testing.T) {
	for _, tt := range []struct {
		holder  string
		verdict store.Verdict
		want    int
	}{
		{"B", store.VerdictSuperseded, 1},
		{"", store.VerdictSuperseded, 0},
		{"", store.VerdictExhausted, 1},
	} {
		m := &Machine{Config: Config{Supervised: true}}
		m.notifyClosed(&Claim{runBase: newRunBase(NewJob("a"), 0), origin: originTakeover, holder: tt.holder}, tt.verdict)

		if got := len(m.DrainActions()); got != tt.want {
			t.Errorf("holder %q, %v: got %d notices, want %d", tt.holder, tt.verdict, got, tt.want)
		}
	}
}
