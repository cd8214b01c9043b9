package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core/store"
)

// A job is refused if the clock skew is so large that none of its slots would run.
func TestCheckClockSkew(t *testing.T) {
	jobs, err := jobsfile.Read(strings.NewReader("jobs:\n- {name: default, schedule: every 5m}\n- {name: patient, schedule: every 5m, max-late: 2m}\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		ahead time.Duration
		want  string
	}{
		{0, ""}, {9 * time.Second, ""}, {-9 * time.Second, ""}, {60 * time.Second, ""},
		{90 * time.Second, "default"}, {-90 * time.Second, "default"}, {3 * time.Minute, "default patient"}, {-3 * time.Minute, "default patient"},
	} {
		var refused []string
		for _, j := range jobsfile.Judge(jobs, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}}) {
			if fault := checkClockSkew(c.ahead, j); fault != "" {
				refused = append(refused, j.Job.Name)
				if !strings.Contains(fault, "NTP") {
					t.Errorf("no remedy in %q", fault)
				}
			}
		}
		if got := strings.Join(refused, " "); got != c.want {
			t.Errorf("clock %v ahead: %q are refused; want %q", c.ahead, got, c.want)
		}
	}
}

func TestDoctor(t *testing.T) {
	plugin, path := populatedStore(t, time.Millisecond)
	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	write := func(text string) {
		if err := os.WriteFile(jobs, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"doctor", "-plugin", plugin, "-config", "path=" + path, "-jobs", jobs}

	write("jobs:\n- {name: good, schedule: every 5m}\n- {name: bad, schedule: every 1s, jitter: 900ms, heartbeat: 20s}\n")
	code, out, errs := runCommand(t, args...)
	for _, want := range []string{
		"SQLite", "for ever", "store's clock", "awaiting takeover", "good", "ok", "REFUSED",
		"jitter is 900ms, half the smallest gap is 500ms", "heartbeat is 20s, half the lease is 15s",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if code != cli.ExitFailed || !strings.Contains(errs, "1 of 2 jobs can't run on this store: bad") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	if t.Failed() {
		t.Logf("%s", out)
	}

	write("jobs:\n- {name: good, schedule: every 5m}\n")
	if code, out, errs := runCommand(t, append(args, "-json")...); code != cli.ExitOK || !json.Valid([]byte(out)) {
		t.Errorf("exit code %d, %s%s", code, out, errs)
	}
	write("jobs:\n- {name: good, shedule: every 5m}\n")
	if code, _, errs := runCommand(t, args...); code != cli.ExitUsage || !strings.Contains(errs, `did you mean "schedule"?`) {
		t.Errorf("exit code %d, %s", code, errs)
	}
}
