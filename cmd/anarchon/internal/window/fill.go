package window

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/store"
)

// maxInFlight limits the concurrent claims with which a probe adds runs.
const maxInFlight = 16

// startFill starts to claim the filler runs of p.Load in the background, and calls cancel if that
// fails. The returned function waits for the result.
func (p Probe) startFill(ctx context.Context, cancel func()) (wait func() error) {
	load := p.Load
	if load == nil {
		load = slices.Repeat([]int{1}, 50)
	}

	total := 0
	for _, n := range load {
		total += n
	}
	p.reportProgress("claiming runs of other jobs to fill the store (%d in total)", total)

	var filling errgroup.Group
	filling.Go(func() error {
		err := p.fill(ctx, load)
		if err != nil {
			cancel()
		}
		return err
	})
	return func() error { return p.await(stillFilling, filling.Wait) }
}

// fill runs the given number of slots for each filler job. It fills several jobs concurrently,
// because a store may grant the slots of one job only in order.
func (p Probe) fill(ctx context.Context, load []int) error {
	jobsInFlight := max(1, min(len(load), maxInFlight))
	var jobs errgroup.Group
	jobs.SetLimit(jobsInFlight)

	var done atomic.Int64
	var failed atomic.Bool
	for i, n := range load {
		jobs.Go(func() error {
			if failed.Load() {
				return nil
			}

			base := time.Now().UnixMilli() - int64(n)
			runs, err := p.runNewerSlots(ctx, p.jobName("filler", i), base, n, maxInFlight/jobsInFlight)
			done.Add(int64(runs))
			if err != nil {
				failed.Store(true)
			}
			return err
		})
	}

	err := jobs.Wait()
	isRejected := errors.Is(err, store.ErrNotApplied) && !errors.Is(err, store.ErrUnavailable)
	if isRejected && ctx.Err() == nil {
		return &FullError{Runs: int(done.Load()), Err: err}
	}
	return err
}

// runNewerSlots runs n slots after base, in concurrent batches of at most batchSize, and returns how
// many were granted. A store that grants slots only in order refuses a part of a batch. Newer slots
// then replace the refused ones, and the remaining slots are claimed in order.
func (p Probe) runNewerSlots(ctx context.Context, job string, base int64, n, batchSize int) (int, error) {
	claimBatch := p.batches().Claim
	var granted atomic.Int64
	newest := base
	for left := n; left > 0; left = n - int(granted.Load()) {
		hasRefused := granted.Load() < newest-base
		if hasRefused && claimBatch == nil {
			batchSize = 1
		}

		claims := make([]store.ClaimRequest, min(batchSize, left))
		for i := range claims {
			newest++
			claims[i] = p.newClaim(job, newest)
		}

		var results []store.Result[store.ClaimAnswer]
		if hasRefused && claimBatch != nil {
			results = claimBatch(ctx, claims) // a store evaluates a batch in order (R-BATCH-1)
		}

		var runs errgroup.Group
		for i, req := range claims {
			runs.Go(func() (err error) {
				var c claimCall
				if results != nil && results[i].Err == nil {
					c.ClaimAnswer = results[i].Answer
				} else if c, err = p.send(ctx, req); err != nil {
					return err
				}

				// Without a slot that must win, the loop would never end on a store that refuses all.
				mustWin := hasRefused && req.Slot == newest
				if c.Verdict == store.VerdictWon {
					granted.Add(1)
				} else if !mustWin {
					return nil
				}
				return p.finish(ctx, req, c.ClaimAnswer)
			})
		}
		if err := runs.Wait(); err != nil {
			return int(granted.Load()), err
		}
	}
	return n, nil
}

// batches returns the batch methods of p.Store. It ignores methods that p.Store only inherits from an
// embedded store, because they would bypass p.Store.
func (p Probe) batches() store.Batches {
	if b, ok := p.Store.(store.Batcher); ok && b.Batches().Of == p.Store {
		return b.Batches()
	}
	return store.Batches{}
}
