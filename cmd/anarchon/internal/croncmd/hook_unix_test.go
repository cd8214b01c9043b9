//go:build linux || darwin

package croncmd

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/internal/supervision"
)

// runHooks reports n failures, shuts down within the given time, and returns the log.
func runHooks(t *testing.T, script string, n int, within time.Duration) string {
	t.Helper()
	var log strings.Builder
	h, err := newFailureHook(script, os.Environ(), nil, slog.New(slog.NewTextHandler(&log, nil)))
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

func TestHookThatOutlastsTheShutdownIsLogged(t *testing.T) {
	const failures = maxRunningHooks + 2
	log := runHooks(t, "sleep 3600", failures, 100*time.Millisecond)
	if got := strings.Count(log, errHookShutdown.Error()); got != failures {
		t.Errorf("%d failures were logged, want %d:\n%s", got, failures, log)
	}
}
