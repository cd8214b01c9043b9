package core_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// TestIdlePollLeavesStoreAlone checks that instances that started at different times make no call
// of any kind between two idle polls, even if the store does not support control records.
func TestIdlePollLeavesStoreAlone(t *testing.T) {
	for _, withControl := range []bool{true, false} {
		idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
			w.withControl, job.Schedule = withControl, core.Every(24*time.Hour)
			a := w.startIdle("a", job)
			at(2*time.Hour + 7*time.Second)
			b := w.startIdle("b", job)
			for poll := testIdlePoll; poll <= 30*time.Hour; poll += testIdlePoll {
				at(poll + time.Minute)
				before := a.link.total() + b.link.total()
				at(poll + testIdlePoll - time.Second)
				if n := a.link.total() + b.link.total() - before; n != 0 {
					t.Errorf("control records %t: %d calls after the poll at %v, want none", withControl, n, poll)
				}
			}
		})
	}
}
