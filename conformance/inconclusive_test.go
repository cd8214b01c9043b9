package conformance

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// stalling is a store that stalls one claim until the claim times out.
type stalling struct {
	store.Store
	claims   *atomic.Int32 // counts the claims of all processes
	stallAt  int32         // the number of the claim that stalls
	grantAll bool          // injects double grants: all claims except the stalled one win
}

func (s stalling) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	if s.claims.Add(1) == s.stallAt {
		<-ctx.Done()
		return store.ClaimAnswer{}, ctx.Err()
	}

	a, err := s.Store.Claim(ctx, req)
	if err == nil && s.grantAll {
		a = store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: req.After + 1, Token: 1, Left: req.Lease, Now: a.Now}
	}
	return a, err
}

// runWithStall runs a check against a stalling store, in virtual time.
func runWithStall(t *testing.T, c kit.Check, s stalling) (res kit.Result) {
	synctest.Test(t, func(t *testing.T) {
		s.Store = model.New(model.Options{})
		s.claims = new(atomic.Int32)
		suite := &kit.Suite{Subject: &inprocess.Memory{Process: func(string) store.Store { return s }}, Seed: 1}
		if _, err := suite.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer suite.Close()

		res = suite.Run(t.Context(), c)
	})
	return res
}

func TestTimeoutDoesNotHideADoubleGrant(t *testing.T) {
	kitTest(t)
	t.Parallel()
	for id, stallAt := range map[string]int32{
		"claim/one-winner": 1, "claim/one-winner-takeover": 2, "overlap/slots-at-once": 1,
		"linear/shared":      1,
		"batch/many-at-once": 5, // the first four claims measure the speed
	} {
		c, _ := checks.Get(id)
		for name, limit := range map[string]time.Duration{"call timeout": c.Limit, "check timeout": 10 * time.Second} {
			t.Run(id+"/"+name, func(t *testing.T) {
				c.Limit = limit
				res := runWithStall(t, c, stalling{stallAt: stallAt, grantAll: true})
				if res.Outcome != kit.Fail || res.Inconclusive || res.Disturbed {
					t.Errorf("with a double grant: inconclusive %v, disturbed %v; want a final failure\n%s", res.Inconclusive, res.Disturbed, res.Text())
				}

				res = runWithStall(t, c, stalling{stallAt: stallAt})
				if res.Outcome != kit.Error || !res.Inconclusive {
					t.Errorf("without a double grant: inconclusive %v; want an inconclusive error\n%s", res.Inconclusive, res.Text())
				}
			})
		}
	}
}

// slowToRestart is a subject whose server does not become ready in time after a restart.
type slowToRestart struct{ *inprocess.Memory }

func (s slowToRestart) Server() kit.Server { return unreadyServer{s.Memory.Server()} }

type unreadyServer struct{ kit.Server }

func (unreadyServer) Again(context.Context) error { return context.DeadlineExceeded }

func TestSlowRestartIsInconclusive(t *testing.T) {
	for _, id := range []string{"server/crashed", "server/crashed-lease"} {
		synctest.Test(t, func(t *testing.T) {
			s := model.New(model.Options{})
			suite := &kit.Suite{Subject: slowToRestart{&inprocess.Memory{Process: func(string) store.Store { return s }}}, Seed: 1}
			if _, err := suite.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			defer suite.Close()

			c, _ := checks.Get(id)
			if res := suite.Run(t.Context(), c); !res.Inconclusive {
				t.Errorf("%s: want an inconclusive result, got\n%s", id, res.Text())
			}
		})
	}
}

func TestVerdictWithAnyOtherProblemIsFinal(t *testing.T) {
	kitTest(t)
	timedOut := kit.Result{Check: kit.Check{ID: "a/slow"}, Outcome: kit.Error, Inconclusive: true}
	violated := kit.Result{Check: kit.Check{ID: "a/wrong"}, Outcome: kit.Fail}
	reportOf := func(results ...kit.Result) *report.Report {
		var expected []verdict.Expected
		for _, res := range results {
			expected = append(expected, verdict.Expected{ID: res.Check.ID})
		}
		return &report.Report{Results: results, Verdict: verdict.Judge(expected, results)}
	}

	r := reportOf(timedOut)
	if !onlyInconclusive(r) {
		t.Error("a report with only a timeout is treated as a final failure; want inconclusive")
	}

	r.Verdict.Add("the plugin flooded its log")
	if onlyInconclusive(r) {
		t.Error("a report with a timeout and a problem outside any check is inconclusive; want a final failure")
	}
	if onlyInconclusive(reportOf(timedOut, violated)) {
		t.Error("a report with a timeout and a violation in another check is inconclusive; want a final failure")
	}
}

// A timeout reaches the test runner as an inconclusive record, whereas a double grant fails the
// test.
func TestRunnerReceivesOnlyInconclusiveResults(t *testing.T) {
	kitTest(t)
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	for _, tc := range []struct {
		variant, check string
		exit           int
		records        []string
	}{
		{"good", "claim/one-winner", 1, nil},
		{"panic", "claim/running", 1, nil},
		{"hang", "claim/running", 0, []string{"TestConformance/claim/running", "TestConformance"}},
	} {
		t.Run(tc.variant, func(t *testing.T) {
			if tc.variant == "hang" {
				skipUnderShort(t)
			}

			t.Setenv(inconclusive.SeedVariable, "4711")
			out, exit, recorded := execUnderRunner(t, "-plugin", plugin, "-variant", tc.variant, "-test.run", "TestConformance/"+tc.check+"$")
			wantOutput(t, out, "seed 4711:")

			var records []string
			for _, record := range recorded {
				records = append(records, record.Test)
			}
			if exit != tc.exit || !slices.Equal(records, tc.records) {
				t.Errorf("exit status %d, records %q; want %d, %q\n%s", exit, records, tc.exit, tc.records, out)
			}
		})
	}
}
