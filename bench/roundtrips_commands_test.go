package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// command returns the anarchon command with the flags that select the store.
func (m *meteredStore) command(args ...string) *exec.Cmd {
	args = append(args, "-store", m.metered.url, "-namespace", "default")
	if m.server == "nats" {
		args = append(args, "-config", "strategy=lease")
	}
	return exec.Command(command, args...)
}

// measureCommand measures a command that must exit with 0, and returns its output.
func (m *meteredStore) measureCommand(name string, args ...string) (output string) {
	m.t.Helper()
	m.measure(name, func() {
		out, err := m.command(args...).CombinedOutput()
		if err != nil {
			m.t.Errorf("%s: %v\n%.2000s", name, err, out)
		}
		output = string(out)
	})
	return output
}

// requireAllJobs fails the test unless the output names every burst job.
func (m *meteredStore) requireAllJobs(output string) {
	m.t.Helper()
	for i := range m.jobs {
		if !strings.Contains(output, burstJob(i)) {
			m.t.Errorf("the output lacks the job %s:\n%.2000s", burstJob(i), output)
			return
		}
	}
}

func (m *meteredStore) writeCrontab() (path string) {
	var lines []byte
	for i := range m.jobs {
		lines = fmt.Appendf(lines, "# anarchon: name=%s\n%s /bin/echo %d\n", burstJob(i), neverDue, i)
	}
	path = filepath.Join(m.t.TempDir(), "crontab")
	check(m.t, os.WriteFile(path, lines, 0o600))
	return path
}

// measureStarts measures anarchon cron until it is idle. The first start registers the jobs.
func (m *meteredStore) measureStarts() {
	crontab := m.writeCrontab()
	start := func(name string, flags ...string) {
		var daemon *proc.Process
		m.measure(name, func() {
			daemon = proc.Start(m.t, m.command(append([]string{"cron", crontab, "-tz", "UTC"}, flags...)...))
			daemon.Await("the scheduler to run", func() bool { return strings.Contains(daemon.Stderr(), "scheduler running") })
			m.awaitQuiet()
		})

		daemon.Signal(syscall.SIGTERM)
		daemon.AwaitSuccess()
	}

	start("cron, first start")
	start("cron")
	start("cron -listen", "-listen", "0")
	m.measureCommand("cron -check", "cron", "-check", "-tz", "UTC", crontab) // opens no store, even with -store
}

func (m *meteredStore) measureReadingCommands() {
	m.requireAllJobs(m.measureCommand("runs", "runs"))
	m.requireAllJobs(m.measureCommand("runs PATTERN", "runs", "burst/*"))
	m.requireAllJobs(m.measureCommand("runs -overview", "runs", "-overview"))
	m.measureCommand("runs JOB", "runs", burstJob(0))
	m.measureCommand("runs -check", "runs", "-check", "burst/*")
	m.measureCommand("doctor", "doctor")
	m.measureCommand("doctor -jobs", "doctor", "-tz", "UTC", "-jobs", m.writeCrontab())
	m.measureCommand("plugin info", "plugin", "info")
}

func (m *meteredStore) measureWritingCommands() {
	m.measureCommand("pause JOB", "pause", burstJob(0), "-why", "bench")
	m.measureCommand("resume JOB", "resume", burstJob(0))
	m.measureCommand("pause PATTERN", "pause", "burst/*", "-why", "bench", "-yes")
	m.measureCommand("resume PATTERN", "resume", "burst/*", "-yes")
	m.measureCommand("pause -all", "pause", "-all", "-no-wait", "-why", "bench", "-yes")
	m.measureCommand("resume -all", "resume", "-all", "-yes")

	m.awaitHeldRun(1)
	m.measureCommand("stop PATTERN", "stop", "*", "-yes")
	m.measureCommand("trigger JOB", "trigger", heldJob, "-slot", "now", "-yes")
	m.measureCommand("trigger -failed", "trigger", "-failed", "burst/*", "-yes")

	m.storeCrashedRun("crashed")
	m.measureCommand("close JOB", "close", "crashed", "-yes")
}

// storeCrashedRun stores an unfinished run whose lease has ended.
func (m *meteredStore) storeCrashedRun(job string) {
	_, err := m.direct.Claim(m.t.Context(), store.ClaimRequest{
		Job: job, Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "crashed", Reason: store.ReasonScheduled,
		Lease: time.Millisecond, MaxEarly: time.Second, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 3,
	})
	check(m.t, err)
}

// measureRemoval forgets and deletes the burst jobs.
func (m *meteredStore) measureRemoval() {
	m.measureCommand("forget PATTERN", "forget", "burst/*", "-yes")

	// prune keeps a job for 20 s longer than its CatchUp and MaxLate.
	time.Sleep(time.Until(m.lastRun.Add(25 * time.Second)))
	m.editRecords(func(record *control.Job) {
		record.ForgottenAt = m.lastRun.UnixMilli()
		record.Definition.CatchUp = 0
		record.Definition.MaxLate = time.Second
	})
	m.measureCommand("prune PATTERN", "prune", "burst/*", "-older-than", "1s", "-yes")

	left, _, err := operator.Jobs(m.t.Context(), m.direct, m.jobNames())
	check(m.t, err)
	if len(left) > 0 {
		m.t.Errorf("prune kept %d jobs, want 0", len(left))
	}
}

func (m *meteredStore) jobNames() []string {
	names := make([]string, m.jobs)
	for i := range names {
		names[i] = burstJob(i)
	}
	return names
}

// editRecords changes the control record of each burst job, which must be registered.
func (m *meteredStore) editRecords(edit func(*control.Job)) {
	for names := range slices.Chunk(m.jobNames(), 100) {
		stored, err := operator.Read(m.t.Context(), m.direct, names...)
		check(m.t, err)

		var request store.PutControlRequest
		for _, name := range names {
			record := stored.Jobs[name]
			if record.Value.Definition == nil {
				m.t.Fatalf("the job %s is not registered", name)
			}
			edit(&record.Value)
			request.Records = append(request.Records, record.Encode(control.JobKey(name)))
		}
		_, err = m.direct.PutControl(m.t.Context(), request)
		check(m.t, err)
	}
}
