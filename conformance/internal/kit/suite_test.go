package kit_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// fake is a subject backed by the model, with hooks for Open, Claim and Close.
type fake struct {
	open  func() error
	claim func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error)
	close func() error
	once  sync.Once
	all   *model.Store // shared by all processes
	count atomic.Int32 // number of calls of Open
}

func (f *fake) About() kit.About { return kit.About{Plugin: "fake"} }

func (f *fake) Open(context.Context, string) (kit.Process, error) {
	f.once.Do(func() { f.all = model.New(model.Options{}) })
	f.count.Add(1)
	if f.open != nil {
		if err := f.open(); err != nil {
			return nil, err
		}
	}
	return fakeProcess{f.all, f}, nil
}

type fakeProcess struct {
	store.Store
	f *fake
}

func (p fakeProcess) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	if p.f.claim == nil {
		return p.Store.Claim(ctx, req)
	}
	return p.f.claim(ctx, p.Store, req)
}

func (p fakeProcess) Close(context.Context) error {
	if p.f.close != nil {
		return p.f.close()
	}
	return nil
}

// winOnce is a check that every correct store passes.
var winOnce = kit.Check{
	ID: "test/win", Promises: []string{"R-CLAIM-1"}, Says: "a claim of a free run is won",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		g := c.Win(r.Ask(r.Job("j"), 0, "a"))
		c.Record(g, store.OutcomeSuccess, "")
		r.Figure("attempt", "%d", g.Attempt)
	},
}

// runCheck runs one check in a new suite.
func runCheck(t *testing.T, f *fake, c kit.Check) kit.Result {
	t.Helper()
	suite := &kit.Suite{Subject: f, Seed: 7}
	if _, err := suite.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	res := suite.Run(t.Context(), c)
	if err := suite.Close(); err != nil {
		t.Error(err)
	}
	return res
}

func want(t *testing.T, res kit.Result, o kit.Outcome, reason string) {
	t.Helper()
	if res.Outcome != o || !strings.Contains(res.Reason, reason) {
		t.Errorf("got %v, %q; want %v and a reason with %q", res.Outcome, res.Reason, o, reason)
	}
}

func TestPass(t *testing.T) {
	res := runCheck(t, &fake{}, winOnce)
	want(t, res, kit.Pass, "")
	if len(res.Figures) != 1 || res.Figures[0] != (kit.Figure{Name: "attempt", Value: "1"}) {
		t.Errorf("figures = %v; want only attempt 1", res.Figures)
	}
	if res.Seed != 7 || len(res.Calls) != 0 {
		t.Errorf("seed %d, calls %v; want the suite's seed 7, and no calls after a pass", res.Seed, res.Calls)
	}
}

func TestFailureListsRecentCalls(t *testing.T) {
	c := winOnce
	c.Causes = "the moon"
	c.Do = func(r *kit.Run) {
		c := r.Open(2)
		g := c[0].Win(r.Ask(r.Job("j"), 0, "a"))
		c[1].Win(g.Next("b"))
	}

	res := runCheck(t, &fake{}, c)
	want(t, res, kit.Fail, "want [won], got running")

	text := res.Text()
	for _, part := range []string{
		"rule:   R-CLAIM-1: Of all claims", "check:  a claim of a free run", "usual causes: the moon",
		`p1 claim "j"/`, "-> won attempt 1", `p2 claim "j"/`, "-> running attempt 1 of a left ", // a slow machine has used a millisecond of the 10 minutes
	} {
		if !strings.Contains(text, part) {
			t.Errorf("the text lacks %q:\n%s", part, text)
		}
	}
}

// After ShowsCalls, a failure omits the list of the most recent calls.
func TestFailureThatShowsItsCalls(t *testing.T) {
	c := winOnce
	c.Do = func(r *kit.Run) {
		r.Open(1)[0].Win(r.Ask(r.Job("j"), 0, "a"))
		r.ShowsCalls()
		r.Fatalf("a table of calls")
	}

	res := runCheck(t, &fake{}, c)
	want(t, res, kit.Fail, "a table of calls")
	if len(res.Calls) > 0 || strings.Contains(res.Text(), "calls:") {
		t.Errorf("the failure lists the most recent calls despite ShowsCalls:\n%s", res.Text())
	}
}

// If a required verb is not implemented, the failure reports that instead of the usual causes. A
// verb that the backend's kind does not require is not reported as missing.
func TestUnimplementedVerbIsNamedAsCause(t *testing.T) {
	c := winOnce
	c.Causes = "the moon"
	res := runCheck(t, &fake{claim: func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
		return store.ClaimAnswer{}, store.ErrUnsupported
	}}, c)
	want(t, res, kit.Fail, "not supported by this backend")
	if text := res.Text(); !strings.Contains(text, "cause:  Claim is not implemented yet: ") || strings.Contains(text, "the moon") {
		t.Errorf("the failure must name the unimplemented verb instead of the usual causes:\n%s", text)
	}

	// A claim-only store rejects the lease verbs, which must not become the cause of another failure.
	claimOnly := &fake{}
	claimOnly.once.Do(func() { claimOnly.all = model.New(model.Options{ClaimOnly: &model.ClaimOnly{}}) })
	c.Do = func(r *kit.Run) {
		p := r.Open(1)[0]
		g := p.Win(r.Ask(r.Job("j"), 0, "a"))
		for verb, err := range map[string]error{
			"heartbeat":  second(p.TryHeartbeat(g.Beat(kit.Long))),
			"released":   second(p.TryFinish(g.End(store.OutcomeReleased, ""))),
			"unfinished": second(p.TryUnfinished()),
		} {
			if !errors.Is(err, store.ErrUnsupported) {
				r.Inconclusive("%s: want the error %q, got %v", verb, store.ErrUnsupported, err)
			}
		}
		r.Fatalf("on purpose")
	}

	res = runCheck(t, claimOnly, c)
	want(t, res, kit.Fail, "on purpose")
	if text := res.Text(); !strings.Contains(text, "usual causes: the moon") {
		t.Errorf("the failure does not list the usual causes:\n%s", text)
	}
}

func second[A any](_ A, err error) error { return err }

// hang returns a claim hook that blocks until release is closed, ignoring its context.
func hang(release chan struct{}) func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
	return func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
		<-release
		return store.ClaimAnswer{}, nil
	}
}

func TestHangingCallIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)

		start := time.Now()
		res := runCheck(t, &fake{claim: hang(release)}, winOnce)
		want(t, res, kit.Error, "the call has not returned")
		if took := time.Since(start); took > kit.DefaultCallLimit+5*time.Second {
			t.Errorf("the check took %v; want about the call limit", took)
		}
	})
}

func TestCallThatWaitsForItsContextIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res := runCheck(t, &fake{claim: func(ctx context.Context, _ store.Store, _ store.ClaimRequest) (store.ClaimAnswer, error) {
			<-ctx.Done()
			return store.ClaimAnswer{}, errors.Join(store.ErrUnknown, ctx.Err())
		}}, winOnce)
		want(t, res, kit.Error, "got no response in 20s")
	})
}

func TestHangingOpenIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		var n atomic.Int32
		f := &fake{open: func() error {
			if n.Add(1) > 1 {
				<-release
			}
			return nil
		}}

		c := winOnce
		c.Do = func(r *kit.Run) { r.Open(3) }
		want(t, runCheck(t, f, c), kit.Error, "opening 3 processes")
	})
}

func TestHangingCloseReturnsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		hangingClose := func() error {
			<-release
			return nil
		}

		suite := &kit.Suite{Subject: &fake{close: hangingClose}}
		if _, err := suite.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := suite.Close(); err == nil {
			t.Error("Close returned nil although a process hung while closing")
		}
	})
}

func TestPanicOfTheSubjectIsAnError(t *testing.T) {
	res := runCheck(t, &fake{claim: func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
		panic("subject's own")
	}}, winOnce)
	want(t, res, kit.Error, "subject's own")
}

func TestPanicOfTheCheckIsAnError(t *testing.T) {
	c := winOnce
	c.Do = func(*kit.Run) { panic("check's own") }
	want(t, runCheck(t, &fake{}, c), kit.Error, "the check panicked: check's own")

	c.Do = func(r *kit.Run) {
		r.Parallel(3, func(i int) {
			if i == 1 {
				panic("check's own")
			}
		})
		r.Fatalf("not reached")
	}
	want(t, runCheck(t, &fake{}, c), kit.Error, "the check panicked: check's own")
}

func TestFatalInParallelEndsTheCheck(t *testing.T) {
	c := winOnce
	c.Do = func(r *kit.Run) {
		r.Parallel(3, func(i int) {
			if i == 1 {
				r.Fatalf("seen by %d", i)
			}
		})
		panic("not reached")
	}
	want(t, runCheck(t, &fake{}, c), kit.Fail, "seen by 1")
}

func TestCheckThatNeverEndsIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A check that sleeps through the kit is stopped at its limit.
		c := winOnce
		c.Do = func(r *kit.Run) {
			for {
				r.Sleep(time.Second)
			}
		}
		want(t, runCheck(t, &fake{}, c), kit.Error, "longer than its limit of 2m0s")

		// A check that ignores its context is abandoned.
		release := make(chan struct{})
		defer close(release)
		c.Do = func(*kit.Run) { <-release }
		c.Limit = time.Second
		want(t, runCheck(t, &fake{}, c), kit.Error, "the check has not returned")
	})
}

// slowPreparer is a subject whose Prepare takes a while.
type slowPreparer struct {
	*fake
	takes time.Duration
}

func (s slowPreparer) Prepare(context.Context, kit.Needs) { time.Sleep(s.takes) }

func TestPreparingTakesNoneOfTheChecksTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		suite := &kit.Suite{Subject: slowPreparer{&fake{}, 3 * time.Minute}}
		if _, err := suite.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer suite.Close()

		startTime := time.Now()
		c := winOnce
		c.Limit = time.Minute
		c.Needs = kit.NeedKill
		want(t, suite.Run(t.Context(), c), kit.Skip, "not covered")
		if took := time.Since(startTime); took > 0 {
			t.Errorf("preparing a skipped check took %v; want 0", took)
		}

		c.Needs = kit.NeedHistory
		want(t, suite.Run(t.Context(), c), kit.Pass, "")
		if took := time.Since(startTime); took != 3*time.Minute {
			t.Errorf("elapsed time %v; want 3m for one Prepare", took)
		}

		c.Needs = 0
		want(t, suite.Run(t.Context(), c), kit.Pass, "")
		if took := time.Since(startTime); took != 6*time.Minute {
			t.Errorf("elapsed time %v; want 6m, because Prepare also runs for a check without needs", took)
		}
	})
}

func TestOnlyAViolationCountsAfterTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := winOnce
		c.Do = func(r *kit.Run) {
			<-r.Context().Done()
			r.Fatalf("too late")
		}
		want(t, runCheck(t, &fake{}, c), kit.Fail, "too late")

		// A pass does not count, because a call that was cut off looks like a refusal.
		c.Do = func(r *kit.Run) { <-r.Context().Done() }
		want(t, runCheck(t, &fake{}, c), kit.Error, "longer than its limit")
	})
}

func TestMalformedResponseIsAFailure(t *testing.T) {
	for name, mutate := range map[string]func(*store.ClaimAnswer){
		"no verdict":        func(a *store.ClaimAnswer) { a.Verdict = 0 },
		"unknown verdict":   func(a *store.ClaimAnswer) { a.Verdict = 99 },
		"attempt 0":         func(a *store.ClaimAnswer) { a.Attempt = 0 },
		"negative token":    func(a *store.ClaimAnswer) { a.Token = -5 },
		"negative Left":     func(a *store.ClaimAnswer) { a.Left = -time.Second },
		"Left of centuries": func(a *store.ClaimAnswer) { a.Left = 1 << 62 },
		"negative Now":      func(a *store.ClaimAnswer) { a.Now = -1 },
		"overlap with itself": func(a *store.ClaimAnswer) {
			a.Verdict = store.VerdictOverlap
			a.Holder = "x"
		},
		"superseded without a newer slot": func(a *store.ClaimAnswer) { a.Verdict = store.VerdictSuperseded },
		"late without a delay":            func(a *store.ClaimAnswer) { a.Verdict = store.VerdictLate },
		"finished and running":            func(a *store.ClaimAnswer) { a.Verdict, a.Status = store.VerdictFinished, store.StatusRunning },
		"running without a holder":        func(a *store.ClaimAnswer) { a.Verdict = store.VerdictRunning },
	} {
		t.Run(name, func(t *testing.T) {
			res := runCheck(t, &fake{claim: func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
				a, err := good.Claim(ctx, req)
				if name == "overlap with itself" {
					a.Slot = req.Slot
				}
				mutate(&a)
				return a, err
			}}, winOnce)
			want(t, res, kit.Fail, "returned a malformed response")
		})
	}
}

func TestErrorsOfTheSubject(t *testing.T) {
	always := func(err error) *fake {
		return &fake{claim: func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
			return store.ClaimAnswer{}, err
		}}
	}

	synctest.Test(t, func(t *testing.T) {
		want(t, runCheck(t, always(store.ErrInvalid), winOnce), kit.Fail, "want a response, got an error")
		want(t, runCheck(t, always(store.ErrUnknown), winOnce), kit.Fail, "want a response, got an error")
		want(t, runCheck(t, always(errors.New("oops")), winOnce), kit.Fail, "oops")
		want(t, runCheck(t, always(store.ErrNotApplied), winOnce), kit.Fail, "not applied")
	})
}

// A store may return ErrNotApplied at any time, so the client retries.
func TestNotAppliedIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := 0
		res := runCheck(t, &fake{claim: func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
			n++
			if n < 4 {
				return store.ClaimAnswer{}, store.ErrNotApplied
			}
			return good.Claim(ctx, req)
		}}, winOnce)

		want(t, res, kit.Pass, "")
		if n != 4 {
			t.Errorf("the claim was sent %d times; want 4", n)
		}
	})
}

func TestSkips(t *testing.T) {
	c := winOnce
	c.Needs = kit.NeedKill
	want(t, runCheck(t, &fake{}, c), kit.Skip, "not covered")
	c.Needs = kit.NeedHistory
	want(t, runCheck(t, &fake{}, c), kit.Pass, "")
}

func TestProcessesOfAFailedCheckAreNotLentAgain(t *testing.T) {
	f := &fake{}
	suite := &kit.Suite{Subject: f}
	if _, err := suite.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	bad := winOnce
	bad.Do = func(r *kit.Run) {
		r.Open(2)
		r.Fatalf("bad")
	}

	suite.Run(t.Context(), winOnce)
	if n := f.count.Load(); n != 1 {
		t.Errorf("%d processes were opened after a passing check; want 1", n)
	}

	suite.Run(t.Context(), bad)
	suite.Run(t.Context(), winOnce)
	if n := f.count.Load(); n != 3 {
		t.Errorf("%d processes were opened; want 3: one at the start, one more for the failing check, and a new one after it", n)
	}

	if err := suite.Close(); err != nil {
		t.Error(err)
	}
}

func TestStartErrors(t *testing.T) {
	suite := &kit.Suite{Subject: &fake{open: func() error { return errors.New("no such server") }}}
	if _, err := suite.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "no such server") {
		t.Errorf("Start returned %v; want the error from Open", err)
	}
}

func TestAttachedFilesAreNamed(t *testing.T) {
	c := winOnce
	c.Do = func(r *kit.Run) {
		r.Attach("story.txt", []byte("once"))
		r.Fatalf("seen")
	}
	res := runCheck(t, &fake{}, c)

	const name = "test.win.story.txt"
	if len(res.Files) != 1 {
		t.Fatalf("got %d files, want 1", len(res.Files))
	}
	if file := res.Files[0]; file.Name != name || string(file.Data) != "once" {
		t.Errorf("the file is %s with %q, want %s with %q", file.Name, file.Data, name, "once")
	}
	if !strings.Contains(res.Text(), name) {
		t.Errorf("the text lacks %q:\n%s", name, res.Text())
	}
}
