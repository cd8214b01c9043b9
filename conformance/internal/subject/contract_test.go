package subject

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// A probe that timed out does not show that the plugin has no contract test.
func TestContractProbeTimeoutIsAnError(t *testing.T) {
	ctx, cancel := context.WithDeadline(t.Context(), time.Time{})
	defer cancel()
	p := &Plugin{binary: os.Args[0], hasNamespaces: true}
	if err := p.TestContract(ctx, "n"); errors.Is(err, kit.ErrNoContract) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("TestContract() = %v; want a timeout", err)
	}
}

// Only a program that ignores or rejects the probe has no contract test.
func TestContractProbeFailureIsAnError(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the test needs a shell")
	}

	for _, tc := range []struct {
		command    []string
		noContract bool
	}{
		{[]string{"sh", "-c", "exit 0"}, true},
		{[]string{"sh", "-c", "echo usage >&2; exit 2"}, true},
		{[]string{"sh", "-c", "kill -9 $$"}, false},
		{[]string{"sh", "-c", "exit 127"}, false},
		{[]string{"sh", "-c", `printf 'panic: bug\n\ngoroutine 1 [running]:\n' >&2; exit 2`}, false},
		{[]string{t.TempDir()}, false}, // cannot be started
	} {
		err := new(Plugin).probeContract(t.Context(), tc.command)
		if err == nil || errors.Is(err, kit.ErrNoContract) != tc.noContract {
			t.Errorf("%q: got %v; want an error, and ErrNoContract: %t", tc.command, err, tc.noContract)
		}
	}
}
