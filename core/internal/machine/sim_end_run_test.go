package machine

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// This file simulates an operator who ends a run that has no holder, as anarchon close and anarchon stop do.

const simOperatorName = "kim"

// seedEndsRuns leaves out the seeds of testdata/simulations, whose plans must not change.
func seedEndsRuns(seed uint64) bool { return seed%23 == 17 || seed%23 == 19 || seed%31 == 5 }

// abandonRun takes all instances down during a run, until the job's next slot is past. The operator ends the run
// just before they return.
func (o *simOperator) abandonRun(r *rand.Rand) {
	w := o.world
	l := oneOf(r, w.ledger...)
	next := l.schedule.Next(store.Time(w.store.now()))
	untilNext := kernel.Elapsed(next.UnixMilli(), w.store.now())
	if len(l.open) == 0 || next.IsZero() || untilNext > 10*time.Minute {
		return
	}

	down := untilNext + shortBiased(r, 3*time.Minute)
	crashes := r.IntN(3) == 0
	w.record(simEntry{actor: "fleet", what: "goes down for {d}", d: down})
	for _, n := range w.nodes {
		if crashes {
			n.crash()
		}
		n.restart(down + time.Second + shortBiased(r, 30*time.Second))
	}

	w.after(down, func() {
		if !w.healed {
			o.endRuns(l)
		}
	})
}

// endRuns ends the job's runs that have no lease.
func (o *simOperator) endRuns(l *simLedger) {
	w := o.world
	w.store.endCommit()
	ans, _ := w.store.unfinished([]string{l.job})
	for _, u := range ans.Runs {
		if r := l.runs[u.Slot]; !r.ended && !r.live(w.store.now()) {
			o.endRun(u)
		}
	}
}

func (o *simOperator) endRun(u store.UnfinishedRun) {
	w := o.world
	w.record(simEntry{actor: simOperatorName, what: "ends the run", job: u.Job, slot: u.Slot})

	// The ledger needs a holder for the attempt with which the operator ends a released run.
	kim := &simProcess{world: w, node: newSimNode(w, 0), name: simOperatorName, dead: true}
	for no := range w.ledger {
		kim.jobs = append(kim.jobs, newSimJobView(kim, no))
	}

	// The call fails if another run of the job is held.
	ended, _ := operator.EndRun(simContext, simOperatorStore{w.store.model, kim}, u, kim.name, control.ClosedBy+kim.name)
	switch {
	case ended && u.Open:
		w.coverage.CrashedRunsEnded++
	case ended:
		w.coverage.ReleasedRunsEnded++
	}
}

// simOperatorStore shows the operator's claims and finishes to the ledger.
type simOperatorStore struct {
	*model.Store
	p *simProcess
}

func (s simOperatorStore) newCall() *simCall { return &simCall{p: s.p, sent: s.p.world.now} }

func (s simOperatorStore) Claim(_ context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	return s.p.world.store.claim(s.p, s.newCall(), req)
}

func (s simOperatorStore) Finish(_ context.Context, req store.FinishRequest) (store.FinishAnswer, error) {
	return s.p.world.store.finish(s.newCall(), req)
}
