// Package session is one conformance run from end to end, without a say in how
// its checks are started: go test starts them as subtests, a command may start
// them in a loop. It opens the subject, runs the checks that are asked for, and
// judges what was run.
package session

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/report"
	"github.com/anarchon-go/anarchon/conformance/verdict"
	"github.com/anarchon-go/anarchon/core/store"
)

// Session is a run under way. Its methods are safe for concurrent use.
type Session struct {
	suite       *kit.Suite
	wantKind    store.Kind
	description store.Description
	expected    []verdict.Expected
	checks      []kit.Check
	began       time.Time
	maxRetries  int // how often a check with a [kit.Result.Disturbed] result is run again

	quiet sync.RWMutex // held alone by a check that is repeated

	mu   sync.Mutex
	done map[string]kit.Result
}

// madeAgain is the figure that says why a check was repeated.
const madeAgain = "made again, alone"

// Open opens the suite's subject and picks the checks by the kind that it
// declares. If kind is not 0 and the subject declares another one, the verdict
// will be bad.
func Open(ctx context.Context, suite *kit.Suite, kind store.Kind) (*Session, error) {
	s := &Session{maxRetries: transient.MaxRetries(ctx), suite: suite, wantKind: kind, began: time.Now(), done: map[string]kit.Result{}}
	var err error
	if s.description, err = suite.Start(ctx); err != nil {
		return nil, err
	}
	if s.expected, err = verdict.For(s.description.Kind); err != nil {
		suite.Close()
		return nil, fmt.Errorf("the subject declares kind %v, which no backend is: %w", s.description.Kind, err)
	}
	s.checks = checks.For(s.description.Kind)
	slices.SortStableFunc(s.checks, func(a, b kit.Check) int { return first(a) - first(b) })
	return s, nil
}

func first(c kit.Check) int {
	if c.Basic {
		return 0
	}
	return 1
}

// Checks are the checks that judge this subject, those that others build on first.
func (s *Session) Checks() []kit.Check { return s.checks }

// Run runs one of the checks. One that could not see what it had to see is run again when
// no other runs, with the same seed, and the result says so. A violation is never retried.
func (s *Session) Run(ctx context.Context, c kit.Check) kit.Result {
	s.quiet.RLock()
	res := s.suite.Run(ctx, c)
	s.quiet.RUnlock()
	for n := 0; n < s.maxRetries && res.Disturbed && ctx.Err() == nil; n++ {
		why, earlier := res.Reason, res.Retries
		s.quiet.Lock()
		res = s.suite.Run(ctx, c)
		s.quiet.Unlock()
		res.Retries = append(earlier, why)
		res.Figures = append(res.Figures, kit.Figure{Name: madeAgain, Value: why})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if broken := s.brokenBefore(c); res.Outcome == kit.Fail && res.Cause == "" && broken != "" {
		res.Cause = "maybe what makes " + broken + " fail, on which others build: mend that first"
	}
	s.done[c.ID] = res
	return res
}

// Progress is a result in one line: how many checks have run, what came of this one, and
// why it was repeated, if it was.
func (s *Session) Progress(res kit.Result) string {
	line := fmt.Sprintf("%3d/%d %-8v %-28s %6.2f s", s.Done(), len(s.checks), res.Outcome, res.Check.ID, res.Took.Seconds())
	for _, f := range res.Figures {
		if f.Name == madeAgain {
			why, _, _ := strings.Cut(f.Value, "\n")
			return line + "  " + madeAgain + ": " + why
		}
	}
	return line
}

// brokenBefore is the first basic check that failed, if one did, and c comes after it.
func (s *Session) brokenBefore(c kit.Check) string {
	for _, b := range s.checks {
		switch {
		case !b.Basic || b.ID == c.ID:
			return ""
		case s.done[b.ID].Outcome == kit.Fail:
			return b.ID
		}
	}
	return ""
}

// Done is how many checks have run.
func (s *Session) Done() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.done)
}

// Close closes what was opened and judges the run. Checks that were not run were
// turned off by whoever started the others. The error says what did not close.
func (s *Session) Close() (*report.Report, error) {
	err := s.suite.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	results := make([]kit.Result, 0, len(s.checks))
	for _, c := range s.checks {
		res, ran := s.done[c.ID]
		if !ran {
			res = kit.Result{Check: c, Outcome: kit.Disabled, Reason: "not selected"}
		}
		results = append(results, res)
	}
	v := verdict.Judge(s.expected, results)
	if s.wantKind != 0 && s.wantKind != s.description.Kind {
		v.Add("the settings say that the plugin is of kind %v; it declares %v", s.wantKind, s.description.Kind)
	}
	if c, ok := s.suite.Subject.(kit.Complainer); ok {
		for _, complaint := range c.Complaints() {
			v.Add("%s", complaint)
		}
	}
	return &report.Report{
		Subject: s.suite.Subject.About(), Description: s.description, Seed: s.suite.Seed,
		Started: s.began, Took: time.Since(s.began), Results: results, Verdict: v,
	}, err
}

// AtOnce is how many checks run at once, if nobody says otherwise: they mostly wait, for
// leases to end.
func AtOnce() int { return 2 * runtime.GOMAXPROCS(0) }

// RunAll runs the checks that wanted says yes to: first, one after the other, those
// that others build on and those that must be alone, then the others, some at a time, the
// longest first. It tells each result to told, one at a time, and ends early when ctx is done.
func (s *Session) RunAll(ctx context.Context, atOnce int, wanted func(kit.Check) bool, told func(kit.Result)) {
	var mu sync.Mutex
	one := func(c kit.Check) {
		res := s.Run(ctx, c)
		mu.Lock()
		defer mu.Unlock()
		told(res)
	}
	var others []kit.Check
	for _, c := range s.checks {
		switch {
		case !wanted(c):
		case !c.Alone && !c.Basic:
			others = append(others, c)
		case ctx.Err() == nil:
			one(c)
		}
	}
	slices.SortStableFunc(others, func(a, b kit.Check) int { return cmp.Compare(b.Limit, a.Limit) })
	places := make(chan struct{}, max(1, atOnce))
	var wg sync.WaitGroup
	for _, c := range others {
		places <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			defer func() { <-places }()
			one(c)
		})
	}
	wg.Wait()
}
