package storekit

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// With StartWithoutStore, Open succeeds while the store is down, and the plugin becomes ready when
// the store does.
func TestStartWithoutStore(t *testing.T) { inBothForms(t, testStartWithoutStore) }

func testStartWithoutStore(t *testing.T, plugin func(config map[string]any) Plugin) {
	socket := filepath.Join(proc.RuntimeDir(t), "store")
	p := plugin(map[string]any{"do": "dial " + socket})
	if c, err := Open(t.Context(), p); err == nil {
		c.Close()
		t.Fatal("Open succeeded without a store although StartWithoutStore is not set")
	} else if !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, store.ErrNotApplied) || strings.Contains(err.Error(), "store unavailable") {
		t.Errorf("%v; want the error class, but not its text", err)
	}

	p.StartWithoutStore = true
	c := open(t, p)
	if _, err := c.Describe(t.Context()); !errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("describe: %v; want the reason that the store is unavailable", err)
	}
	if pid := c.PID(); pid != 0 {
		t.Errorf("PID = %d without a store, want 0", pid)
	}
	if name := c.Info().Name; name != "" {
		t.Errorf("Info.Name = %q without a store, want none", name)
	}
	if c.State() == StateReady {
		t.Error("the plugin is ready without a store")
	}

	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	await.Success(t, "an answer after the store became reachable", func() error {
		_, err := c.Describe(t.Context())
		if err != nil && !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("after the store became available: %v", err)
		}
		return err
	})
	if a, err := c.Claim(t.Context(), claim("a")); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("Claim = %+v, %v; want a grant", a, err)
	}

	c.mu.Lock()
	failures := c.breaker.allFailures()
	c.mu.Unlock()
	if failures != 0 {
		t.Errorf("the plugin has %d recorded failures, so its next exit would be treated as a crash loop", failures)
	}

	// An error from a reachable store still fails Open immediately.
	for _, wrong := range []map[string]any{{"do": "dial " + socket, "password": "wrong"}, {"poolSize": 0}, {"do": "newer format"}} {
		p := plugin(wrong)
		p.StartWithoutStore = true
		if c, err := Open(t.Context(), p); err == nil || errors.Is(err, store.ErrUnavailable) {
			t.Errorf("%v: %v; want a permanent failure", wrong, err)
			if err == nil {
				c.Close()
			}
		}
	}
}

// Close works while the client is waiting for the store.
func TestCloseWithoutStore(t *testing.T) {
	inBothForms(t, func(t *testing.T, plugin func(map[string]any) Plugin) {
		p := plugin(map[string]any{"do": "dial /nowhere/at/all"})
		p.StartWithoutStore = true
		c := open(t, p)
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if _, err := c.Claim(context.Background(), claim("a")); !errors.Is(err, errClosed) {
			t.Errorf("claim after Close: %v", err)
		}
	})
}

// lateStore is a store that is unavailable for a while and then rejects the password.
type lateStore struct {
	*fake
	at time.Time
}

func (b lateStore) Configure(context.Context, Config) error {
	if time.Now().Before(b.at) {
		return store.ErrUnavailable
	}
	return errors.New("wrong password")
}

// The store is retried every few seconds, but a warning is logged only at first, periodically, and
// when the kind of error changes.
func TestUnavailableStoreWarningsAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := time.Now().Add(12 * time.Minute)
		log := new(testlog.Buffer)
		tries := 0
		p := inProcessPlugin(t, func(env Env) Backend { return lateStore{newFake(env).(*fake), at} }, nil)
		p.StartWithoutStore = true
		p.Logger = slog.New(slog.NewTextHandler(log, nil))
		p.OnEvent = func(e Event) {
			if _, down := e.(Down); down {
				tries++
			}
		}

		c := open(t, p)
		time.Sleep(13 * time.Minute)
		c.Close()

		all := strings.Count(log.String(), `WARN msg="plugin is down`)
		passwordWarnings := strings.Count(log.String(), "wrong password")
		if all != 4 { // at the start, after 5 and 10 minutes, and when the password is first rejected
			t.Errorf("%d warnings, want 4", all)
		}
		if passwordWarnings != 1 {
			t.Errorf("%d warnings about the password, want 1", passwordWarnings)
		}
		if minTries := int(13 * time.Minute / maxOpenInterval); tries < minTries {
			t.Errorf("%d Down events, want one per attempt, at least %d", tries, minTries)
		}
	})
}

func TestOpenErrorStripsUnavailableText(t *testing.T) {
	if got, want := openError(errors.New(store.ErrUnavailable.Error()+": no route")).Error(), "configure: no route"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
