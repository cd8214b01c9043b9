package core_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
)

// TestGrantBetweenRemoveAndAdd removes a job while its claim is in flight. The grant arrives one
// second after the slot, before the job is added again.
func TestGrantBetweenRemoveAndAdd(t *testing.T) {
	tests := map[string]struct {
		claimOnly *model.ClaimOnly
		addAfter  time.Duration
		want      []string
	}{
		"lease":      {nil, 1500 * time.Millisecond, []string{"job new 1m0s"}},
		"claim-only": {&model.ClaimOnly{}, 1500 * time.Millisecond, nil}, // the store cannot grant the slot again
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l runLog
				s, err := core.New(slowClaims{model.New(model.Options{ClaimOnly: tt.claimOnly})}, core.Options{Logger: discard})
				job := l.job("job", "old", time.Minute)
				job.Timing.Jitter = core.Disabled
				mustChange(t, err, s.Add(job))
				wait := runUntil(t, s, 110*time.Second)
				at(time.Minute + time.Second/2)
				mustChange(t, s.Remove("job"))
				at(time.Minute + tt.addAfter)
				mustChange(t, s.Add(l.job("job", "new", time.Minute)))
				wait()
				l.check(t, tt.want...)
			})
		})
	}
}
