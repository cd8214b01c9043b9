// Package traffic generates a workload of many instances that compete for the same runs under
// adverse conditions. Backend authors do not need it, because they use conformance.Run.
//
// Holders stall past their lease and resume, die, or hand over. Answers are discarded and the calls
// retried, and claims are delivered twice. All calls are recorded, to be checked by package
// history.
package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// Traffic configures a workload. Set the fields and call [Traffic.Workers].
type Traffic struct {
	Recorder *history.Recorder
	Kind     store.Kind
	// Stores has one client of the store per process. The history names them p1, p2, and so on.
	Stores []store.Store
	Seed   uint64
	Lease  time.Duration // lease of every claim; all delays are proportional to it
	Slot   func(i int) int64
	// Job returns the name of the i-th job in a phase of the workload. Each phase uses new jobs, so
	// that no job has too many calls to check.
	Job     func(part, i int) string
	History bool // the store supports History calls
	// CutOff, if positive, gives some calls a random timeout of up to this duration.
	CutOff time.Duration

	mu   sync.Mutex
	jobs map[string]bool // names of all claimed jobs
}

const (
	concurrentJobs = 2
	partLength     = 12 // leases
	slotEvery      = 3  // leases
	perProcess     = 2  // workers
)

// Worker simulates one instance.
type Worker struct {
	t       *Traffic
	name    string
	process int
	rng     *rand.Rand
	claims  int
}

// Workers creates the workers, two per element of t.Stores.
func (t *Traffic) Workers() []*Worker {
	t.jobs = map[string]bool{}
	workers := make([]*Worker, perProcess*len(t.Stores))
	for i := range workers {
		workers[i] = &Worker{
			t:       t,
			name:    fmt.Sprintf("w%d", i+1),
			process: i % len(t.Stores),
			rng:     rand.New(rand.NewPCG(t.Seed, uint64(i))),
		}
	}
	return workers
}

// Settle reads the final state of every job, which the checker needs to resolve unanswered calls.
// Call it after all workers have returned, while the store is available.
func (t *Traffic) Settle(ctx context.Context) error {
	s := t.Recorder.Store("p1", t.Stores[0])
	for job := range t.jobs {
		if t.Kind == store.KindLease {
			if err := retryRead(ctx, s.Unfinished, store.UnfinishedRequest{Jobs: []string{job}}); err != nil {
				return err
			}
		} else if !t.History {
			continue
		}

		if err := retryRead(ctx, s.History, store.HistoryRequest{Job: job, Limit: store.MaxHistory}); err != nil {
			return err
		}
	}
	return nil
}

// retryRead tries a read-only call up to five times.
func retryRead[Q, A any](ctx context.Context, call func(context.Context, Q) (A, error), req Q) (err error) {
	for range 5 {
		if _, err = call(ctx, req); err == nil {
			return nil
		}
		_ = wait.For(ctx, 50*time.Millisecond)
	}
	return err
}

// Run generates calls until the context work is done. ctx limits the calls themselves. Run returns
// an error if the store rejects a valid request as invalid.
func (w *Worker) Run(ctx, work context.Context) error {
	for work.Err() == nil && ctx.Err() == nil {
		w.untilTick(work)
		if err := w.tryRun(ctx); err != nil {
			return fmt.Errorf("%s of p%d: %w", w.name, w.process+1, err)
		}
	}
	return nil
}

// untilTick waits for the next shared tick, so that workers collide. One time in three it adds a
// random delay.
func (w *Worker) untilTick(work context.Context) {
	tick := w.t.Lease / 4
	rest := tick - w.t.Recorder.Elapsed()%tick
	if w.rng.IntN(3) == 0 {
		rest += time.Duration(w.rng.Int64N(int64(tick)))
	}
	_ = wait.For(work, rest)
}

// tryRun picks a run and competes for it, retrying as a standby while another worker holds it.
func (w *Worker) tryRun(ctx context.Context) error {
	elapsed := w.t.Recorder.Elapsed()
	slot := int(elapsed / (slotEvery * w.t.Lease))
	if w.rng.IntN(6) == 0 {
		slot = max(0, slot-1-w.rng.IntN(3)) // an older one
	}

	part := int(elapsed / (partLength * w.t.Lease))
	req := store.ClaimRequest{
		Job:         w.t.Job(part, w.rng.IntN(concurrentJobs)),
		Slot:        w.t.Slot(slot),
		Reason:      store.ReasonScheduled,
		Lease:       w.t.Lease,
		MaxEarly:    30 * 24 * time.Hour,
		MaxLate:     30 * 24 * time.Hour,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
		HistorySize: 1000,
	}
	if w.rng.IntN(3) == 0 {
		req.Overlap = store.OverlapAllow
	}

	w.t.mu.Lock()
	w.t.jobs[req.Job] = true
	w.t.mu.Unlock()

	for range 4 {
		w.claims++
		req.ID = store.NewClaimID()
		req.Instance = fmt.Sprintf("%s.%d", w.name, w.claims)
		a, err := w.claim(ctx, req)
		if err != nil {
			return err
		}
		if a.Verdict == store.VerdictWon {
			return w.hold(ctx, req, a)
		}
		if a.Verdict != store.VerdictRunning {
			break
		}

		_ = wait.For(ctx, min(a.Left, w.t.Lease)) // wait for the lease to expire, as a standby does
		req.After = a.Attempt
		req.Reason = store.ReasonTakeover
	}

	if w.rng.IntN(4) == 0 {
		w.read(ctx, req.Job)
	}
	return nil
}

// hold simulates a runner: it sends a few heartbeats, and then finishes, releases or abandons the
// run.
func (w *Worker) hold(ctx context.Context, req store.ClaimRequest, a store.ClaimAnswer) error {
	lease := w.t.Lease
	beat := store.HeartbeatRequest{Job: req.Job, Slot: req.Slot, Token: a.Token, Lease: lease}
	for range w.rng.IntN(4) {
		if w.t.Kind == store.KindClaimOnly {
			break
		}

		pause := lease / 3
		switch w.rng.IntN(8) {
		case 0: // stall past the lease, then resume
			pause = lease + lease/2
		case 1, 2: // renew just as the lease expires
			pause = lease
		}

		_ = wait.For(ctx, pause)
		if _, err := callUntilAnswered(ctx, w, store.Store.Heartbeat, beat); err != nil {
			return err
		}
	}
	_ = wait.For(ctx, time.Duration(w.rng.Int64N(int64(lease/2))))

	end := store.FinishRequest{Job: req.Job, Slot: req.Slot, Token: a.Token, ID: req.ID, Outcome: store.OutcomeSuccess}
	switch roll := w.rng.IntN(8); {
	case roll == 0: // simulate a crash
		return nil
	case roll == 1:
		end.Outcome = store.OutcomeFailed
		end.Error = "it went wrong"
	case roll < 5 && w.t.Kind == store.KindLease:
		end.Outcome = store.OutcomeReleased
	}
	_, err := callUntilAnswered(ctx, w, store.Store.Finish, end)
	return err
}

func (w *Worker) read(ctx context.Context, job string) {
	s := w.t.Recorder.Store(w.processName(), w.t.Stores[w.process])
	if w.t.Kind == store.KindLease && w.rng.IntN(2) == 0 {
		s.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{job}}) // a failed read has no effect, so ignore the error
	} else if w.t.History {
		s.History(ctx, store.HistoryRequest{Job: job, Limit: 1 + w.rng.IntN(50)})
	}
}

// claim sends a claim and retries it with the same id. Some claims are also delivered a second
// time, through another process.
func (w *Worker) claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	if w.rng.IntN(16) == 0 {
		other := (w.process + 1) % len(w.t.Stores)
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() {
			s := w.t.Recorder.Deaf(fmt.Sprintf("p%d", other+1), w.t.Stores[other])
			s.Claim(ctx, req)
		})
	}

	return callUntilAnswered(ctx, w, store.Store.Claim, req)
}

func (w *Worker) processName() string { return fmt.Sprintf("p%d", w.process+1) }

// callUntilAnswered retries a call until the worker accepts an answer. It randomly discards answers
// and times calls out, and a retry may use another process. It abandons half of the calls that fail
// as not applied, because a retry would hide a store that applied the call anyway.
func callUntilAnswered[Q, A any](ctx context.Context, w *Worker, call func(store.Store, context.Context, Q) (A, error), req Q) (A, error) {
	for {
		rec := w.t.Recorder
		s := rec.Store(w.processName(), w.t.Stores[w.process])
		deaf := w.rng.IntN(16) == 0
		if deaf {
			s = rec.Deaf(w.processName(), w.t.Stores[w.process])
		}

		bound, cancel := ctx, context.CancelFunc(func() {})
		if w.t.CutOff > 0 && w.rng.IntN(6) == 0 {
			bound, cancel = context.WithTimeout(ctx, time.Duration(w.rng.Int64N(int64(w.t.CutOff))))
		}
		a, err := call(s, bound, req)
		cancel()

		switch {
		case history.ClassOf(err) == history.Invalid:
			return a, err
		case err == nil && !deaf, ctx.Err() != nil:
			return a, nil
		case history.ClassOf(err) == history.NotApplied && w.rng.IntN(2) == 0:
			return a, nil
		}

		_ = wait.For(ctx, time.Duration(w.rng.Int64N(int64(w.t.Lease/8))))
		w.process = w.rng.IntN(len(w.t.Stores))
	}
}
