//go:build linux || darwin

package croncmd

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// The command fails once it has started, which must not repeat it.
func TestHookThatCouldNotStartRunsOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "reports")
	log := new(testlog.Buffer)
	h := newFailureReporter(newTestHook(t, onFailure, `echo "$ANARCHON_JOB" >>"$OUT"; exit 1`, []string{"OUT=" + path}, log), nil, nil)

	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	setLimit := func(descriptors uint64) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: descriptors, Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
	}
	defer setLimit(limit.Cur)

	setLimit(0)
	h.notify(supervision.Notice{Kind: supervision.Failed, Job: "job"})
	await.Until(t, "the start to fail", func() bool { return strings.Contains(log.String(), "command not started") })
	setLimit(limit.Cur)

	h.notify(supervision.Notice{Kind: supervision.Failed, Job: "job"})
	h.finish(time.Now().Add(time.Hour))
	if got, _ := os.ReadFile(path); string(got) != "job\njob\n" {
		t.Errorf("reported %q, want each of the two failures once; log:\n%s", got, log)
	}
}

func TestHookBoundsItsStarts(t *testing.T) {
	for kind, want := range map[hookKind]struct {
		starts  int
		waiting int64
		took    time.Duration
	}{
		onFailure:   {starts: 5, waiting: 1, took: (1 + 5 + 15 + 60) * time.Minute},
		onAttention: {starts: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			log := new(testlog.Buffer)
			h := newTestHook(t, kind, "no process can have \x00 in an argument", nil, log)

			start := time.Now()
			h.tasks.Go(func() { h.report(crontab.Job{Name: "job"}, failure{job: "job"}) })
			synctest.Wait()
			if got := h.waiting.Load(); got != want.waiting {
				t.Errorf("%s: %d reports count towards maxWaitingHooks, want %d", kind, got, want.waiting)
			}

			h.tasks.Wait()
			if took := time.Since(start); took != want.took {
				t.Errorf("%s: gave up after %v, want %v", kind, took, want.took)
			}
			if got := strings.Count(log.String(), "command not started"); got != want.starts {
				t.Errorf("%s: %d starts, want %d:\n%s", kind, got, want.starts, log)
			}
		})
	}
}
