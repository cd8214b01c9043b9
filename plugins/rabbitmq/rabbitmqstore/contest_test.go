package rabbitmqstore

import (
	"errors"
	"flag"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

var full = flag.Bool("full", false, "TestOneWinnerThroughRestart in full size: 50 processes and 1000 slots")

// checkLog checks that b reads the winner of each slot from the log.
func checkLog(t *testing.T, b *rabbitBackend, winners map[int64]backendtest.Winner) {
	t.Helper()
	for slot, w := range winners {
		b.link.withState(func(s *logState) {
			if _, run := s.run(backendtest.ContestedJob, slot); run == nil || run.Instance != w.Instance {
				t.Errorf("slot %d was won by %s, but the log records %+v", slot, w.Instance, run)
			}
		})
	}
}

// Many processes claim the same slots while the broker is killed. Each slot has one winner, and the
// log agrees.
func TestOneWinnerThroughRestart(t *testing.T) {
	tier.Slow(t, "restarts the broker")
	processes, slots := 8, 200
	if *full {
		processes, slots = 50, 1000
	}

	c := killableBroker(t)
	o := fresh(t, urlOf(c))
	contest := backendtest.StartContest(t, backendtest.OpenPlugins(t, "rabbitmq", o, processes))
	contest.AwaitWins(slots/2, "before the kill")

	await.Until(t, "a kill that interrupts a claim", func() bool {
		if err := errors.Join(c.Kill(t.Context()), c.Again(t.Context())); err != nil {
			testerr.Fatal(t, err)
		}
		contest.AwaitWins(slots/2, "after the restart")
		return contest.Retries() > 0
	})

	winners := contest.End()
	b := open(t, o)
	for slot := range winners {
		mustClaim(t, b, claimOf(backendtest.ContestedJob, slot), store.VerdictFinished)
	}
	checkLog(t, b, winners)
}
