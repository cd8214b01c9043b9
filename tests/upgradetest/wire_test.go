package upgradetest

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestWire checks that a released host works with a current plugin: the released command
// claims, renews, finishes and recalls runs. TestStoredData covers the opposite direction.
func TestWire(t *testing.T) {
	t.Parallel()
	host := previous.command(t)
	plugin := current.plugin(t, "sqlite")
	store := "path=" + filepath.Join(t.TempDir(), "jobs.db")

	report := run(t, ".", host, "plugin", "bench", plugin, "-config", store, "-for", "1s", "-callers", "2", "-json")
	_, job, _ := strings.Cut(report, `"job": "`)
	job, _, _ = strings.Cut(job, `"`)

	runs := run(t, ".", host, "runs", "-plugin", plugin, "-config", store, "-config", "namespace=anarchon-bench", "-json", job)
	if !strings.Contains(runs, `"status":"success"`) {
		t.Errorf("the history of job %s, which the released host ran, has no successful run:\n%s", job, runs)
	}
}
