package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestDoctor(t *testing.T) {
	plugin, path := populatedStore(t, time.Millisecond)
	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	write := func(text string) {
		if err := os.WriteFile(jobs, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"doctor", "-plugin", plugin, "-config", "path=" + path, "-jobs", jobs}

	// One job breaks two timing rules.
	write("jobs:\n- {name: good, schedule: every 5m}\n- {name: bad, schedule: every 1s, jitter: 900ms, heartbeat: 20s}\n")
	code, out, errs := runCommand(t, args...)
	for _, want := range []string{
		"SQLite", "forever", "store's clock", "without a holder", "good", "ok", "REFUSED",
		"jitter is 900ms, half the smallest gap is 500ms", "heartbeat is 20s, half the lease is 15s",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	wantExitCode(t, code, cli.ExitFailed, errs)
	wantText(t, errs, "1 of 2 jobs can't run on this store: bad")
	if t.Failed() {
		t.Logf("%s", out)
	}

	// A valid file passes.
	write("jobs:\n- {name: good, schedule: every 5m}\n")
	if code, out, errs := runCommand(t, append(args, "-json")...); code != cli.ExitOK || !json.Valid([]byte(out)) {
		t.Errorf("exit code %d, want success and JSON:\n%s%s", code, out, errs)
	}

	// A misspelled key is a usage error.
	write("jobs:\n- {name: good, shedule: every 5m}\n")
	code, _, errs = runCommand(t, args...)
	wantExitCode(t, code, cli.ExitUsage, errs)
	wantText(t, errs, `did you mean "schedule"?`)
}
