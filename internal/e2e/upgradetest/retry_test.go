package upgradetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// retriedJobs is a jobs file, given the value of its defaults and the slot of its one-off jobs.
const retriedJobs = `defaults: {%s}
jobs:
- {name: recovers, command: '. ./record; [ "$retry" = 1 ]', schedule: at %[2]s}
- {name: crashes, command: '. ./record; [ "$retry" != 1 ] || sleep 3600; false', schedule: at %[2]s}
- {name: tick, command: '. ./record', schedule: every 1s, jitter: disabled, max-attempts: 1}
`

// recordRun is the script with which each command of retriedJobs starts.
const recordRun = `retry=${ANARCHON_RETRY-unset}
echo "$ANARCHON_JOB $ANARCHON_SLOT attempt $ANARCHON_ATTEMPT retry $retry" >>runs
`

// TestRetriesInAMixedFleet runs today's anarchon cron beside the last release without retry-for. Two
// slots fail on the release, today's daemons retry them, and the release takes over one of the retries.
func TestRetriesInAMixedFleet(t *testing.T) {
	tier.Nightly(t, "waits up to a minute for a retry")
	t.Parallel()
	release := releases[slices.IndexFunc(releases, func(v *version) bool { return v.name == "a1eee2a" })] // 0.7.0
	release.skipUnlessSelected(t)

	dir := t.TempDir()
	command := func(v *version, args ...string) *exec.Cmd {
		cmd := exec.Command(v.commandWithoutKit(t), append(args, "-plugin", v.plugin(t, "sqlite"), "-config", "path="+filepath.Join(dir, "jobs.db"))...)
		cmd.Dir = dir
		return cmd
	}
	startToday := func() *proc.Process {
		return proc.Start(t, command(current, "cron", "today.yaml"))
	}

	command(current) // built first, so that no retry is due during the build
	oldCommand := command(release, "cron", "old.yaml")

	slot := time.Now().UTC().Truncate(time.Second)
	scheduled := slot.Format(time.RFC3339)
	stored := slot.Add(time.Millisecond).Format(time.RFC3339Nano) // the store keeps retry 1 under this slot
	const defaults = "lease: 6s, max-attempts: 2, no-catch-up-when-new: false"
	writeFile(t, filepath.Join(dir, "old.yaml"), fmt.Sprintf(retriedJobs, defaults, scheduled))
	writeFile(t, filepath.Join(dir, "today.yaml"), fmt.Sprintf(retriedJobs, defaults+", retry-for: 1h", scheduled))
	writeFile(t, filepath.Join(dir, "record"), recordRun)

	runs := func(job string) (found []string) {
		text, _ := os.ReadFile(filepath.Join(dir, "runs")) // a missing file has no runs
		for line := range strings.Lines(string(text)) {
			if rest, ok := strings.CutPrefix(line, job+" "); ok {
				found = append(found, strings.TrimSpace(rest))
			}
		}
		return found
	}

	old := proc.Start(t, oldCommand)
	old.Await("both slots fail", func() bool { return strings.Count(old.Stderr(), "run failed") == 2 })

	todayA, todayB := startToday(), startToday()
	isRecovery := func(line string) bool {
		return strings.Contains(line, "run succeeded") && strings.Contains(line, "recovers")
	}
	await.Within(t, "both retries", time.Minute+await.Timeout, func() bool {
		logLines := strings.Split(todayA.Stderr()+todayB.Stderr(), "\n")
		return len(runs("crashes")) >= 2 && slices.ContainsFunc(logLines, isRecovery)
	})

	// The retry of "crashes" is still sleeping. Kill its daemon, so that the release takes it over.
	todayA.Kill()
	todayB.Kill()
	old.Await("the takeover fails", func() bool { return strings.Count(old.Stderr(), "run failed") >= 3 })

	// A new daemon reads each job's last attempt at its start, and must find nothing to run.
	restarted := startToday()
	restarted.Await("a start", func() bool { return strings.Contains(restarted.Stderr(), "scheduler running") })
	ticks := len(runs("tick"))
	restarted.Await("five more slots", func() bool { return len(runs("tick")) >= ticks+5 })
	for _, p := range []*proc.Process{old, restarted} {
		p.Signal(os.Interrupt)
		p.AwaitSuccess()
	}

	failed := scheduled + " attempt 1 retry unset"
	retried := scheduled + " attempt 1 retry 1"
	for job, want := range map[string][]string{
		"recovers": {failed, retried},
		"crashes":  {failed, retried, stored + " attempt 2 retry unset"}, // the release shows its command the stored slot
	} {
		if got := runs(job); !slices.Equal(got, want) {
			t.Errorf("%s ran as %q, want %q", job, got, want)
		}
		t.Logf("the release's anarchon runs %s:\n%s", job, must(command(release, "runs", job).CombinedOutput())(t))
	}

	hasRun := map[string]bool{}
	for _, tick := range runs("tick") {
		slot, rest, _ := strings.Cut(tick, " ")
		isFirstAttempt := rest == "attempt 1 retry 0" || rest == "attempt 1 retry unset"
		if hasRun[slot] || !isFirstAttempt {
			t.Errorf("tick ran again: %s", tick)
		}
		hasRun[slot] = true
	}
}
