package conformance

import (
	"context"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// render returns the end of the terminal output and the top of the web page.
func render(t *testing.T, results ...kit.Result) (terminal, page string) {
	var expected []verdict.Expected
	for _, res := range results {
		expected = append(expected, verdict.Expected{ID: res.Check.ID})
	}

	r := &report.Report{Results: results, Verdict: verdict.Judge(expected, results)}
	b, err := r.HTML()
	if err != nil {
		t.Fatal(err)
	}
	page, _, _ = strings.Cut(html.UnescapeString(string(b)), "Backend under test")
	return r.Line() + "\n" + r.Conclusion("", "", func(string) string { return "" }), page
}

// intercepted returns s with a function that runs before each call, and can fail the call.
func intercepted(s kit.Subject, before func(request any) error) kit.Subject {
	s.(*inprocess.Memory).Front = func(behind store.Store) store.Store {
		return &wrap.Store{To: behind, By: func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
			if err := before(request); err != nil {
				return nil, err
			}
			return do(ctx)
		}}
	}
	return s
}

var (
	citedRule = regexp.MustCompile(`R-[A-Z]+-\d+`)
	// shortExample matches a failure that has fewer than ten calls.
	shortExample = regexp.MustCompile(`^namespace ., process .: \w+Request.*\nexpected: .+\nobserved: .+\n(differs in: .+\n)?shrunk from \d+ calls to \d\b`)
)

func TestExplorerShowsFewCallsAndTheBrokenRule(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("explore/rules")
	others := []string{
		"manual-ignores-overlap", "manual-never-late", "catch-up-ignores-pause", "manual-heartbeat-lost",
		"prune-ignores-manual-run", "later-pages-without-errors", "limit-applies-to-names", "after-ignored-when-released", "prune-leaves-record",
	}

	for _, m := range mutants.List() {
		if !strings.HasSuffix(m.Name, "-omits-namespace") && !slices.Contains(others, m.Name) {
			continue
		}
		if m.Name == "jobs-page-omits-namespace" {
			continue // its example includes a page for each job of an earlier replay
		}

		t.Run(fmt.Sprintf("%v/%s", m.Kind, m.Name), func(t *testing.T) {
			t.Parallel()
			res := runCheck(t, 1, c, func() kit.Subject { return m.Open(mutants.Setting{}) })
			if !shortExample.MatchString(res.Reason) {
				t.Fatalf("want a short example, got\n%s", res.Text())
			}

			terminal, page := render(t, res)
			for _, text := range []string{res.Text(), terminal, page} {
				if !slices.Equal(citedRule.FindAllString(text, -1), []string{m.Breaks}) || strings.Contains(text, c.Causes) {
					t.Fatalf("want only the rule %s and no guess, got\n%s", m.Breaks, text)
				}
				wantOutput(t, text, strings.Split(res.Reason, "\n")...)
			}
		})
	}
}

// A slow store gets few episodes, so the first one must find every statement without a namespace.
func TestFirstEpisodeFindsOmittedNamespaces(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("explore/rules")

	// Only the jobs of later episodes are numbered. The first attached file lists all calls.
	laterJob := regexp.MustCompile(`explore/rules \S+ \d`)
	for _, m := range mutants.List() {
		if !strings.HasSuffix(m.Name, "-omits-namespace") {
			continue
		}

		res := runCheck(t, 2, c, func() kit.Subject { return m.Open(mutants.Setting{}) })
		if res.Outcome != kit.Fail || laterJob.Match(res.Files[0].Data) {
			t.Errorf("%v/%s: want a failure in the first episode, got\n%s", m.Kind, m.Name, res.Text())
		}
	}
}

func TestExplorerNamesTheWrongField(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("explore/rules")
	for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
		for field, change := range map[string]func(any) any{
			"Last.Instance": func(response any) any {
				if a, ok := response.(store.JobsAnswer); ok && len(a.Jobs) > 0 {
					a.Jobs[0].Last.Instance = "wrong"
					a.Jobs[0].Schedule = "" // the schedule is optional
				}
				return response
			},
			"Error": func(response any) any {
				if a, ok := response.(store.HistoryAnswer); ok && len(a.Attempts) > 0 && a.Attempts[0].Status == store.StatusSuccess {
					a.Attempts[0].Error = "wrong"
				}
				return response
			},
			"Attempt": func(response any) any {
				if a, ok := response.(store.ClaimAnswer); ok && a.Verdict == store.VerdictWon {
					a.Attempt++
					return a
				}
				return response
			},
		} {
			if field == "Attempt" && kind != store.KindLease {
				continue // the response would be malformed
			}

			res := runCheck(t, 1, c, func() kit.Subject {
				s := mutants.Model(kind, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
				s.Front = func(behind store.Store) store.Store {
					return &wrap.Store{To: behind, By: func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
						response, err := do(ctx)
						return change(response), err
					}}
				}
				return s
			})
			wantOutput(t, res.Text(), "differs in: "+field+"\n")
		}
	}
}

func TestTroubleWhileShrinkingKeepsTheViolation(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("explore/rules")
	all := mutants.List()
	m := all[slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == "manual-ignores-overlap" })]
	replayedJob := regexp.MustCompile(` r\d+ `)

	for name, trouble := range map[string]func() error{
		"error":   func() error { return store.ErrUnknown },
		"timeout": func() error { return context.DeadlineExceeded },
		"slow": func() error {
			time.Sleep(25 * time.Second)
			return nil
		},
	} {
		res := runCheck(t, 1, c, func() kit.Subject {
			return intercepted(m.Open(mutants.Setting{}), func(request any) error {
				if replayedJob.MatchString(fmt.Sprint(request)) {
					return trouble()
				}
				return nil
			})
		})

		if res.Outcome != kit.Fail || res.Inconclusive {
			t.Errorf("%s: want a final failure, got\n%s", name, res.Text())
		}
		if res.Broken != m.Breaks {
			t.Errorf("%s: Broken = %q, want %q", name, res.Broken, m.Breaks)
		}
		if res.StoreError != "" {
			t.Errorf("%s: StoreError = %q, want none", name, res.StoreError)
		}
		if res.Took > 40*time.Second {
			t.Errorf("%s: Took = %v, want at most 40s", name, res.Took)
		}
		if want := "no replay did"; !strings.Contains(res.Reason, want) {
			t.Errorf("%s: Reason = %q, want it to contain %q", name, res.Reason, want)
		}
	}
}

// Four checks end with the same error of the store. The report shows the first, and counts the other three.
func TestStoreErrorIsShownOnceWithoutAGuess(t *testing.T) {
	kitTest(t)
	t.Parallel()
	const message = "database space exceeded"
	for _, class := range []error{store.ErrNotApplied, store.ErrUnknown, store.ErrUnavailable} {
		var results []kit.Result
		for _, id := range []string{"describe/verbs", "explore/rules", "claim/running", "late/bound"} {
			c, _ := checks.Get(id)
			results = append(results, runCheck(t, 1, c, func() kit.Subject {
				return intercepted(mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}), func(request any) error {
					if q, ok := request.(store.ClaimRequest); ok {
						return fmt.Errorf("%w: writing %q: %s", class, q.Job, message)
					}
					return nil
				})
			}))
		}
		results[0].Calls = nil // they quote the error

		otherBug := kit.Result{Check: kit.Check{ID: "other/bug"}, Outcome: kit.Fail, Reason: "two winners"}
		terminal, page := render(t, append(results, otherBug)...)
		if results[0].Inconclusive { // the violation comes first
			terminal, _ = render(t, results...)
		} else {
			wantOutput(t, terminal, "also did not pass: other/bug, and 3 more\n")
		}

		wantOutput(t, page, "two winners")
		for _, text := range []string{terminal, page} {
			wantOutput(t, text, "the same error: 3")
			if n := strings.Count(text, message); n != 1 {
				t.Errorf("%v: the error is shown %d times, want once:\n%s", class, n, text)
			}
			for _, unwanted := range []string{"cause", "late/bound"} {
				if regexp.MustCompile(`\b` + unwanted).MatchString(text) {
					t.Errorf("%v: want no mention of %q, got\n%s", class, unwanted, text)
				}
			}
			if citedRule.MatchString(text) {
				t.Errorf("%v: want no rule cited, got\n%s", class, text)
			}
		}
	}
}

// A check that inspects the error of a call itself blames the machine only if the error may pass.
func TestPersistentErrorIsNotBlamedOnTheMachine(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("describe/verbs")
	for _, test := range []struct {
		message      string
		failures     int
		inconclusive bool
	}{
		{message: "no such column: locked_until", failures: 100},
		{message: "no such column: locked_until", failures: 2, inconclusive: true},
		{message: "database is locked (SQLITE_BUSY)", failures: 100, inconclusive: true},
	} {
		res := runCheck(t, 1, c, func() kit.Subject {
			left := test.failures
			return intercepted(mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}), func(request any) error {
				if _, ok := request.(store.HistoryRequest); ok && left > 0 {
					left--
					return fmt.Errorf("%w: %s", store.ErrNotApplied, test.message)
				}
				return nil
			})
		})
		terminal, _ := render(t, res)

		if res.Outcome != kit.Fail {
			t.Errorf("%+v: Outcome = %v, want %v\n%s", test, res.Outcome, kit.Fail, terminal)
		}
		if res.Inconclusive != test.inconclusive {
			t.Errorf("%+v: Inconclusive = %t, want %t\n%s", test, res.Inconclusive, test.inconclusive, terminal)
		}
		if got := strings.Contains(terminal, "overloaded machine"); got != test.inconclusive {
			t.Errorf("%+v: blames the machine = %t, want %t\n%s", test, got, test.inconclusive, terminal)
		}
		if strings.Contains(terminal, c.Causes) && !test.inconclusive {
			t.Errorf("%+v: want none of the usual causes, got\n%s", test, terminal)
		}
	}
}

func TestVerdictSaysWhenTheExplorationWasShort(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("explore/rules")
	for lag, short := range map[time.Duration]bool{0: false, 100 * time.Millisecond: true} {
		setting := mutants.Setting{Lag: func() time.Duration { return lag }}
		res := runCheck(t, 1, c, func() kit.Subject { return mutants.Model(store.KindLease, model.NoFault, setting) })
		terminal, page := render(t, res)

		if !strings.HasPrefix(terminal, "PASS") {
			t.Errorf("latency %v: want a pass, got\n%s", lag, terminal)
		}
		if got := strings.Contains(terminal, "SHORT EXPLORATION"); got != short {
			t.Errorf("latency %v: marked as short on the terminal = %t, want %t\n%s", lag, got, short, terminal)
		}
		if got := strings.Contains(page, "short (6 of 24 episodes"); got != short {
			t.Errorf("latency %v: marked as short on the page = %t, want %t\n%s", lag, got, short, page)
		}
	}
}
