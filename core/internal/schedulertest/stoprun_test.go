package schedulertest

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// TestStop stops a run from its holder and from another instance, and checks that it is not taken
// over.
func TestStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		w.withControl = false // Stop then ends the run in the store, and the next heartbeat finds out
		at(6 * time.Minute)
		job := hourly(w.working(time.Hour / 2))
		a := w.start(core.Options{}, job)
		b := w.start(core.Options{}, job)
		wantError(t, a.Stop(t.Context(), "job", kim), core.ErrRefused, "the job has no unfinished run")

		for i, from := range []*instance{a, b} {
			ok(t, a.RunNow(t.Context(), "job", 0, kim))
			time.Sleep(time.Minute)
			stopped := time.Now()
			ok(t, from.Stop(t.Context(), "job", kim))
			time.Sleep(time.Minute)

			r := w.ran()[i]
			if !errors.Is(r.cause, core.ErrLost) {
				t.Errorf("run %d was cancelled with %v, want ErrLost", i, r.cause)
			}
			limit := 6 * time.Second
			if from == a { // the holder
				limit = 100 * time.Millisecond
			}
			if took := r.end.Sub(stopped); took > limit {
				t.Errorf("run %d ended %v after Stop, want at most %v", i, took, limit)
			}
		}

		h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 9})
		if err != nil || len(h.Attempts) != 2 {
			t.Fatalf("history is %+v, %v; want 2 attempts", h.Attempts, err)
		}
		if got := h.Attempts[0].Status; got != store.StatusInterrupted {
			t.Errorf("Status = %v, want %v", got, store.StatusInterrupted)
		}
		if got, want := h.Attempts[0].Error, "stopped by kim: to see"; got != want {
			t.Errorf("Error = %q, want %q", got, want)
		}
	})
}

// TestStopBesideATakeover checks that a run that was taken over during the request keeps running
// and is not reported as stopped.
func TestStopBesideATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		s, err := core.New(staleTokenStore{w.st}, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}
		ok(t, w.start(core.Options{}, hourly(w.working(time.Minute))).RunNow(t.Context(), "job", 0, kim))
		wantError(t, s.Stop(t.Context(), "job", kim), core.ErrRefused, "the run of slot 2000-01-01T00:06:00", "was taken over")
	})
}

// staleTokenStore is a store that lists runs with stale tokens, as if they were taken over right
// afterwards.
type staleTokenStore struct{ store.Store }

func (s staleTokenStore) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ans, err := s.Store.Unfinished(ctx, req)
	for i := range ans.Runs {
		ans.Runs[i].Token--
	}
	return ans, err
}

// staleStore cannot read control records, and also lists runs that have ended.
type staleStore struct {
	*model.Store
	ended []store.UnfinishedRun
}

func (*staleStore) GetControl(context.Context, store.GetControlRequest) (store.GetControlAnswer, error) {
	return store.GetControlAnswer{}, store.ErrUnavailable
}

func (s *staleStore) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ans, err := s.Store.Unfinished(ctx, req)
	ans.Runs = append(ans.Runs, s.ended...)
	return ans, err
}

func TestStopErrorClasses(t *testing.T) {
	for name, c := range map[string]struct {
		ended, crashed bool
		want           error
	}{
		"idle":                           {want: core.ErrRefused},
		"one run":                        {crashed: true},
		"one of two runs has just ended": {ended: true, crashed: true, want: core.ErrRefused},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, model.Options{})
			st := &staleStore{Store: w.st}
			crash := func() []store.UnfinishedRun {
				_, err := w.st.Claim(t.Context(), operator.ManualClaim(store.JobState{Lease: time.Minute}, "job", time.Now().UnixMilli(), 0, "b"))
				ok(t, err)
				time.Sleep(2 * time.Minute)
				ans, err := w.st.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"job"}})
				ok(t, err)
				return ans.Runs
			}

			if c.ended {
				st.ended = crash()
				_, err := operator.EndRun(t.Context(), w.st, st.ended[0], "lee", "closed")
				st.ended[0].Token-- // the store would accept a repeat of the same finish
				ok(t, err)
			}
			if c.crashed {
				crash()
			}

			var log strings.Builder
			s, err := core.New(st, core.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			ok(t, err)

			err = s.Stop(t.Context(), "job", kim)
			if !errors.Is(err, c.want) || errors.Is(err, store.ErrUnknown) {
				t.Errorf("%s: Stop = %v; want %v and no unknown outcome", name, err, c.want)
			}
			if !strings.Contains(log.String(), "a waiting request may remain") {
				t.Errorf("%s: no warning about the requests in %v", name, log.String())
			}
		})
	}
}
