package report

import (
	"bytes"
	"errors"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// The indexes of the lines of Certificate.Answers.
const (
	atomicityLine = iota
	memoryLine
	fencingLine
	adviceLine
)

var (
	leaseStore     = store.Description{Kind: store.KindLease, Fenced: true, Memory: store.Memory{Forever: true}}
	claimOnlyStore = store.Description{Kind: store.KindClaimOnly, Fenced: true, Memory: store.Memory{Window: 90 * time.Second}}
)

// results maps the id of a check to its result.
type results map[string]kit.Result

// reportOf returns the report of a run in which every check passed, except for the given results.
func reportOf(t *testing.T, d store.Description, given results) *Report {
	t.Helper()
	r := &Report{Description: d}
	for _, c := range checks.For(d.Kind) {
		res, ok := given[c.ID]
		if !ok {
			res = kit.Result{Outcome: kit.Pass}
		}
		res.Check = c
		res.Lacks = c.Needs
		r.Results = append(r.Results, res)
	}

	expected, err := verdict.For(d.Kind)
	if err != nil {
		t.Fatal(err)
	}
	r.Verdict = verdict.Judge(expected, r.Results)
	return r
}

func skippedFor(reason string) kit.Result { return kit.Result{Outcome: kit.Skip, Reason: reason} }

func rememberedFor(d time.Duration) kit.Result { return kit.Result{Outcome: kit.Pass, Remembered: d} }

func measured(name, value string) kit.Result {
	return kit.Result{Outcome: kit.Pass, Figures: []kit.Figure{{Name: name, Value: value}}}
}

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("the answers are:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// runOnModel runs the checks whose figures the answers quote, in virtual time on a correct store.
func runOnModel(t *testing.T, kind store.Kind) results {
	quoted := regexp.MustCompile(`^(claim/one-winner|linear/|fence/|memory/age|taken/tokens-rise)`)
	all := results{}
	for _, c := range checks.For(kind) {
		if !quoted.MatchString(c.ID) {
			continue
		}

		synctest.Test(t, func(t *testing.T) {
			suite := &kit.Suite{Subject: mutants.Model(kind, model.NoFault, mutants.Setting{}), Seed: 1, Age: observation.Default}
			if _, err := suite.Start(t.Context()); err != nil {
				t.Fatal(err)
			}

			all[c.ID] = suite.Run(t.Context(), c)
			if err := suite.Close(); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Hour) // let abandoned calls return
		})
	}
	return all
}

func TestAnswersQuoteTheFiguresOfTheChecks(t *testing.T) {
	for _, tc := range []struct {
		description store.Description
		want        []string // patterns
	}{
		{leaseStore, []string{
			`^atomicity: 6 processes raced 65 times with exactly one winner per race, and \d{3,} calls were linearizable$`,
			`^memory window: slots were remembered for 1m22s `,
			`^fencing: tokens increased over 21 grants, and (56|59) calls with a stale or wrong token were refused$`,
		}},
		{claimOnlyStore, []string{
			`^atomicity: 6 processes raced 50 times with exactly one winner per race, and \d{3,} calls were linearizable$`,
			`^memory window: slots were remembered for \d`,
			`^fencing: tokens increased over 9 grants, also after \w+s without a run of the job and after a crash of the server`,
		}},
	} {
		got := reportOf(t, tc.description, runOnModel(t, tc.description.Kind)).Certificate().Answers()
		for i, pattern := range tc.want {
			if !regexp.MustCompile(pattern).MatchString(got[i]) {
				t.Errorf("%v: got %q, want a match of %q", tc.description.Kind, got[i], pattern)
			}
		}
	}
}

// The check that does not pass is unrelated to all three properties.
func TestOnlyACompletePassGetsPositiveAnswers(t *testing.T) {
	for outcome, reason := range map[kit.Outcome]string{
		kit.Fail:     "the run failed",
		kit.Error:    "the run failed",
		kit.Disabled: "not all checks ran",
	} {
		for _, d := range []store.Description{leaseStore, claimOnlyStore, {Kind: store.KindClaimOnly}} {
			got := reportOf(t, d, results{"names/jobs": {Outcome: outcome}}).Certificate().Answers()
			wantLines(t, got,
				"atomicity: not shown, because "+reason,
				"memory window: not shown, because "+reason,
				"fencing: not shown, because "+reason)
		}
	}
}

func TestPartialRunStatesHowLongItObserved(t *testing.T) {
	r := reportOf(t, claimOnlyStore, results{"names/jobs": {Outcome: kit.Disabled}, "memory/age": rememberedFor(81 * time.Second)})
	const want = "memory window: not shown, because not all checks ran (the observation lasted 1m21s; declared: 1m30s)"
	if got := r.Certificate().Answers()[memoryLine]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnswersNameTheChecksThatDidNotRun(t *testing.T) {
	notCovered := skippedFor(skip.NotCovered + "no way")
	for _, tc := range []struct {
		name        string
		description store.Description
		given       results
		want        [3]string
	}{
		{"all ran", leaseStore, nil, [3]string{}},
		{"not applicable", leaseStore, results{"link/cut": skippedFor("not applicable: no server")}, [3]string{}},
		{"one property", leaseStore, results{"link/cut": notCovered}, [3]string{"link/cut", "", ""}},
		{
			"declared by the author", leaseStore, results{"clock/set": skippedFor(kit.DeclaredInapplicable + "no clock")},
			[3]string{"", "clock/set", "clock/set"},
		},
		{
			"a whole family", leaseStore,
			results{"clock/lateness": notCovered, "clock/lease": notCovered, "clock/set": notCovered, "clock/ahead": notCovered},
			[3]string{"", "clock/*", "clock/*"},
		},
		{
			"no crash", claimOnlyStore, results{"server/crashed": notCovered, "server/stalled-disk": notCovered},
			[3]string{"server/crashed", "server/crashed, server/stalled-disk", "server/crashed"},
		},
	} {
		lines := reportOf(t, tc.description, tc.given).Certificate().Answers()
		for i, want := range tc.want {
			if _, got, _ := strings.Cut(lines[i], "; not run: "); got != want {
				t.Errorf("%s: %q names %q as not run, want %q", tc.name, lines[i], got, want)
			}
		}
	}
}

func TestMemoryAnswerComparesObservedWithDeclared(t *testing.T) {
	const (
		tooShort = "; the observation was shorter than the 1m22s that the default timing needs"
		partOnly = "; the rest of the window was not observed"
		otherWay = `set a window of 90s in conformance.yaml, or run "anarchon certify"`
		wait5m   = "pass -observe 5m (with a longer go test -timeout), or " + otherWay
		runAgain = "run the suite again with the default of -observe; an overloaded machine also shortens the observation"
	)
	window := func(d time.Duration) store.Memory { return store.Memory{Window: d} }

	for _, tc := range []struct {
		declared     store.Memory
		observed     time.Duration
		want, advice string
	}{
		{store.Memory{Forever: true}, 82 * time.Second, "1m22s (declared: forever)", ""},
		{store.Memory{Forever: true}, 3 * time.Second, "3s (declared: forever)" + tooShort, ""},
		{window(90 * time.Second), 81 * time.Second, "1m21s (declared: 1m30s)", ""},
		{window(1113 * time.Millisecond), 1001 * time.Millisecond, "1.001s (declared: 1.113s)", ""}, // 1.001 * 1e9 is not a whole number
		{window(90 * time.Second), time.Minute, "1m (declared: 1m30s)" + tooShort, runAgain},
		{window(5 * time.Minute), 82 * time.Second, "1m22s (declared: 5m)" + partOnly, wait5m},
		{window(5 * time.Minute), 3 * time.Second, "3s (declared: 5m)" + tooShort, wait5m},
		{window(5 * time.Minute), 270 * time.Second, "4m30s (declared: 5m)", ""},
		{window(720 * time.Hour), 82 * time.Second, "1m22s (declared: 720h)" + partOnly, otherWay}, // -observe refuses 720h
		{store.Memory{Runs: 5000}, 82 * time.Second, "1m22s and for 1000 runs (declared: 5000 runs per job)", ""},
		{
			store.Memory{Window: 5 * time.Minute, Runs: 1000}, 82 * time.Second,
			"1m22s and for 1000 runs (declared: 5m and 1000 runs per job)" + partOnly, wait5m,
		},
		{window(5 * time.Minute), 0, "a time that the certificate does not record (declared: 5m)", wait5m},
	} {
		d := claimOnlyStore
		d.Memory = tc.declared
		lines := reportOf(t, d, results{
			"memory/age":           rememberedFor(tc.observed),
			"memory/granted-slots": measured(figure.RememberedSlots, "1000; more were not tested"),
		}).Certificate().Answers()

		if want := "memory window: slots were remembered for " + tc.want; lines[memoryLine] != want {
			t.Errorf("got %q, want %q", lines[memoryLine], want)
		}
		advice := strings.TrimPrefix(strings.Join(lines[adviceLine:], "\n"), "to cover the memory window, ")
		if advice != tc.advice {
			t.Errorf("%v of %v: the advice is %q, want %q", tc.observed, tc.declared, advice, tc.advice)
		}
	}
}

func TestClaimOnlyFencingAnswerCoversOnlyWhatWasObserved(t *testing.T) {
	const increased = "fencing: tokens increased from slot to slot, also after "
	idleFor := func(d string) kit.Result { return measured(figure.IdleBeforeToken, d) }
	unfenced := claimOnlyStore
	unfenced.Fenced = false

	for _, tc := range []struct {
		description store.Description
		given       results
		want        string
	}{
		{claimOnlyStore, results{"taken/tokens-rise": idleFor("1m38s")}, increased + "1m38s without a run of the job and after a crash of the server"},
		{
			claimOnlyStore, results{"taken/tokens-rise": idleFor("1m38s"), "server/crashed": skippedFor("not applicable: no server")},
			increased + "1m38s without a run of the job",
		},
		{
			claimOnlyStore, results{"taken/tokens-rise": idleFor("3s")},
			increased + "3s without a run of the job and after a crash of the server; not tested after the window's end",
		},
		{claimOnlyStore, results{"linear/shared": {Outcome: kit.Fail, Broken: "R-DESCRIBE-1"}}, "fencing: not shown, because the run failed"},
		{unfenced, nil, "fencing: none; the backend declares that it has no fencing tokens"},
	} {
		if got := reportOf(t, tc.description, tc.given).Certificate().Answers()[fencingLine]; got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

// After a check or a promise is renamed, an answer would silently omit the checks that did not run.
func TestQuestionsNameExistingChecksAndPromises(t *testing.T) {
	for _, q := range []question{atomicity, memoryWindow, leaseFencing, claimOnlyFencing, noFencing} {
		for _, id := range append([]string{q.mainCheck}, q.related...) {
			_, isCheck := checks.Get(id)
			_, isPromise := promise.Get(id)
			if !isCheck && !isPromise {
				t.Errorf("%s: %s is neither a check nor a promise", q.name, id)
			}
		}
	}
}

func TestEveryFormatGivesTheAnswers(t *testing.T) {
	passed := reportOf(t, claimOnlyStore, results{"memory/age": rememberedFor(3 * time.Second)})
	for _, r := range []*Report{passed, sample()} {
		page, errPage := r.HTML()
		var compared bytes.Buffer
		if err := errors.Join(errPage, Compare(&compared, []Certificate{r.Certificate()})); err != nil {
			t.Fatal(err)
		}

		wanted := []string{r.Certificate().windowAdvice()}
		for _, a := range r.Certificate().answers() {
			wanted = append(wanted, a.Text)
		}
		for _, text := range []string{r.Table(), html.UnescapeString(string(page)), compared.String()} {
			for _, want := range wanted {
				if !strings.Contains(text, want) {
					t.Errorf("want %q in:\n%s", want, text)
				}
			}
		}
	}
}

func TestPageOpensWithTheAnswersAndWhatWasNotCovered(t *testing.T) {
	r := reportOf(t, leaseStore, results{"link/cut": skippedFor(skip.NotCovered + "no proxy")})
	page, err := r.HTML()
	if err != nil {
		t.Fatal(err)
	}

	rest := string(page)
	for _, want := range []string{
		"<h1>", "PASS", "atomicity", "not run: <code>link/cut", "memory window", "fencing",
		"Not covered", "<code>link/cut</code>: no proxy", "failover", "plugin hash", "By family",
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("the page lacks %q, or has it too early", want)
		}
	}
}

// The suite that wrote this stored certificate observed for 3 s, and did not have taken/tokens-rise.
func TestCertificateOfAnEarlierRelease(t *testing.T) {
	c, err := ReadCertificate("testdata/0.12.0-claim-only.json")
	if err != nil {
		t.Fatal(err)
	}

	if got := c.Headline(); got != c.Line {
		t.Errorf("the verdict line is %q, want the stored %q", got, c.Line)
	}
	wantLines(t, c.Answers(),
		"atomicity: concurrent claims had exactly one winner, and 5083 calls were linearizable; not run: format/damaged, server/full",
		"memory window: slots were remembered for 3s and for 200 runs (declared: 200 runs per job); "+
			"the observation was shorter than the 1m22s that the default timing needs; not run: format/damaged, server/full",
		"fencing: not shown, because the certificate has no result of taken/tokens-rise")
}
