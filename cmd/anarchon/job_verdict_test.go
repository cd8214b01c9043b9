package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

// TestDoctorReadsCrontab checks that doctor evaluates each job of a system crontab, reports the job that
// cannot run, and prints no argument of a command, because arguments can be secrets.
func TestDoctorReadsCrontab(t *testing.T) {
	plugin, path := populatedStore(t, time.Millisecond)
	jobs := filepath.Join(t.TempDir(), "crontab")
	text := "MAILTO=ops\n" + // causes a warning
		"@daily root backup hunter2\n" + // valid; hunter2 stands for a password
		"# anarchon: jitter=5s\n" +
		"* * * * * * root poll\n" // invalid: due every second, so the jitter above is too long
	if err := os.WriteFile(jobs, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	code, out, errs := runCommand(t, "doctor", "-plugin", plugin, "-config", "path="+path, "-jobs", jobs, "-system", "-tz", "Asia/Tokyo")
	if code != cli.ExitFailed || strings.Contains(out+errs, "hunter2") {
		t.Errorf("exit code %d, want %d and no arguments in the output:\n%s%s", code, cli.ExitFailed, out, errs)
	}
	for _, want := range []string{"Asia/Tokyo", "crontab:1: MAILTO is only passed", "1 of 2 jobs can't run on this store: poll"} {
		if !strings.Contains(out+errs, want) {
			t.Errorf("the output lacks %q:\n%s%s", want, out, errs)
		}
	}
}

// An unset shell variable must not look like a passed check of the jobs.
func TestEmptyJobsFlagWarns(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	code, _, errs := runCommand(t, "doctor", "-plugin", plugin, "-config", "path="+path, "-jobs", "")
	wantExitCode(t, code, cli.ExitOK, errs)
	wantText(t, errs, "no job is checked")
}
