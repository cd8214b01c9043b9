package subject

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestMain serves scriptedBackend if a test has started this program as a plugin.
func TestMain(m *testing.M) {
	if os.Getenv("ANARCHON_PLUGIN") != "" {
		storekit.Serve(func(storekit.Env) storekit.Backend { return scriptedBackend{} })
		return
	}
	m.Run()
}

// scriptedBackend consumes one line of a file for each Configure, and fails with that line unless
// the line is "ok". It has no namespaces, so its first Configure is the suite's second attempt.
type scriptedBackend struct{ storekit.Unimplemented }

func (scriptedBackend) Info() storekit.Info {
	return storekit.Info{Name: "scripted", Version: "1", Options: []storekit.Option{{Name: "script", Type: storekit.TypeString, Help: "The file."}}}
}

func (scriptedBackend) Configure(_ context.Context, cfg storekit.Config) error {
	script, err := os.ReadFile(cfg.String("script"))
	if err != nil {
		return err
	}

	line, rest, _ := strings.Cut(string(script), "\n")
	if err := os.WriteFile(cfg.String("script"), []byte(rest), 0o600); err != nil {
		return err
	}

	if text, ok := strings.CutPrefix(line, "unavailable: "); ok {
		return fmt.Errorf("%w: %s", store.ErrUnavailable, text)
	}
	if line != "ok" {
		return errors.New(line)
	}
	return nil
}

func (scriptedBackend) Describe(context.Context) (store.Description, error) {
	return store.Description{Kind: store.KindClaimOnly, Clock: store.ClockNone, Product: "script", Format: 1, Memory: store.Memory{Window: time.Hour}}, nil
}

func TestFirstConnectionWaitsForStartingServer(t *testing.T) {
	const (
		unavailable   = "unavailable: recovering\n"
		hungWrite     = "writing the store's format: context deadline exceeded\n"
		wrongPassword = "failed to connect: server refused TLS connection; password authentication failed\n"
	)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	// Every script ends with "ok", so one retry too many turns an error into a success.
	for name, tc := range map[string]struct {
		script    string
		ownServer bool
		timeout   time.Duration
		want      string // in the error; empty for success
	}{
		"starting":               {script: unavailable + unavailable, timeout: time.Hour},
		"unclassified errors":    {script: "unexpected EOF\nFATAL: the database system is starting up\n", timeout: time.Hour},
		"never starts":           {script: strings.Repeat(unavailable, 10), timeout: 300 * time.Millisecond, want: "recovering\nthe suite waited 300ms"},
		"the first write hangs":  {script: hungWrite, want: "the first Store.Step or Cells.Set did not finish"},
		"wrong password":         {script: wrongPassword, timeout: time.Hour, want: "password authentication failed"},
		"wrong password, later":  {script: unavailable + wrongPassword, timeout: time.Hour, want: "password authentication failed"},
		"a user-supplied server": {script: unavailable, ownServer: true, timeout: time.Hour, want: "recovering"},
	} {
		t.Run(name, func(t *testing.T) {
			defer func(old time.Duration) { startingTimeout = old }(startingTimeout)
			startingTimeout = tc.timeout
			p := &Plugin{binary: self, config: map[string]any{"script": write(t, t.TempDir(), "script", tc.script+"ok\n")}}
			if !tc.ownServer {
				p.named = []*containers.Container{new(containers.Container)}
			}

			err := p.identify(t.Context(), defaultVariant)
			wrongOutcome := (err == nil) != (tc.want == "")
			wrongError := err != nil && !strings.Contains(err.Error(), tc.want)
			if wrongOutcome || wrongError {
				t.Errorf("identify returned %v; want %q", err, tc.want)
			}
		})
	}
}
