package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// recordWithoutHistory returns the beginning of calmRecord on a backend that keeps no history: A
// completes the slot +0s, and is killed during the slot +10s.
func recordWithoutHistory() *Record {
	r := calmRecord()
	r.Store = store.Description{Kind: store.KindClaimOnly}
	r.Jobs = []hostprog.Job{{Name: "j", First: zero.UnixMilli(), Every: 10 * time.Second, Count: 2}}
	r.Lines = r.Lines[:takeoverLine]
	r.History = nil
	return r
}

func TestExpectationsWithoutHistory(t *testing.T) {
	expect := forJob("j", history("j", firstAttemptRow+"success", lastSlot+" #1 scheduled running"), logMatches("j"))

	r := &Result{Record: recordWithoutHistory()}
	r.evaluate(expect)
	want := []Judged{
		{Says: "j: the instances report: +0s #1 success; last slot #1 without an outcome (the backend keeps no history)"},
		{Says: "j: no attempt was run twice"},
	}
	if !slices.Equal(r.Judged, want) {
		t.Errorf("the results are %+v, want %+v", r.Judged, want)
	}

	for name, change := range map[string]func(*Record){
		"a double grant":              injectDoubleGrant,
		"a slot that did not run":     func(r *Record) { r.Lines = r.Lines[:secondClaimLine] },
		"a run that failed":           func(r *Record) { r.Lines[firstSuccessLine].What = "failed" },
		"a declared history is empty": func(r *Record) { r.Store.History = true },
		"a lease backend":             func(r *Record) { r.Store.Kind = store.KindLease },
	} {
		r := &Result{Record: recordWithoutHistory()}
		change(r.Record)
		r.evaluate(expect)
		if r.OK() {
			t.Errorf("%s: the play passed, want a failure", name)
		}
	}
}

func TestChaosWithoutHistory(t *testing.T) {
	// claims replaces the events of the second slot with claims of B that have these responses.
	claims := func(responses ...hostprog.Line) func(*Record) {
		return func(r *Record) {
			r.Lines = r.Lines[:secondClaimLine]
			for _, l := range responses {
				r.Lines = append(r.Lines, hostprog.Line{
					At: ms(10_100), Instance: "B", What: "claim", Job: "j", Slot: ms(10_000).UnixMilli(),
					Answer: l.Answer, Error: l.Error,
				})
			}
		}
	}
	refused := hostprog.Line{Answer: "finished"}
	unknown := hostprog.Line{Error: "the connection was lost"}

	for _, tc := range []struct {
		name          string
		change        func(*Record)
		killAt        int64 // when A is killed, in milliseconds
		wantAttempts  int
		wantViolation string
	}{
		{"both slots run", func(*Record) {}, 10_500, 2, ""},
		{"a double grant", injectDoubleGrant, 10_500, 2, "has two winners"},
		{"the winner is killed during its claim", claims(refused), 10_050, 1, ""},
		{"the grant is lost", claims(unknown, refused), 30_000, 1, ""},
		{"a free slot is refused", claims(refused), 30_000, 1, "did not run"},
		{"no instance claims", claims(), 10_050, 1, "did not run"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := &ChaosResult{Record: recordWithoutHistory(), Length: time.Minute}
			r.Record.Acts[killOfA].At = ms(tc.killAt)
			r.Record.Acts[exitOfA].At = ms(tc.killAt)
			tc.change(r.Record)
			r.evaluate(t.TempDir(), nil)

			got := strings.Join(r.Violations, "\n")
			if (got == "") != (tc.wantViolation == "") || !strings.Contains(got, tc.wantViolation) {
				t.Errorf("the violations are %q, want %q", got, tc.wantViolation)
			}
			if r.Attempts != tc.wantAttempts {
				t.Errorf("Attempts = %d, want %d", r.Attempts, tc.wantAttempts)
			}

			var text strings.Builder
			r.Tell(&text)
			if !strings.Contains(text.String(), "keeps no history") {
				t.Errorf("the output does not mention the missing history:\n%s", &text)
			}
		})
	}
}

// The template keeps no history, unlike every bundled backend.
func TestClaimOnlyTemplate(t *testing.T) {
	tier.Nightly(t, "plays every scenario on one more backend")
	containertest.Need(t, images["redis"])

	st, err := Open(t.Context(), Options{Path: "../../../examples/claimonly", Host: instance})
	mustStart(t, err)
	defer st.Close()

	Perform(t.Context(), []*Stage{st}, Scenarios(), Short, maxConcurrentPlays, func(r *Result) {
		t.Run(r.Scenario.Name, func(t *testing.T) { reportResult(t, r) })
	})
	t.Run("chaos", func(t *testing.T) { playChaos(t, st, 20*time.Second, 1) })
}
