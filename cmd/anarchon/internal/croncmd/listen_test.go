//go:build linux || darwin

package croncmd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// undescribedStore is a faultyStore whose Describe fails with describeErr.
type undescribedStore struct {
	*faultyStore
	describeErr error
}

func (s *undescribedStore) Describe(ctx context.Context) (store.Description, error) {
	if s.describeErr != nil {
		return store.Description{}, s.describeErr
	}
	return s.faultyStore.Describe(ctx)
}

func TestReadinessWaitsForTheStoreOnlyOnce(t *testing.T) {
	for name, test := range map[string]struct {
		crontab     string
		describeErr error
	}{
		"a named job is scheduled, but the store has not responded": {"# anarchon: name=named\n@daily a", store.ErrUnavailable},
		"the store has responded, but a job waits for its name":     {"@daily a", nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &undescribedStore{faultyStore: newFaultyStore()}
				path := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), test.crontab)
				d, log, start := newTestDaemon(t, s, path)
				expect := func(when string, want int) {
					t.Helper()
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					d.serveReloads(ctx, nil)
					response := httptest.NewRecorder()
					if d.serveReady(response, nil); response.Code != want {
						t.Errorf("%s, the status is %d, want %d; the log:\n%s", when, response.Code, want, log)
					}
				}
				s.describeErr, s.readErr = test.describeErr, store.ErrUnavailable
				start()
				expect("after the start", http.StatusServiceUnavailable)
				d.reload(t.Context())
				expect("after a reload", http.StatusServiceUnavailable)

				s.describeErr, s.readErr = nil, nil
				expect("after the outage", http.StatusOK)

				s.describeErr, s.readErr = store.ErrUnavailable, store.ErrUnavailable
				cmdtest.WriteFile(t, path, test.crontab+"\n@daily b")
				d.reload(t.Context())
				expect("after a reload during a later outage", http.StatusOK)
			})
		})
	}
}

func TestDaemonWithRejectedJobsIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forgetful := model.New(model.Options{ClaimOnly: &model.ClaimOnly{Memory: store.Memory{Window: 10 * time.Second}}})
		s := &undescribedStore{faultyStore: &faultyStore{Store: forgetful}}
		d, log, start := newTestDaemon(t, s, cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), "@daily a"))
		s.describeErr, s.readErr = store.ErrUnavailable, store.ErrUnavailable
		start()
		s.describeErr, s.readErr = nil, nil
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		d.serveReloads(ctx, nil)
		if d.isReady.Load() || !strings.Contains(log.String(), "do not suit the store") {
			t.Errorf("isReady = %v; want false, and a rejected job in the log:\n%s", d.isReady.Load(), log)
		}
	})
}
