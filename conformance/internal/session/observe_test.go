package session_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/session"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// openObserving opens a session on a correct claim-only store, which it observes for an hour.
func openObserving(t *testing.T) *session.Session {
	t.Helper()
	subject := mutants.Model(store.KindClaimOnly, model.NoFault, mutants.Setting{})
	s, err := session.Open(t.Context(), &kit.Suite{Subject: subject, Age: time.Hour}, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// Even if only one check may run at a time, the others end while the observation is still waiting.
func TestObservationLeavesRoomForOtherChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		isSelected := func(c kit.Check) bool { return c.Observes || c.Family() == "taken" }

		openObserving(t).RunAll(t.Context(), 1, isSelected, func(res kit.Result) {
			if res.Outcome != kit.Pass {
				t.Error(res.Text())
			}
			if ended := time.Since(start); !res.Check.Observes && ended > time.Minute {
				t.Errorf("%s ended after %v, want it not to wait for the observation", res.Check.ID, ended)
			}
		})

		if took := time.Since(start); took != time.Hour {
			t.Errorf("the run took %v, want the hour of the observation", took)
		}
	})
}

func TestRetryDoesNotWaitForTheObservation(t *testing.T) {
	s := openObserving(t)

	isObserving := make(chan struct{})
	hasRetried := make(chan struct{})
	observing := kit.Check{ID: "test/observing", Observes: true, Do: func(r *kit.Run) {
		close(isObserving)
		select {
		case <-hasRetried:
		case <-time.After(time.Minute):
			r.Fatalf("the other check was not retried during the observation")
		}
	}}

	isFirstTry := true
	disturbed := kit.Check{ID: "test/disturbed", Do: func(r *kit.Run) {
		<-isObserving
		if isFirstTry {
			isFirstTry = false
			r.Inconclusive("the machine is busy")
		}
		close(hasRetried)
	}}

	results := make(chan kit.Result)
	for _, c := range []kit.Check{observing, disturbed} {
		go func() { results <- s.Run(t.Context(), c) }()
	}
	for range 2 {
		if res := <-results; res.Outcome != kit.Pass {
			t.Error(res.Text())
		}
	}
}

func TestFailureAfterTheWindowNamesTheWindow(t *testing.T) {
	const window = 6 * time.Second
	for _, tc := range []struct {
		took           time.Duration
		observes, want bool
	}{
		{took: window / 2},
		{took: 2 * window, want: true},
		{took: 2 * window, observes: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			setting := mutants.Setting{ClaimOnly: model.ClaimOnly{Memory: store.Memory{Window: window}}}
			subject := mutants.Model(store.KindClaimOnly, model.NoFault, setting)
			s, err := session.Open(t.Context(), &kit.Suite{Subject: subject}, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()

			res := s.Run(t.Context(), kit.Check{ID: "test/slow", Promises: []string{"R-CLAIM-1"}, Observes: tc.observes, Do: func(r *kit.Run) {
				r.Sleep(tc.took)
				r.Fatalf("a slot was granted twice")
			}})
			if got := strings.Contains(res.Cause, "memory window of 6s"); got != tc.want {
				t.Errorf("%+v: Cause = %q, want it to name the window: %v", tc, res.Cause, tc.want)
			}
		})
	}
}
