package scenarios

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// These tests modify calmRecord, in which A completes the slot +0s with token 10, and then holds the
// slot +10s with a lease until +14.1s. A is killed, and B takes over after that lease.

// injectDoubleGrant lets B win the first slot of a calmRecord, which A has already won.
func injectDoubleGrant(r *Record) {
	r.Lines = append(r.Lines, hostprog.Line{At: ms(200), Instance: "B", What: "claim", Answer: "won", Job: "j", Slot: ms(0).UnixMilli(), Attempt: 1, Token: 11})
	sortLines(r)
}

// stalledPlay returns the result of a play that stalled, timed out and was too slow.
func stalledPlay(change func(*Record), expect ...Expectation) *Result {
	r := &Result{Record: calmRecord(), Err: errors.Join(context.DeadlineExceeded, errTooSlow), stall: time.Minute}
	change(r.Record)
	r.evaluate(expect)
	return r
}

func TestOnlyTimingFailuresAreRetried(t *testing.T) {
	const maxPlays = (1 + maxRetries) * (1 + maxRetries) // retries with a longer lead, times retries in isolation
	overlap := func(status store.Status) func(*Record) {
		return func(r *Record) { // A's first handler is still running when B starts
			r.Lines = r.Lines[:firstFinishLine]
			r.Lines = append(r.Lines, hostprog.Line{At: ms(5000), Instance: "B", What: "started", Job: "j", Slot: ms(10_000).UnixMilli(), Attempt: 2})
			r.History["j"][0].Status = status
		}
	}

	for _, tc := range []struct {
		name   string
		change func(*Record)
		expect []Expectation
		plays  int
	}{
		// A safety violation is final, although the play stalled.
		{"a double grant", injectDoubleGrant, nil, 1},
		{"a double grant without a history", func(r *Record) {
			injectDoubleGrant(r)
			r.History = nil
		}, nil, 1},
		{"a start after a recorded success", func(r *Record) { r.History["j"][1].Status = store.StatusSuccess }, nil, 1},
		{"a token that does not increase", func(r *Record) { r.Lines[secondClaimLine].Token = 10 }, nil, 1},
		{"a takeover during the lease", func(r *Record) { r.Lines[takeoverLine].At = ms(13_000) }, nil, 1},
		{"a stale finish that was recorded", func(r *Record) { r.Probes = map[string]string{"p": "recorded"} }, []Expectation{staleFinishRefused("p", "")}, 1},
		{"an overlap of two successes", overlap(store.StatusSuccess), []Expectation{oneAtATime("j")}, 1},

		// The stall can explain these failures.
		{"an overlap after a lost lease", overlap(store.StatusInterrupted), []Expectation{oneAtATime("j")}, maxPlays},
		{"a stale finish that was never sent", func(*Record) {}, []Expectation{staleFinishRefused("p", "")}, maxPlays},
		{"a missed expectation", func(*Record) {}, []Expectation{starts("j", 1)}, maxPlays},
		{"a history that could not be read", func(r *Record) { r.History = nil }, []Expectation{logMatches("j")}, maxPlays},
	} {
		t.Run(tc.name, func(t *testing.T) {
			plays := 0
			play := func(*Stage, *Scenario) *Result {
				return playWithLead(time.Second, func(time.Duration) *Result {
					plays++
					return stalledPlay(tc.change, tc.expect...)
				})
			}

			var last *Result
			perform(t.Context(), []*Stage{{}}, Scenarios()[:1], 1, play, func(r *Result) { last = r })

			if plays != tc.plays {
				t.Errorf("played %d times, want %d\n%v", plays, tc.plays, last.joinedErrors())
			}
			if len(last.retries) != plays-1 {
				t.Errorf("%d retries are listed, want %d", len(last.retries), plays-1)
			}
			if got, want := last.inconclusive(), tc.plays > 1; got != want {
				t.Errorf("inconclusive = %t, want %t\n%v", got, want, last.joinedErrors())
			}
		})
	}
}

func TestDoubleGrantFailsAScenarioThatMeetsItsExpectations(t *testing.T) {
	r := &Result{Record: calmRecord()}
	r.evaluate(nil)
	if !r.OK() {
		t.Fatalf("a correct record fails: %v", r.joinedErrors())
	}

	injectDoubleGrant(r.Record)
	r.evaluate(nil)
	if !r.violated() {
		t.Errorf("got %v; want a safety violation", r.joinedErrors())
	}
}

func TestEverySafetyRuleAppliesToAScenarioThatMeetsItsExpectations(t *testing.T) {
	r := &Result{Record: calmRecord()}
	r.Record.Lines[secondClaimLine].Token = 10 // the token does not increase
	r.evaluate(nil)
	if !r.violated() {
		t.Errorf("got %v; want a safety violation", r.joinedErrors())
	}
}

func TestLeftoverSocketIsRetriedOnlyAfterAKillDuringAPluginStart(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "anarchon1"), 0o700); err != nil {
		t.Fatal(err)
	}

	for _, pluginReady := range []bool{true, false} {
		r := &ChaosResult{Record: calmRecord(), stall: time.Second}
		r.Record.Jobs = []hostprog.Job{{Name: "j", Every: 10 * time.Second}}
		if pluginReady {
			r.Record.Lines = append(r.Record.Lines, hostprog.Line{At: ms(-2050), Instance: "A", What: "plugin", PID: 1})
			sortLines(r.Record)
		}

		r.evaluate(dir, nil)
		if r.OK() {
			t.Errorf("plugin ready %v: no violation, want one for the leftover socket", pluginReady)
		}
		if got, want := r.inconclusive(nil), !pluginReady; got != want {
			t.Errorf("plugin ready %v: inconclusive = %v, want %v; violations %q", pluginReady, got, want, r.Violations)
		}
	}
}
