package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

const (
	maxParallelChecks = 6 // checks mostly wait
	maxTries          = 3 // of a check that is inconclusive on the original code
)

// originalCode is the id that selects no mutant.
const originalCode = 0

// runTester tries the mutants of the sample that spec executes and that no other tester has killed,
// and adds the keys of those that it kills to killed.
func runTester(ctx context.Context, spec testerSpec, seed uint64, sample []mutant, killed *sync.Map) error {
	if !slices.ContainsFunc(sample, spec.executes) {
		return nil
	}

	t, err := spec.open(ctx, seed)
	if err != nil {
		return fmt.Errorf("%v: %w", spec, err)
	}
	defer t.Close()

	trials, err := planTrials(ctx, t)
	if err != nil {
		return fmt.Errorf("%v: %w", spec, err)
	}

	for _, m := range sample {
		if _, done := killed.Load(m.key); done || !spec.executes(m) {
			continue
		}

		killer, err := findKiller(ctx, t, m.id, trials[m.id])
		err = cmp.Or(ctx.Err(), err)
		switch {
		case errors.Is(err, errUndecided):
			log.Printf("%v: %v: %s", spec, err, m.key)
		case err != nil:
			return fmt.Errorf("%v: %w", spec, err)
		case killer != nil:
			killed.Store(m.key, true)
			log.Printf("%v: killed by %s: %s", spec, killer.Check.ID, m.key)
		default:
			log.Printf("%v: survived %d checks: %s", spec, len(trials[m.id]), m.key)
		}
	}
	return nil
}

// planTrials runs each check on the original code, and returns by mutant id the checks that reach
// the mutant, quickest first. A check that is skipped or inconclusive can kill nothing.
func planTrials(ctx context.Context, t tester) (map[int][]trial, error) {
	trials := map[int][]trial{}
	for _, check := range t.checks() {
		for range maxTries {
			start := time.Now()
			unmeasured := trial{check: check, took: time.Hour} // so that the trial does not time out
			res, runErr := runOne(ctx, t, originalCode, unmeasured)
			took := time.Since(start)

			reached, err := t.takeReached(ctx)
			err = cmp.Or(runErr, err)
			switch {
			case err != nil:
				return nil, err
			case res.Inconclusive:
				log.Printf("%s is inconclusive on the original code: %.200s", check.ID, res.Reason)
				continue
			case res.Outcome.Bad():
				return nil, fmt.Errorf("%s fails on the original code: %s", check.ID, res.Reason)
			case res.Outcome == kit.Pass:
				slices.Sort(reached)
				for _, id := range slices.Compact(reached) {
					trials[id] = append(trials[id], trial{check: check, took: took})
				}
			}
			break
		}
	}

	for _, list := range trials {
		slices.SortStableFunc(list, func(a, b trial) int { return cmp.Compare(a.took, b.took) })
	}
	return trials, nil
}

// trial is a check to run on a mutant.
type trial struct {
	check kit.Check
	took  time.Duration // on the original code
}

// timeout returns how long the check may take.
func (t trial) timeout() time.Duration { return 10*time.Second + 8*t.took }

var errUndecided = errors.New("undecided, because a check is inconclusive on the original code too")

// findKiller returns the result of the first check that kills the mutant, or nil if it survives.
func findKiller(ctx context.Context, t tester, id int, trials []trial) (*kit.Result, error) {
	for len(trials) > 0 && ctx.Err() == nil {
		bad, rest, err := runUntilFailure(ctx, t, id, trials)
		if err != nil || bad == nil || !bad.Inconclusive {
			return bad, err
		}

		i := slices.IndexFunc(rest, func(t trial) bool { return t.check.ID == bad.Check.ID })
		if killer, err := confirm(ctx, t, id, rest[i]); killer != nil || err != nil {
			return killer, err
		}
		trials = slices.Delete(rest, i, i+1)
	}
	return nil, nil
}

// confirm decides an inconclusive result, which kills only if it repeats right after the original
// code has passed.
func confirm(ctx context.Context, t tester, id int, tr trial) (*kit.Result, error) {
	for range maxTries {
		res, err := runOne(ctx, t, originalCode, tr)
		if err != nil {
			return nil, err
		}
		if res.Outcome.Bad() {
			continue
		}

		res, err = runOne(ctx, t, id, tr)
		if err != nil || !res.Outcome.Bad() {
			return nil, err
		}
		return &res, nil
	}
	return nil, fmt.Errorf("%w: %s", errUndecided, tr.check.ID)
}

func runOne(ctx context.Context, t tester, id int, tr trial) (kit.Result, error) {
	run, stop, err := t.start(ctx, id)
	if err != nil {
		return kit.Result{}, err
	}
	defer stop()

	limited, cancel := context.WithTimeout(ctx, tr.timeout())
	defer cancel()
	return run(limited, tr.check), ctx.Err()
}

// runUntilFailure returns the first bad result, if any, and the trials that have not passed. The
// first checks usually kill, so the concurrency starts at one and grows with every pass.
func runUntilFailure(ctx context.Context, t tester, id int, trials []trial) (bad *kit.Result, rest []trial, err error) {
	run, stop, err := t.start(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	defer stop()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	rest = slices.Clone(trials)
	results := make(chan kit.Result)
	var next, running int
	var alone bool // the check that started last must run alone
	hasNext := func() bool { return bad == nil && next < len(trials) }
	hasRoom := func() bool {
		if running == 0 {
			return true
		}
		passed := len(trials) - len(rest)
		width := min(maxParallelChecks, 1+passed/2)
		return running < width && !alone && !trials[next].check.Alone
	}

	for running > 0 || hasNext() {
		if hasNext() && hasRoom() {
			tr := trials[next]
			next++
			running++
			alone = tr.check.Alone
			go func() {
				limited, cancel := context.WithTimeout(ctx, tr.timeout())
				defer cancel()
				results <- run(limited, tr.check)
			}()
			continue
		}

		res := <-results
		running--
		switch {
		case bad != nil: // cancelled, so the result means nothing
		case res.Outcome.Bad():
			bad = &res
			cancel()
		default:
			rest = slices.DeleteFunc(rest, func(t trial) bool { return t.check.ID == res.Check.ID })
		}
	}
	return bad, rest, nil
}
