package kit_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// unresponsiveSubject returns a subject that responds to its n-th claim, counted from 0, only if
// responds(n) is true.
func unresponsiveSubject(responds func(n int) bool) *fake {
	var n atomic.Int32
	return &fake{claim: func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
		if responds(int(n.Add(1)) - 1) {
			return good.Claim(ctx, req)
		}
		<-ctx.Done()
		return store.ClaimAnswer{}, ctx.Err()
	}}
}

// outcomes runs a check several times in sequence and returns one word per result: "pass", "waited"
// if a call timed out, or "spared" if the call was not sent.
func outcomes(t *testing.T, f *fake, c kit.Check, times int) string {
	t.Helper()
	const notSent = "was not sent: the plugin no longer responds to claim calls: " +
		"one timed out after 20s, and a later one after 20s"

	suite := &kit.Suite{Subject: f}
	if _, err := suite.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer suite.Close()

	var words []string
	for i := range times {
		c.ID = fmt.Sprintf("test/%d", i) // gives each execution its own jobs
		res := suite.Run(t.Context(), c)
		switch {
		case res.Outcome == kit.Pass:
			words = append(words, "pass")
		case res.Outcome == kit.Error && strings.Contains(res.Reason, "got no response in 20s"):
			words = append(words, "waited")
		case res.Outcome == kit.Error && strings.Contains(res.Reason, notSent):
			words = append(words, "spared")
		default:
			t.Errorf("unexpected outcome %v, reason %q", res.Outcome, res.Reason)
		}
	}
	return strings.Join(words, " ")
}

// If a subject responds to no claim, the checks after the second one end immediately.
func TestHungVerbIsNotCalledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		got := outcomes(t, unresponsiveSubject(func(int) bool { return false }), winOnce, 5)
		if want := "waited waited spared spared spared"; got != want {
			t.Errorf("got %s; want %s", got, want)
		}
		if took := time.Since(start); took != 2*kit.DefaultCallLimit {
			t.Errorf("five checks took %v; want twice the call limit", took)
		}
	})
}

// The other verbs are still called.
func TestHungVerbDoesNotAffectOtherVerbs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		suite := &kit.Suite{Subject: unresponsiveSubject(func(int) bool { return false })}
		if _, err := suite.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer suite.Close()

		for range 3 {
			suite.Run(t.Context(), winOnce)
		}

		c := winOnce
		c.Do = func(r *kit.Run) { r.Open(1)[0].History(r.Job("j")) }
		want(t, suite.Run(t.Context(), c), kit.Pass, "")
	})
}

// A single timeout, or several concurrent ones, does not mark a verb as hung.
func TestIsolatedTimeoutsDoNotMarkVerbAsHung(t *testing.T) {
	// Every second claim times out.
	synctest.Test(t, func(t *testing.T) {
		got := outcomes(t, unresponsiveSubject(func(n int) bool { return n%2 == 1 }), winOnce, 5)
		if want := "waited pass waited pass waited"; got != want {
			t.Errorf("got %s; want %s", got, want)
		}
	})

	// The four concurrent claims of the first check time out.
	synctest.Test(t, func(t *testing.T) {
		c := winOnce
		c.Do = func(r *kit.Run) {
			p := r.Open(1)[0]
			r.Parallel(4, func(i int) { p.Win(r.Ask(r.Job(string(rune('a'+i))), 0, "a")) })
		}
		got := outcomes(t, unresponsiveSubject(func(n int) bool { return n >= 4 }), c, 3)
		if want := "waited pass pass"; got != want {
			t.Errorf("got %s; want %s", got, want)
		}
	})
}

// A check that runs out of time reports how many calls succeeded, and how fast.
func TestTimeoutReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The store serves one claim at a time, so 1,000 claims would take 100 s.
		turn := make(chan struct{}, 1)
		f := &fake{claim: func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
			select {
			case turn <- struct{}{}:
			case <-ctx.Done():
				return store.ClaimAnswer{}, ctx.Err()
			}
			defer func() { <-turn }()
			time.Sleep(100 * time.Millisecond)
			return good.Claim(ctx, req)
		}}

		c := winOnce
		c.Do = func(r *kit.Run) {
			p := r.Open(1)[0]
			r.Parallel(1000, func(i int) { p.Win(r.Ask(r.Job(fmt.Sprint(i)), 0, "a")) })
		}

		res := runCheck(t, f, c)
		want(t, res, kit.Error, "got no response in 20s")
		want(t, res, kit.Error, " of 1000 claim calls had returned a response by then, one every 100ms, the slowest after ")
	})
}
