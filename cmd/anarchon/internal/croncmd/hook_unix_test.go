//go:build linux || darwin

package croncmd

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/shell"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// newTestHook returns a hook of the crontab /etc/jobs, whose line 7 is named "job".
func newTestHook(t *testing.T, kind hookKind, script string, env []string, log io.Writer) *hook {
	t.Helper()
	d := &cronDaemon{source: cronSource{path: "/etc/jobs"}, inherited: env, log: slog.New(slog.NewTextHandler(log, nil))}
	h, err := d.addHook(kind, script)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { h.close() })
	h.host = "this-host"
	h.setLine(crontab.Job{Name: "job", Line: 7})
	return h
}

// runHooks reports n failures, shuts down within the given time, and returns the log.
func runHooks(t *testing.T, script string, n int, within time.Duration) string {
	t.Helper()
	var log strings.Builder
	h := newFailureReporter(newTestHook(t, onFailure, script, os.Environ(), &log), nil, nil)

	for slot := range int64(n) {
		h.notify(supervision.Notice{Kind: supervision.Failed, Job: "job", Slot: slot})
	}
	h.finish(time.Now().Add(within))
	h.tasks.Wait()
	return log.String()
}

func TestHookReportsEveryFailureOfABurst(t *testing.T) {
	path := filepath.Join(t.TempDir(), "slots")
	t.Setenv("SLOTS", path)
	log := runHooks(t, `echo "$ANARCHON_SLOT" >>"$SLOTS"`, 1000, time.Hour)

	text, _ := os.ReadFile(path) // a missing file has no lines
	slots := make(map[string]int)
	for line := range strings.Lines(string(text)) {
		slots[line]++
	}
	if lines := strings.Count(string(text), "\n"); lines != 1000 || len(slots) != 1000 {
		t.Errorf("%d reports of %d slots, want 1000 of each; log:\n%s", lines, len(slots), log)
	}
}

func TestHookReceivesNoSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report")
	env := []string{"PATH=" + os.Getenv("PATH"), "OUT=" + path}
	h := newFailureReporter(newTestHook(t, onFailure, `{ cat; env; } >"$OUT"`, env, io.Discard), nil, nil)

	failed := h.runner.Run(t.Context(), shell.Command{
		Script: `echo "sent $API_TOKEN"; echo db://app:hunter2@db >&2; exit 1`,
		Env:    []string{"API_TOKEN=hunter-1"},
	})
	wrapped := errors.Join(errors.New("password=hunter3"), failed)
	h.notify(supervision.Notice{Kind: supervision.Failed, Job: "job", Err: wrapped, Returned: failed})
	h.finish(time.Now().Add(time.Hour))

	got, _ := os.ReadFile(path)
	for _, want := range []string{"password=[secret]", "sent [secret]", "db://app:[secret]@db"} {
		if !strings.Contains(string(got), want) {
			t.Errorf("want %q in:%s", want, got)
		}
	}
	if strings.Contains(string(got), "hunter") {
		t.Errorf("want no secret in:%s", got)
	}
}

func TestHookDoesNotReportAStoppedRunAsDied(t *testing.T) {
	st := model.New(model.Options{})
	record := control.Versioned[control.Namespace]{}
	record.Value.Cancellations = []control.Cancellation{{Job: "job", Slot: 1000, Who: "kim"}, {Job: "job", Slot: 4002, Who: "kim"}}
	if _, err := store.PutControl(t.Context(), st, store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.NamespaceKey)}}); err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(t.TempDir(), "slots")
	h := newFailureReporter(newTestHook(t, onFailure, `echo "$ANARCHON_SLOT" >>"$SLOTS"`, []string{"SLOTS=" + path}, io.Discard), nil, st)
	h.history = func(context.Context, string, int) ([]store.Attempt, error) {
		return []store.Attempt{{Slot: 3000, Token: 9}, {Slot: 1000, Token: 1, Status: store.StatusInterrupted}}, nil
	}

	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 1000})
	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 2000})
	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 4002, Retry: 2})
	h.notify(supervision.Notice{Kind: supervision.Granted, Job: "job", Slot: 3000, Token: 9})
	h.finish(time.Now().Add(time.Hour))
	if got, _ := os.ReadFile(path); string(got) != "1970-01-01T00:00:02Z\n" {
		t.Errorf("reported %q, want only the run without a stop request", got)
	}
}

func TestHookReportsADeadRerunUnderTheRepeatedSlot(t *testing.T) {
	history := []store.Attempt{
		{Slot: 3000, Token: 9},
		{Slot: 2500, Token: 1, Status: store.StatusInterrupted, Instance: "web" + control.AskedBy + "kim" + control.RerunSuffix(1000)},
	}
	for name, notice := range map[string]supervision.Notice{
		"closed by a takeover":  {Kind: supervision.Died, Job: "job", Slot: 2500},
		"closed by a newer run": {Kind: supervision.Granted, Job: "job", Slot: 3000, Token: 9},
	} {
		path := filepath.Join(t.TempDir(), "slot")
		hook := newTestHook(t, onFailure, `echo "$ANARCHON_SLOT" >"$OUT"`, []string{"OUT=" + path}, io.Discard)
		h := newFailureReporter(hook, nil, model.New(model.Options{}))
		h.history = func(context.Context, string, int) ([]store.Attempt, error) { return history, nil }

		h.notify(notice)
		h.finish(time.Now().Add(time.Hour))
		if got, _ := os.ReadFile(path); string(got) != "1970-01-01T00:00:01Z\n" {
			t.Errorf("%s: reported %q, want the repeated slot", name, got)
		}
	}
}

// A peer cannot take over a run that was handed over after a newer one had started.
func TestHookReportsASupersededHandoverOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "causes")
	hook := newTestHook(t, onFailure, `echo "$ANARCHON_CAUSE" >>"$OUT"`, []string{"OUT=" + path}, io.Discard)
	h := newFailureReporter(hook, nil, model.New(model.Options{}))
	h.history = func(context.Context, string, int) ([]store.Attempt, error) {
		return []store.Attempt{
			{Slot: 3000, Token: 3, StartedAt: 3000},
			{Slot: 2000, Token: 2, StartedAt: 2000},
			{Slot: 1000, Token: 1, Status: store.StatusInterrupted, HandedOver: true, EndedAt: 2500},
		}, nil
	}

	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 1000})
	h.notify(supervision.Notice{Kind: supervision.Granted, Job: "job", Slot: 3000, Token: 3})
	h.finish(time.Now().Add(time.Hour))
	if got, _ := os.ReadFile(path); string(got) != "interrupted\n" {
		t.Errorf("reported the causes %q, want only interrupted", got)
	}
}

func TestReportNamesTheLineAndTheHost(t *testing.T) {
	history := []store.Attempt{
		{Slot: 3000, Token: 9},
		{Slot: 1000, Token: 1, Status: store.StatusInterrupted, Instance: "web-2-4711-0badcafe" + control.AskedBy + "kim"},
	}
	for name, c := range map[string]struct {
		notice supervision.Notice
		want   string
	}{
		"failed here":           {supervision.Notice{Kind: supervision.Failed, Slot: 3000}, "Host: this-host\n"},
		"closed by a takeover":  {supervision.Notice{Kind: supervision.Died, Slot: 1000}, "Host: web-2\nReported by: this-host\n"},
		"closed by a newer run": {supervision.Notice{Kind: supervision.Granted, Slot: 3000, Token: 9}, "Host: web-2\nReported by: this-host\n"},
		"not in the history":    {supervision.Notice{Kind: supervision.Died, Slot: 500}, "Reported by: this-host\n"},
	} {
		path := filepath.Join(t.TempDir(), "report")
		h := newFailureReporter(newTestHook(t, onFailure, `cat >"$OUT"`, append(os.Environ(), "OUT="+path), io.Discard), nil, model.New(model.Options{}))
		h.history = func(context.Context, string, int) ([]store.Attempt, error) { return history, nil }
		h.setLine(crontab.Job{Name: "job", File: "jobs/backup", Line: 3})

		c.notice.Job = "job"
		h.notify(c.notice)
		h.finish(time.Now().Add(time.Hour))
		if got, _ := os.ReadFile(path); !strings.Contains(string(got), "\nLine: /etc/jobs/backup:3\n"+c.want) {
			t.Errorf("%s: want the line and %q in:%s", name, c.want, got)
		}
	}
}

func TestHookReportsTheFirstAndLastFailureOfARetriedSlot(t *testing.T) {
	const (
		slot   = "1970-01-01T00:00:01Z"
		first  = "0 " + slot + "\nJob \"job\", slot " + slot + ", attempt 1: "
		second = "2 " + slot + "\nJob \"job\", slot " + slot + ", retry 2, attempt 1: "
		line   = "\nLine: /etc/jobs:7\n"
		here   = line + "Host: this-host\n"
		there  = line + "Host: web-2\nReported by: this-host\n"
		none   = "Next retry: none\n"
	)

	// The scheduled slot is 1000, so its second retry is stored as slot 1002.
	due := time.Unix(60, 0)
	history := []store.Attempt{{Slot: 3000, Token: 9}, {
		Slot: 1002, Attempt: 1, Token: 1, Status: store.StatusInterrupted,
		Instance: "web-2-4711-0badcafe" + control.AskedBy + control.RetryRequester(2) + control.RerunSuffix(1000),
	}}

	for name, c := range map[string]struct {
		retryFor time.Duration
		notice   supervision.Notice
		want     string // the variables, and the report up to its first section
	}{
		"without retry-for": {0, supervision.Notice{Kind: supervision.Failed, Slot: 1000}, first + "failed" + here},
		"first": {time.Hour, supervision.Notice{Kind: supervision.Failed, Slot: 1000, RetryAt: due},
			first + "failed" + here + "Next retry: due at 1970-01-01T00:01:00Z; another report follows only if the last retry fails\n"},
		"first and last":        {time.Hour, supervision.Notice{Kind: supervision.Failed, Slot: 1000}, first + "failed" + here + none},
		"between":               {time.Hour, supervision.Notice{Kind: supervision.Failed, Slot: 1002, Retry: 2, RetryAt: due}, ""},
		"last":                  {time.Hour, supervision.Notice{Kind: supervision.Failed, Slot: 1002, Retry: 2}, second + "failed" + here + none},
		"timed out":             {time.Hour, supervision.Notice{Kind: supervision.TimedOut, Slot: 1002, Retry: 2}, second + "timeout" + here + none},
		"interrupted":           {time.Hour, supervision.Notice{Kind: supervision.Interrupted, Slot: 1002, Retry: 2}, second + "interrupted" + here + none},
		"closed by a takeover":  {time.Hour, supervision.Notice{Kind: supervision.Died, Slot: 1002, Retry: 2}, second + "died" + there + none},
		"closed by a newer run": {0, supervision.Notice{Kind: supervision.Granted, Slot: 3000, Token: 9}, second + "died" + there + none},
	} {
		path := filepath.Join(t.TempDir(), "report")
		log := new(strings.Builder)
		const script = `{ printf %s "$ANARCHON_RETRY $ANARCHON_SLOT"; cat; } >"$OUT"`
		h := newFailureReporter(newTestHook(t, onFailure, script, append(os.Environ(), "OUT="+path), log), nil, model.New(model.Options{}))
		h.history = func(context.Context, string, int) ([]store.Attempt, error) { return history, nil }
		h.setLine(crontab.Job{Name: "job", Line: 7, Timing: core.Timing{RetryFor: c.retryFor}})

		c.notice.Job = "job"
		c.notice.Attempt = 1
		h.notify(c.notice)
		h.finish(time.Now().Add(time.Hour))

		report, _ := os.ReadFile(path) // a missing file is no report
		if got, _, _ := strings.Cut(string(report), "\nError:"); got != c.want || strings.Contains(string(report)+log.String(), control.AskedBy) {
			t.Errorf("%s: reported\n%s\nand logged\n%s\nwant no requester, and\n%s", name, report, log, c.want)
		}
		if c.notice.Kind == supervision.Granted && !strings.Contains(log.String(), "slot="+slot+" retry=2 ") {
			t.Errorf("%s: the log lacks the slot and the retry:\n%s", name, log)
		}
	}
}

// Retries end halfway to the next slot or, if there is none, after RetryFor.
func TestHookReceivesRetryTimes(t *testing.T) {
	slot := time.Date(2027, 3, 1, 3, 0, 0, 0, time.UTC)
	due := slot.Add(time.Minute)
	for name, c := range map[string]struct {
		retryAt, end          time.Time
		wantVariable, wantEnd string
	}{
		"a retry follows":     {retryAt: due, wantVariable: "2027-03-01T03:01:00Z", wantEnd: "2027-03-01T03:30:00Z"},
		"the job's last slot": {retryAt: due, end: slot, wantVariable: "2027-03-01T03:01:00Z", wantEnd: "2027-03-01T09:00:00Z"},
		"no retry follows":    {},
	} {
		t.Run(name, func(t *testing.T) {
			const script = `{ echo "$ANARCHON_RETRY_AT"; sed -n 's/^Retries end: //p'; } >"$OUT"`
			path := filepath.Join(t.TempDir(), "report")
			inherited := append(os.Environ(), "OUT="+path, "ANARCHON_RETRY_AT=inherited")
			h := newFailureReporter(newTestHook(t, onFailure, script, inherited, io.Discard), nil, nil)
			h.setLine(crontab.Job{Name: "job", Schedule: core.Every(time.Hour), End: c.end, Timing: core.Timing{RetryFor: 6 * time.Hour}})

			h.notify(supervision.Notice{Kind: supervision.Failed, Job: "job", Slot: slot.UnixMilli(), Attempt: 1, RetryAt: c.retryAt})
			h.finish(time.Now().Add(time.Hour))

			out, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			variable, end, _ := strings.Cut(strings.TrimSuffix(string(out), "\n"), "\n")
			if variable != c.wantVariable {
				t.Errorf("ANARCHON_RETRY_AT = %q, want %q", variable, c.wantVariable)
			}
			if end != c.wantEnd {
				t.Errorf("the retries end at %q, want %q", end, c.wantEnd)
			}
		})
	}
}

func TestHookAppendsTheDaemonsPath(t *testing.T) {
	daemon := []string{"PATH=/daemon"}
	for _, c := range []struct {
		job       crontab.Job
		inherited []string
		want      string
	}{
		{crontab.Job{}, daemon, "/daemon"},
		{crontab.Job{Env: []string{"PATH=/line"}}, daemon, "/line:/daemon"},
		{crontab.Job{Env: []string{"PATH="}}, daemon, "/daemon"},
		{crontab.Job{Env: []string{"PATH=/line"}}, nil, "/line"},
		{crontab.Job{User: "another-user"}, daemon, "/usr/bin:/bin:/daemon"},
	} {
		if got := lookupPath(appendPath(lineEnv(c.job, c.inherited), c.inherited)); got != c.want {
			t.Errorf("user %q, variables %q, daemon %q: PATH is %q, want %q", c.job.User, c.job.Env, c.inherited, got, c.want)
		}
	}
}

func TestHookBoundsItsHistoryReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var reads int
		h := newFailureReporter(&hook{ctx: t.Context(), log: slog.New(slog.NewTextHandler(&log, nil))}, nil, nil)
		h.history = func(_ context.Context, _ string, limit int) ([]store.Attempt, error) {
			reads++
			if reads > maxHistoryTries || limit > recentOverlappingAttempts {
				t.Fatalf("read %d requests %d attempts, want at most %d reads of %d", reads, limit, maxHistoryTries, recentOverlappingAttempts)
			}
			return nil, errors.New("permission denied")
		}

		job := crontab.Job{Name: "job"}
		job.Timing.Overlap = core.OverlapAllow
		start := time.Now()
		h.readHistory(job)

		// Ten reads have nine delays: 1 + 2 + … + 256 s.
		if took, want := time.Since(start), 511*time.Second; took != want {
			t.Errorf("gave up after %v, want %v", took, want)
		}
		if n := strings.Count(log.String(), "permission denied"); n != 1 {
			t.Errorf("%d warnings, want 1:\n%s", n, log.String())
		}
	})
}

func TestHookThatOutlastsTheShutdownIsLogged(t *testing.T) {
	const failures = maxRunningHooks + 2
	log := runHooks(t, "sleep 3600", failures, 100*time.Millisecond)
	if got := strings.Count(log, errHookShutdown.Error()); got != failures {
		t.Errorf("%d failures were logged, want %d:\n%s", got, failures, log)
	}
}
