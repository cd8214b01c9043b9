package runscmd

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// warningBackend adds warnings to the description of a SQLite store.
type warningBackend struct{ storekit.Backend }

func (b warningBackend) Describe(ctx context.Context) (store.Description, error) {
	d, err := b.Backend.Describe(ctx)
	d.Warnings = []string{"PGSSLMODE, " + storeurl.IgnoresVariables, "sslRootCert: " + storeurl.AcceptsAnyServer, "fsync is off"}
	return d, err
}

func TestRunsWarnsOnlyAboutTheConnection(t *testing.T) {
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	plugin := storeflags.Plugin{Plugin: storekit.Plugin{
		InProcess: func(env storekit.Env) storekit.Backend {
			return warningBackend{sqlitestore.New(env)}
		},
		Config: map[string]any{"path": filepath.Join(dir, "jobs.db")},
		Logger: slog.New(slog.NewTextHandler(log, nil)),
	}}
	if err := (runsOptions{}).run(t.Context(), io.Discard, io.Discard, plugin); err != nil {
		t.Fatal(err)
	}

	logged, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	for word, want := range map[string]int{"PGSSLMODE": 1, "sslRootCert": 1, "fsync": 0} {
		if got := strings.Count(string(logged), word); got != want {
			t.Errorf("%s is logged %d times, want %d:\n%s", word, got, want, logged)
		}
	}
}
