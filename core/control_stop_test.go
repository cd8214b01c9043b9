package core_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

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
				_, err := w.st.Claim(t.Context(), store.JobState{Lease: time.Minute}.ByHand("job", time.Now().UnixMilli(), 0, "b"))
				ok(t, err)
				time.Sleep(2 * time.Minute)
				ans, err := w.st.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"job"}})
				ok(t, err)
				return ans.Runs
			}
			if c.ended {
				st.ended = crash()
				_, err := store.EndRun(t.Context(), w.st, st.ended[0], "lee", "closed")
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
