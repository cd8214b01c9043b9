//go:build linux || darwin

package croncmd

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/supervision"
)

// runHooks reports n failures, shuts down within the given time, and returns the log.
func runHooks(t *testing.T, script string, n int, within time.Duration) string {
	t.Helper()
	var log strings.Builder
	h, err := newFailureHook(script, os.Environ(), nil, nil, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer h.close()
	h.setJob(crontab.Job{Name: "job"})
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

func TestHookDoesNotReportAStoppedRunAsDied(t *testing.T) {
	st := model.New(model.Options{})
	record := control.Versioned[control.Namespace]{}
	record.Value.Cancellations = []control.Cancellation{{Job: "job", Slot: 1000, Who: "kim"}}
	if _, err := store.PutControl(t.Context(), st, store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.NamespaceKey)}}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "slots")
	h, err := newFailureHook(`echo "$ANARCHON_SLOT" >>"$SLOTS"`, []string{"SLOTS=" + path}, nil, st, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer h.close()
	h.history = func(context.Context, string, int) ([]store.Attempt, error) {
		return []store.Attempt{{Slot: 3000, Token: 9}, {Slot: 1000, Token: 1, Status: store.StatusInterrupted}}, nil
	}
	h.setJob(crontab.Job{Name: "job"})
	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 1000})
	h.notify(supervision.Notice{Kind: supervision.Died, Job: "job", Slot: 2000})
	h.notify(supervision.Notice{Kind: supervision.Granted, Job: "job", Slot: 3000, Token: 9})
	h.finish(time.Now().Add(time.Hour))
	if got, _ := os.ReadFile(path); string(got) != "1970-01-01T00:00:02Z\n" {
		t.Errorf("reported %q, want only the run without a stop request", got)
	}
}

func TestHookBoundsItsHistoryReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var reads int
		h := &failureHook{ctx: t.Context(), log: slog.New(slog.NewTextHandler(&log, nil)), reads: make(chan struct{}, 1)}
		h.history = func(_ context.Context, _ string, limit int) ([]store.Attempt, error) {
			if reads++; reads > maxHistoryTries || limit > recentOverlappingAttempts {
				t.Fatalf("read %d requests %d attempts, want at most %d reads of %d", reads, limit, maxHistoryTries, recentOverlappingAttempts)
			}
			return nil, errors.New("permission denied")
		}
		job := crontab.Job{Name: "job"}
		job.Timing.Overlap = core.OverlapAllow
		start := time.Now()
		h.readHistory(job)
		if took := time.Since(start); took != 511*time.Second || strings.Count(log.String(), "permission denied") != 1 {
			t.Errorf("gave up after %v, want 8m31s and one warning:\n%s", took, log.String())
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
