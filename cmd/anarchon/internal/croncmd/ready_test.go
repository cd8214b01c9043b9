//go:build linux || darwin

package croncmd

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/stores/model"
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
				d.readiness = &readiness{log: d.log}
				expect := func(when string, want int) {
					t.Helper()
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					d.serveReloads(ctx, nil)

					response := httptest.NewRecorder()
					d.readiness.ServeHTTP(response, nil)
					if response.Code != want {
						t.Errorf("%s, the status is %d, want %d; the log:\n%s", when, response.Code, want, log)
					}
				}

				s.describeErr = test.describeErr
				s.readErr = store.ErrUnavailable
				start()
				expect("after the start", http.StatusServiceUnavailable)
				d.reload(t.Context())
				expect("after a reload", http.StatusServiceUnavailable)

				s.describeErr = nil
				s.readErr = nil
				expect("after the outage", http.StatusOK)

				s.describeErr = store.ErrUnavailable
				s.readErr = store.ErrUnavailable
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
		d.readiness = &readiness{log: d.log}

		s.describeErr = store.ErrUnavailable
		s.readErr = store.ErrUnavailable
		start()

		s.describeErr = nil
		s.readErr = nil
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		d.serveReloads(ctx, nil)
		if d.readiness.isReady.Load() || !strings.Contains(log.String(), "do not suit the store") {
			t.Errorf("isReady = %v; want false, and a rejected job in the log:\n%s", d.readiness.isReady.Load(), log)
		}
	})
}

func TestReadinessWaitsForWriteAccess(t *testing.T) {
	const cause = "user app cannot write table t, so it cannot run jobs"
	denied := store.Description{Warnings: []string{"replication is asynchronous", inspection.CannotStart + cause}}
	granted := store.Description{Warnings: []string{inspection.CannotStart + "the retention differs"}}

	for name, test := range map[string]struct {
		atStart, later store.Description
		laterErr       error
		want           string
	}{
		"other warnings":        {atStart: granted, laterErr: store.ErrUnavailable, want: "ok"},
		"no grant":              {atStart: denied, later: denied, want: "not ready: " + cause},
		"an outage is no grant": {atStart: denied, laterErr: store.ErrUnavailable, want: "not ready: " + cause},
		"a grant":               {atStart: denied, later: granted, want: "ok"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &readiness{
					log:      slog.New(slog.DiscardHandler),
					describe: func(context.Context) (store.Description, error) { return test.later, test.laterErr },
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				r.awaitWriteAccess(ctx, test.atStart)

				response := httptest.NewRecorder()
				r.ServeHTTP(response, nil)
				if got := strings.TrimSpace(response.Body.String()); got != test.want {
					t.Errorf("body = %q, want %q", got, test.want)
				}
			})
		})
	}
}
