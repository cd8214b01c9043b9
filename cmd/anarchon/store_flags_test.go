package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

// filled is a database in which the job "n" has ran twice, once with a nasty error,
// and once more without an end; its lease is as long as said.
func filled(t *testing.T, lease time.Duration) (plugin, path string) {
	t.Helper()
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "jobs.db")
	c, err := storekit.Open(t.Context(), storekit.Plugin{Path: plugin, Config: map[string]any{"path": path}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	first := time.Now().UnixMilli() - 5000
	for i := range int64(3) {
		slot := first + i*1000
		won, err := c.Claim(t.Context(), store.ClaimRequest{
			Job: "n", Slot: slot, ID: store.NewClaimID(), Instance: "host\x1b[31m", Reason: store.ReasonScheduled, Lease: lease,
			MaxEarly: time.Minute, MaxLate: time.Minute, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 100,
		})
		if err != nil || won.Verdict != store.VerdictWon {
			t.Fatal(won, err)
		}
		if i == 2 {
			break
		}
		if _, err := c.Finish(t.Context(), store.FinishRequest{Job: "n", Slot: slot, Token: won.Token, Outcome: store.OutcomeFailed, Error: "first line\nsecond"}); err != nil {
			t.Fatal(err)
		}
	}
	return plugin, path
}

// said runs a command as main does, and returns its exit code and both outputs.
func said(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	return saidUntil(t.Context(), t, args...)
}

func saidUntil(ctx context.Context, t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	var o, e bytes.Buffer
	code = cli.Run(ctx, rootCommand(), args, &o, &e)
	return code, o.String(), e.String()
}

// lineWriter keeps lines and tells of each.
type lineWriter struct {
	lines []string
	each  func(line string, n int)
}

func (w *lineWriter) Write(b []byte) (int, error) {
	w.lines = append(w.lines, string(b))
	w.each(string(b), len(w.lines))
	return len(b), nil
}

// TestLookingMakesNothing: a slip in a path makes no database, and whoever meant no slip
// is told that the command makes none, or how it does.
func TestLookingMakesNothing(t *testing.T) {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}
	for command, remedy := range map[string]string{
		"runs -plugin": onlyLooks, "doctor -plugin": onlyLooks, "plugin info": onlyLooks, "certify -plugin": doesNotCreate,
	} {
		path := filepath.Join(t.TempDir(), "slip.db")
		args := append(strings.Fields(command), plugin, "-config", "path="+path)
		code, _, errs := said(t, args...)
		if code != cli.ExitFailed || !strings.Contains(errs, "there is no such file") || !strings.HasSuffix(errs, "\n"+remedy+"\n") {
			t.Errorf("%s: exit code %d, %s", command, code, errs)
		}
		if strings.Contains(errs, "all that is written") {
			t.Errorf("%s says where it writes, and writes nothing: %s", command, errs)
		}
		if code, _, errs = said(t, append(args, "-config", "create=false")...); code != cli.ExitFailed || strings.Contains(errs, remedy) {
			t.Errorf("%s, create=false by the user: exit code %d, %s", command, code, errs)
		}
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("%s made the file: %v", command, err)
		}
	}
}

// TestLackingOption: a required option that is not given is asked for as one types it.
func TestLackingOption(t *testing.T) {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"runs -plugin", "doctor -plugin", "certify -plugin", "plugin info -config busyTimeout=1s"} {
		code, _, errs := said(t, append(strings.Fields(command), plugin)...)
		if code != cli.ExitUsage || !strings.Contains(errs, `option "path" is required`) || !strings.HasSuffix(errs, "\ngive -config path=FILE\n") {
			t.Errorf("%s: exit code %d, %s", command, code, errs)
		}
	}
}

// TestServiceChoosesBackend: a service gets the variables that -env names, and no others.
func TestServiceChoosesBackend(t *testing.T) {
	service, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(envBackend, "inherited")
	for flags, want := range map[string]string{"": "sqlite ", "-env " + envBackend: "inherited ", "-env " + envBackend + "=given": "given "} {
		if _, out, errs := said(t, append([]string{"plugin", "info", service}, strings.Fields(flags)...)...); !strings.HasPrefix(out, want) {
			t.Errorf("%q: want the plugin %s\n%s%s", flags, want, out, errs)
		}
	}
	if _, _, errs := said(t, "runs", "-plugin", service, "-env", envBackend, "-config", "create=true", "-config", "path="+filepath.Join(t.TempDir(), "jobs.db")); errs != "" {
		t.Errorf("runs: %s", errs)
	}
}
