package schedulertest

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// slowWrites delays the writes of control records, so that an instance checks its slots first.
func slowWrites(s store.Store) store.Store {
	return &wrap.Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if _, writes := request.(store.PutControlRequest); writes {
			time.Sleep(2 * time.Second)
		}
		return call(ctx)
	}}
}

// resumeAsOlderTool ends the mark of "job", which is the pause that PauseAll gives each job. Like a
// tool without control records, it leaves the namespace record unchanged.
func resumeAsOlderTool(t *testing.T, st *model.Store) {
	_, _ = st.Pause(t.Context(), store.PauseRequest{Job: "job", By: "old"}) // without Until, the request resumes
}

// A tool without control records resumes all jobs at 01:30. The slots after that run, whether the
// instance was running at the time or starts later.
func TestInstancesFollowAnOlderResumeAll(t *testing.T) {
	for name, start := range map[string]time.Duration{"running": 20 * time.Minute, "started later": 125 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				origin := time.Now()
				st := model.New(model.Options{})
				var mu sync.Mutex
				var hours []int
				s, err := core.New(slowWrites(st), core.Options{Logger: discard})
				ok(t, err)
				job := hourly(func(_ context.Context, r core.Run) error {
					mu.Lock()
					defer mu.Unlock()
					hours = append(hours, int(r.ScheduledAt.Sub(origin)/time.Hour))
					return nil
				})
				job.Timing.CatchUp = 10 * time.Minute
				ok(t, s.Add(job))

				ok(t, s.PauseAll(t.Context(), 0, kim))
				time.AfterFunc(90*time.Minute, func() { resumeAsOlderTool(t, st) })
				time.Sleep(start)

				ctx, cancel := context.WithDeadline(t.Context(), origin.Add(210*time.Minute))
				defer cancel()
				ok(t, s.Run(ctx))
				if want := []int{2, 3}; !slices.Equal(hours, want) {
					t.Errorf("the slots of the hours %v ran, want %v", hours, want)
				}
			})
		})
	}
}

func TestInstanceLogsThatItEndedAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		st := model.New(model.Options{})
		s, err := core.New(st, core.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		ok(t, err)
		ok(t, s.Add(hourly(func(context.Context, core.Run) error { return nil })))

		ok(t, s.PauseAll(t.Context(), 0, kim))
		time.AfterFunc(5*time.Minute, func() { resumeAsOlderTool(t, st) })

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		ok(t, s.Run(ctx))
		if got := log.String(); strings.Count(got, "ended the namespace's pause") != 1 || !strings.Contains(got, "ended by old") {
			t.Errorf("the log does not report the end of the pause once:\n%s", got)
		}
	})
}

func TestFailedListingsOfMarksBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failing atomic.Bool
		var listings atomic.Int32
		failListings := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if req, lists := request.(store.JobsRequest); lists && len(req.Jobs) == 0 && failing.Load() {
				listings.Add(1)
				return nil, store.ErrUnavailable
			}
			return call(ctx)
		}
		s, err := core.New(&wrap.Store{To: model.New(model.Options{}), By: failListings}, core.Options{Logger: discard})
		ok(t, err)
		ok(t, s.Add(hourly(func(context.Context, core.Run) error { return nil })))

		ok(t, s.PauseAll(t.Context(), 0, kim))
		failing.Store(true)

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		ok(t, s.Run(ctx))
		if n := listings.Load(); n < 2 || n > 20 {
			t.Errorf("%d listings failed in an hour, want 2 to 20", n)
		}
	})
}

func TestResumeAllLogsThatItCannotCheckTheNamespace(t *testing.T) {
	var log bytes.Buffer
	refuseReads := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if _, reads := request.(store.GetControlRequest); reads {
			return nil, store.ErrUnsupported
		}
		return call(ctx)
	}
	st := &wrap.Store{To: model.New(model.Options{}), By: refuseReads}
	s, err := core.New(st, core.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	ok(t, err)

	ok(t, s.ResumeAll(t.Context(), kim))
	if !strings.Contains(log.String(), "cannot check the namespace's pause") {
		t.Errorf("the log lacks the warning:\n%s", &log)
	}
}
