// Package hosttest tests the plugin host as services use it: with real plugins,
// under core, in processes that are signalled and killed.
package hosttest

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

var full = flag.Bool("full", false, "static builds of all plugins; a thousand kills instead of fifty")

// envRole selects an entry of roles for this test binary to run instead of the tests.
const envRole = "HOSTTEST_ROLE"

// roles are the other programs that this test binary can act as. Each returns its exit code.
var roles = map[string]func(args []string) int{}

func TestMain(m *testing.M) {
	// Embed the plugins, so that nothing needs to be built and the plugins use the race detector
	// whenever the tests do.
	storekit.Embed(sqlitestore.New)
	storekit.Embed(redisstore.New)

	if role := os.Getenv(envRole); role != "" {
		os.Exit(roles[role](os.Args[1:]))
	}
	os.Exit(m.Run())
}

// waitTimeout bounds waits for events that take under a second on an idle machine.
const waitTimeout = 30 * time.Second

// sqlite is the SQLite plugin with a file.
func sqlite(file string) storekit.Plugin {
	return storekit.Plugin{
		Name:   "sqlite",
		Config: map[string]any{"path": file},
	}
}

// newFile returns a path for a database that is private to the test.
func newFile(t testing.TB) string { return filepath.Join(t.TempDir(), "jobs.db") }

func open(t testing.TB, p storekit.Plugin) *storekit.Client {
	t.Helper()
	if p.Logger == nil {
		p.Logger = testLogger(t)
	}

	c, err := storekit.Open(context.Background(), p)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// quietLogger is for plugins that the test kills on purpose.
func quietLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// testLogger shows a test's log if the test fails.
func testLogger(t testing.TB) *slog.Logger {
	var b testlog.Buffer
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log:\n%s", &b)
		}
	})
	return slog.New(slog.NewTextHandler(&b, nil))
}

// instance is the role of a service with one long job and a SQLite plugin. It stops gracefully on
// SIGINT, SIGTERM and SIGHUP.
func init() {
	roles["instance"] = func(args []string) int {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
		defer stop()

		open := func(ctx context.Context, _ *slog.Logger, _ func(int, error)) (hostprog.Store, error) {
			return storekit.Open(ctx, sqlite(args[0]))
		}
		err := hostprog.Run(ctx, os.Stdout, hostprog.Config{
			Name:  "A",
			Open:  open,
			Jobs:  []hostprog.Job{{Name: "long", Every: time.Second, Takes: time.Hour, Overlap: "skip"}},
			Lease: 10 * time.Second,
			Stop:  10 * time.Second,
			Log:   os.Stderr,
		})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return 0
	}
}
