package subject

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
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
