package scenarios

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// TestExpectationsNameTheirJob checks that in a scenario with several jobs, each expectation names
// its job.
func TestExpectationsNameTheirJob(t *testing.T) {
	several := 0
	for _, s := range Scenarios() {
		jobs := s.Jobs(Short)
		if len(jobs) == 1 || len(jobs) == manyJobs {
			continue // a single job, or so many that the expectations cover all of them
		}

		several++
		for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
			for _, e := range s.Expects(kind) {
				if e.Says == nothingOpen().Says {
					continue // not specific to a job
				}
				isNamed := func(j hostprog.Job) bool { return strings.HasPrefix(e.Says, j.Name+": ") }
				if !slices.ContainsFunc(jobs, isNamed) {
					t.Errorf("scenario %d has %d jobs, and %q names none of them", s.ID, len(jobs), e.Says)
				}
			}
		}
	}

	if several == 0 {
		t.Error("no scenario has several jobs")
	}
}

// TestPageExplainsTimeZero checks that the report page explains the notation +0s.
func TestPageExplainsTimeZero(t *testing.T) {
	dir := t.TempDir()
	if err := Report(dir, nil); err != nil {
		t.Fatal(err)
	}

	b, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil {
		t.Fatal(err)
	}
	if want := "from time zero"; !strings.Contains(string(b), want) {
		t.Errorf("the page lacks %q:\n%s", want, b)
	}
}

// TestPageBeginsWithVerdicts checks that a reader finds failures without scrolling through the
// diagrams.
func TestPageBeginsWithVerdicts(t *testing.T) {
	dir := t.TempDir()
	err := Report(dir, []*Result{
		{Scenario: Scenarios()[0], Backend: "good"},
		{Scenario: Scenarios()[0], Backend: "bad", Err: os.ErrInvalid},
		{Scenario: Scenarios()[0], Backend: "other", NA: "it has no leases"},
	})
	if err != nil {
		t.Fatal(err)
	}

	b, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil {
		t.Fatal(err)
	}

	overview, _, _ := strings.Cut(string(b), "<h2")
	for _, want := range []string{"good ok", `bad <span class="bad">FAULT</span>`, "other n/a"} {
		if !strings.Contains(overview, want) {
			t.Errorf("the overview does not contain %q:\n%s", want, overview)
		}
	}
}

// TestDisturbedPlaysAreRepeated checks that a play that failed on a busy machine is retried and
// each retry is listed, and that a failure on an idle machine is final.
func TestDisturbedPlaysAreRepeated(t *testing.T) {
	failed := errors.New("red")
	slow := fmt.Errorf("slow: %w", errTooSlow)
	type played struct {
		err   error
		stall time.Duration
	}

	for _, tc := range []struct {
		name  string
		plays []played
		again string // expected in the last result's Again
		ok    bool
	}{
		{"passes", []played{{nil, time.Second}}, "", true},
		{"fails", []played{{failed, 0}}, "", false},
		{"stalled, then passes", []played{{failed, time.Second}, {nil, 0}}, "stalled for 1000 ms", true},
		{"stalled, then fails", []played{{failed, time.Second}, {failed, 0}}, "stalled for 1000 ms", false},
		{"too slow, then passes", []played{{slow, 0}, {nil, 0}}, "the machine was busy", true},
		{"always busy", []played{{failed, time.Second}, {slow, 0}, {failed, 2 * time.Second}}, "the machine was busy", false},
	} {
		n, reported := 0, 0
		play := func(_ *Stage, s *Scenario) *Result {
			p := tc.plays[n]
			n++
			return &Result{Scenario: s, Err: p.err, stall: p.stall}
		}

		checkResult := func(r *Result) {
			reported++
			var b strings.Builder
			Tell(&b, r, false)
			lines := slices.DeleteFunc(strings.Split(b.String(), "\n"), func(l string) bool { return !strings.Contains(l, "retried in isolation: ") })

			if r.OK() != tc.ok {
				t.Errorf("%s: OK = %t, want %t\n%s", tc.name, r.OK(), tc.ok, b.String())
			}
			if want := len(tc.plays) - 1; len(lines) != want {
				t.Errorf("%s: the output lists %d retries, want %d\n%s", tc.name, len(lines), want, b.String())
			}
			if len(r.retries) != len(lines) {
				t.Errorf("%s: the result has %d retries, want the %d of the output", tc.name, len(r.retries), len(lines))
			}
			if !strings.Contains(r.Again, tc.again) {
				t.Errorf("%s: Again = %q, want it to contain %q", tc.name, r.Again, tc.again)
			}
		}

		perform(t.Context(), []*Stage{{}}, Scenarios()[:1], 1, play, checkResult)
		if n != len(tc.plays) || reported != 1 {
			t.Errorf("%s: played %d times, reported %d times; want %d and 1", tc.name, n, reported, len(tc.plays))
		}
	}
}
