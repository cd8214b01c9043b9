package subject

import (
	"context"
	"os/exec"
	"slices"
	"testing"
	"time"
)

// runWithOptions must not hang on a leftover child process that keeps the command's output open.
func TestCommandLeavesAProcess(t *testing.T) {
	for name, tc := range map[string]struct {
		script  string
		timeout time.Duration
	}{
		"command exits":     {"cat; sleep 60 &", time.Minute},
		"command times out": {"sleep 60; echo", 100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), tc.timeout)
			defer cancel()

			start := time.Now()
			lines, err := runWithOptions(exec.CommandContext(ctx, "sh", "-c", tc.script), map[string]any{"path": "x"})
			if took := time.Since(start); took > waitDelay+20*time.Second {
				t.Errorf("runWithOptions returned after %v, want about %v", took, waitDelay)
			}
			if err == nil {
				t.Errorf("runWithOptions returned %q and no error; want an error", lines)
			}
		})
	}

	// A command that leaves no process receives the options, and its output is returned.
	lines, err := runWithOptions(exec.CommandContext(t.Context(), "sh", "-c", "cat; echo; echo b"), map[string]any{"path": "x"})
	if want := []string{`{"path":"x"}`, "b"}; err != nil || !slices.Equal(lines, want) {
		t.Errorf("%q, %v; want %q", lines, err, want)
	}
}
