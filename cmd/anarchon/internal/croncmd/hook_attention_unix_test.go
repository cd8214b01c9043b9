//go:build linux || darwin

package croncmd

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// watchFor runs a daemon with -on-attention in virtual time, and returns its reports as "cause job".
// The jobs call handler instead of a command. The hook's time has already passed, so each report is
// logged as a failure, starts no process and is retried.
func watchFor(t *testing.T, duration time.Duration, st store.Store, file *crontab.File, handler core.Handler) (reports []string) {
	var log strings.Builder
	d := &cronDaemon{log: slog.New(slog.NewTextHandler(&log, nil))}
	h, err := d.addHook(onAttention, "true")
	if err != nil {
		t.Fatal(err)
	}
	h.close()
	d.attention = &attentionReporter{hook: h}

	if d.scheduler, err = core.New(st, core.Options{Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	for _, job := range file.Jobs {
		h.setLine(job)
		if err := d.scheduler.Add(schedulerJob(job, handler)); err != nil {
			t.Fatal(err)
		}
	}

	supervised := context.WithValue(t.Context(), supervision.Key{}, supervision.Mode{})
	ctx, cancel := context.WithTimeout(supervised, duration)
	defer cancel()
	var watching sync.WaitGroup
	watching.Go(func() { d.watchJobs(ctx) })
	d.scheduler.Run(ctx)
	watching.Wait()
	h.tasks.Wait()

	for _, m := range regexp.MustCompile(`-on-attention command failed.* job=(\S+) .* cause=(\S+)`).FindAllStringSubmatch(log.String(), -1) {
		reports = append(reports, m[2]+" "+m[1])
	}
	return reports
}

func loadCrontab(t *testing.T, text string, zone *time.Location) *crontab.File {
	file, err := crontab.Load(cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), text), crontab.Options{Zone: zone})
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestAttentionAfterAnOutageAroundANightlySlot(t *testing.T) {
	// One report and three of its four retries; the last is due after the daemon has stopped.
	missed := slices.Repeat([]string{"missed backup"}, 4)
	for name, c := range map[string]struct {
		zone   *time.Location
		outage time.Duration // starts 30 s before the slot
		want   []string
	}{
		"six minutes":    {time.UTC, 6 * time.Minute, missed},
		"the local zone": {time.Local, 6 * time.Minute, missed},
		"caught up":      {time.UTC, 3 * time.Minute, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				file := loadCrontab(t, "30 2 * * * backup", c.zone)
				slot := file.Jobs[0].Schedule.Next(time.Now().Add(time.Hour))
				time.Sleep(time.Until(slot) - 10*time.Minute)

				var isDown atomic.Bool
				st := &wrap.Store{To: model.New(model.Options{}), By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
					if isDown.Load() {
						return nil, store.ErrNotApplied
					}
					return call(ctx)
				}}
				time.AfterFunc(9*time.Minute+30*time.Second, func() { isDown.Store(true) })
				time.AfterFunc(9*time.Minute+30*time.Second+c.outage, func() { isDown.Store(false) })

				succeed := func(context.Context, core.Run) error { return nil }
				for _, start := range []string{"first start", "restart"} {
					if got := watchFor(t, time.Hour, st, file, succeed); !slices.Equal(got, c.want) {
						t.Errorf("%s: reported %q, want %q", start, got, c.want)
					}
				}
			})
		})
	}
}

func TestAttentionForAHungCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := loadCrontab(t, "*/10 * * * * hangs\n*/10 * * * * fails", time.UTC)
		got := watchFor(t, 6*time.Hour, model.New(model.Options{}), file, func(ctx context.Context, run core.Run) error {
			if run.Job == "hangs" {
				<-ctx.Done()
			}
			return io.EOF
		})

		// One report and its four retries. The job that only fails is left to -on-failure.
		if want := slices.Repeat([]string{"blocked hangs"}, 5); !slices.Equal(got, want) {
			t.Errorf("reported %q, want %q", got, want)
		}
	})
}

func TestAttentionRetriesAFailedReportWhileItsCauseHolds(t *testing.T) {
	dir := t.TempDir()
	// The command fails the first time for each job.
	script := `cd "$OUT" && echo "$ANARCHON_JOB" >>calls && ! mkdir "$ANARCHON_JOB"`
	h := &attentionReporter{hook: newTestHook(t, onAttention, script, append(os.Environ(), "OUT="+dir), new(strings.Builder))}
	h.setLine(crontab.Job{Name: "lasts"})
	h.setLine(crontab.Job{Name: "ends"})
	lasts := overview.Finding{Job: "lasts", Cause: overview.Missed}
	ends := overview.Finding{Job: "ends", Cause: overview.Missed}

	for _, found := range []overview.Finding{ends, lasts, lasts, lasts} {
		h.update([]overview.Finding{found}, []core.JobStatus{{Name: "lasts"}, {Name: "ends"}})
		h.tasks.Wait()
	}

	if got, _ := os.ReadFile(filepath.Join(dir, "calls")); string(got) != "ends\nlasts\nlasts\n" {
		t.Errorf("the command ran for %q, want ends once and lasts twice", got)
	}
	if h.previous["lasts"].needsRetry(time.Now().Add(24 * time.Hour)) {
		t.Error("the delivered report would be repeated later")
	}
}

func TestAttentionReceivesNoSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report")
	env := []string{"PATH=" + os.Getenv("PATH"), "OUT=" + path}
	h := &attentionReporter{hook: newTestHook(t, onAttention, `{ cat; env; } >"$OUT"`, env, io.Discard)}
	h.setLine(crontab.Job{Name: "job"})

	found := overview.Finding{Job: "job", Cause: overview.Blocked, Detail: "clone https://hunter2@host/app"}
	h.update([]overview.Finding{found}, []core.JobStatus{{Name: "job"}})
	h.tasks.Wait()

	got, _ := os.ReadFile(path)
	if want := "https://[secret]@host/app"; !strings.Contains(string(got), want) {
		t.Errorf("want %q in:%s", want, got)
	}
	if strings.Contains(string(got), "hunter2") {
		t.Errorf("want no secret in:%s", got)
	}
}

func TestAttentionReportsEachNewCauseOfItsOwnLines(t *testing.T) {
	var log strings.Builder
	path := filepath.Join(t.TempDir(), "reports")
	script := `{ echo "$ANARCHON_JOB $ANARCHON_CAUSE $ANARCHON_RETRY [$ANARCHON_ATTEMPT] [$OF_LINE] [$MAILTO]"; cat; } >>"$OUT"`
	h := &attentionReporter{hook: newTestHook(t, onAttention, script, append(os.Environ(), "OUT="+path, "MAILTO="), &log)}
	h.setLine(crontab.Job{Name: "job", Line: 7, Env: []string{"OF_LINE=1"}})
	h.setLine(crontab.Job{Name: "theirs", Line: 8, Env: []string{"OF_LINE=1"}, Mail: []string{"MAILTO=ops"}, User: "no-such-user"})
	h.setLine(crontab.Job{Name: "removed"})
	missed := overview.Finding{Job: "job", Cause: overview.Missed, Status: overview.Crashed, Slot: 1000, Instance: "web-2-4711-0badcafe", Detail: "Check it."}
	unchecked := overview.Finding{Job: "job", Unchecked: true}

	for _, findings := range [][]overview.Finding{
		{missed, {Job: "removed", Cause: overview.Missed}}, // only job is still scheduled
		{missed},    // not new
		nil,         // the cause ends
		{missed},    // new again
		{unchecked}, // only logged
		{unchecked},
		{{Job: "theirs", Cause: overview.Blocked, Retry: 2}},
	} {
		h.update(findings, []core.JobStatus{{Name: "job"}, {Name: "theirs"}})
		h.tasks.Wait()
	}

	const report = "job missed 0 [] [1] []\n\n" +
		"Job \"job\", slot 1970-01-01T00:00:01Z: crashed\nLine: /etc/jobs:7\nHost: web-2\nReported by: this-host\n\n" +
		"Error:\n  Check it.\n"
	const wantPrefix = report + report + "theirs blocked 2 [] [] [ops]\n"
	got, _ := os.ReadFile(path)
	if !strings.HasPrefix(string(got), wantPrefix) || strings.Count(string(got), "\nJob ") != 3 {
		t.Errorf("want two reports of job, and one of theirs with only MAILTO of its line:\n%s\nlog:\n%s", got, &log)
	}
	if n := strings.Count(log.String(), "cannot report some jobs"); n != 1 {
		t.Errorf("%d warnings about the unchecked job, want 1:\n%s", n, &log)
	}
}
