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
		script      string
		longTimeout bool // allow the command as much time as it needs
	}{
		"command exits":     {"cat; sleep 60 &", true},
		"command times out": {"sleep 60; echo", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			if !tc.longTimeout {
				cancel()
				ctx, cancel = context.WithTimeout(t.Context(), 100*time.Millisecond)
			}
			defer cancel()

			start := time.Now()
			lines, err := runWithOptions(exec.CommandContext(ctx, "sh", "-c", tc.script), map[string]any{"path": "x"})
			if took := time.Since(start); took > waitDelay+20*time.Second {
				t.Errorf("runWithOptions returned after %v", took)
			}
			if err == nil {
				t.Errorf("runWithOptions returned %q and no error; want an error", lines)
			}
		})
	}

	lines, err := runWithOptions(exec.CommandContext(t.Context(), "sh", "-c", "cat; echo; echo b"), map[string]any{"path": "x"})
	if want := []string{`{"path":"x"}`, "b"}; err != nil || !slices.Equal(lines, want) {
		t.Errorf("%q, %v; want %q", lines, err, want)
	}
}
