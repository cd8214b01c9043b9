package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

const (
	maxParallelChecks = 6 // checks mostly wait
	maxTries          = 3 // of a check that is inconclusive on the original code
	// briefBudget is spent on a mutant that is listed as harmless. It exposes an entry that is plainly
	// wrong, whereas all checks would take minutes.
	briefBudget = time.Second
)

// campaign tries mutants and records the results.
type campaign struct {
	all     []mutant // by id - 1
	seed    uint64
	workers int             // per group
	testers *regexp.Regexp  // selects the testers by name
	checks  *regexp.Regexp  // selects the checks by id
	budget  time.Duration   // per mutant and tester in this run; 0 means no limit
	brief   map[string]bool // keys of the mutants that get only briefBudget
	state   *state
}

// runGroup passes the selected mutants of a group through its testers.
func (c *campaign) runGroup(ctx context.Context, g group, selected []mutant) error {
	for _, spec := range g.testers {
		pending := slices.DeleteFunc(slices.Clone(selected), func(m mutant) bool {
			r := c.state.result(m.key)
			return !g.runs(spec, m) || r.Killed || slices.Contains(r.Passed, spec.String())
		})
		if len(pending) == 0 || !c.testers.MatchString(spec.String()) {
			continue
		}
		if err := c.runWorkers(ctx, spec, pending); err != nil {
			return fmt.Errorf("%v: %w", spec, err)
		}
	}
	return nil
}

// runWorkers tries the pending mutants on c.workers testers, each with a server of its own.
func (c *campaign) runWorkers(ctx context.Context, spec testerSpec, pending []mutant) error {
	queue := make(chan mutant, len(pending))
	for _, m := range pending {
		queue <- m
	}
	close(queue)
	var measuring sync.Mutex // the first worker measures the baseline for all
	errs := make([]error, min(c.workers, len(pending)))
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() {
			t, err := spec.open(ctx, c.seed)
			if errs[i] = err; err != nil {
				return
			}
			measuring.Lock()
			err = c.measureBaseline(ctx, spec.String(), t)
			measuring.Unlock()
			if err == nil {
				err = c.runTester(ctx, spec.String(), t, queue)
			}
			errs[i] = errors.Join(err, t.Close())
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

func (c *campaign) runTester(ctx context.Context, name string, t tester, queue <-chan mutant) error {
	for m := range queue {
		start, r := time.Now(), c.state.result(m.key)
		trials := slices.DeleteFunc(c.plan(name, t.checks(), m), func(t trial) bool { return slices.Contains(r.Tried, name+" "+t.check.ID) })
		batch := c.selectTrials(m, trials)
		killer, err := findKiller(ctx, t, m.id, batch)
		if err = cmp.Or(ctx.Err(), err); errors.Is(err, errUndecided) {
			log.Printf("%s: %s: %v", name, m.key, err)
			continue
		} else if err != nil {
			return err
		}
		for _, tr := range batch {
			r.Tried = append(r.Tried, name+" "+tr.check.ID)
		}
		outcome := fmt.Sprintf("survived %d of %d checks", len(batch), len(trials))
		if killer != nil {
			r = result{Killed: true, Tester: name, Check: killer.Check.ID, Repeated: killer.Inconclusive, Reason: fmt.Sprintf("%.3000s", killer.Reason)}
			outcome = "killed by " + r.Check
		} else if len(batch) == len(trials) {
			r.Passed = append(r.Passed, name)
		}
		if len(batch) > 0 {
			log.Printf("%s, %d left: %s in %.1f s: %s", name, len(queue), outcome, time.Since(start).Seconds(), m.key)
		}
		if err := c.state.update(func() { c.state.Results[m.key] = r }); err != nil {
			return err
		}
	}
	return nil
}

// measureBaseline runs each check on the original code, to record its duration and the mutants that
// it reaches. A check that is skipped or inconclusive can kill nothing.
func (c *campaign) measureBaseline(ctx context.Context, name string, t tester) error {
	for _, check := range t.checks() {
		if _, ok := c.state.baseline(name, check.ID); ok {
			continue
		}
		var res kit.Result
		var b baseline
		for try := 0; try == 0 || try < maxTries && res.Inconclusive; try++ {
			start := time.Now()
			var err error
			if res, err = runOne(ctx, t, 0, trial{check, time.Hour}); err != nil {
				return err
			}
			b.Took = time.Since(start)
			if b.Reached, err = t.takeReached(ctx); err != nil {
				return err
			}
		}
		if res.Outcome.Bad() && !res.Inconclusive {
			return fmt.Errorf("%s fails on the original code: %s", check.ID, res.Reason)
		} else if res.Outcome.Bad() {
			log.Printf("%s: %s is left out, because it stays inconclusive on the original code: %s", name, check.ID, firstLine(res.Reason))
		}
		if slices.Sort(b.Reached); res.Outcome != kit.Pass {
			b.Reached = nil
		}
		b.Reached = slices.Compact(b.Reached)
		if err := c.state.update(func() { c.state.Baselines[name+" "+check.ID] = b }); err != nil {
			return err
		}
	}
	return nil
}

// trial is a check to run on a mutant.
type trial struct {
	check kit.Check
	took  time.Duration // on the original code
}

// timeout returns how long the check may take.
func (t trial) timeout() time.Duration { return 10*time.Second + 8*t.took }

// selectTrials returns the first selected trials that fit in the budget together.
func (c *campaign) selectTrials(m mutant, trials []trial) (batch []trial) {
	budget := c.budget
	if c.brief[m.key] {
		budget = briefBudget
	}
	var spent time.Duration
	for _, t := range trials {
		if c.checks.MatchString(t.check.ID) && (budget == 0 || spent+t.took <= budget) {
			batch, spent = append(batch, t), spent+t.took
		}
	}
	return batch
}

// plan returns the checks that reach m, ordered by their chance of killing m per second. The chance
// is estimated from the kills of nearby mutants, and of m itself in an earlier campaign.
func (c *campaign) plan(name string, checks []kit.Check, m mutant) (trials []trial) {
	chance := map[string]float64{}
	for _, other := range c.all {
		switch killer := c.state.result(other.key).Check; {
		case other.id == m.id:
			chance[killer] += 1000
		case other.path == m.path:
			chance[killer] += 1 / float64(1+max(other.line-m.line, m.line-other.line))
		default:
			chance[killer] += 0.005
		}
	}
	for _, check := range checks {
		b, _ := c.state.baseline(name, check.ID)
		if b.reaches(m.id) {
			chance[check.ID] = (chance[check.ID] + 0.02) / (b.Took.Seconds() + 0.1)
			trials = append(trials, trial{check, b.Took})
		}
	}
	slices.SortStableFunc(trials, func(a, b trial) int { return cmp.Compare(chance[b.check.ID], chance[a.check.ID]) })
	// The explorer takes long to pass, but finds most bugs early.
	const quickChecks = 3
	if i := slices.IndexFunc(trials, func(t trial) bool { return t.check.ID == "explore/rules" }); i > quickChecks {
		explorer := trials[i]
		trials = slices.Insert(slices.Delete(trials, i, i+1), quickChecks, explorer)
	}
	return trials
}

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
		res, err := runOne(ctx, t, 0, tr)
		if err != nil {
			return nil, err
		}
		if res.Outcome.Bad() {
			continue
		}
		if res, err = runOne(ctx, t, id, tr); err != nil || !res.Outcome.Bad() {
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
	running, alone := 0, false
	for next := 0; running > 0 || bad == nil && next < len(trials); {
		width := min(maxParallelChecks, 1+(len(trials)-len(rest))/2)
		if bad == nil && next < len(trials) && (running == 0 || running < width && !alone && !trials[next].check.Alone) {
			tr := trials[next]
			next, running, alone = next+1, running+1, tr.check.Alone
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

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return fmt.Sprintf("%.200s", line)
}
