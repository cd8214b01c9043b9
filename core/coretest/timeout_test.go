package coretest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
)

func TestTimeoutKeepsTheHandlersError(t *testing.T) {
	wrap := func(format string) error { return fmt.Errorf(format, core.ErrTimeout) }
	for _, tt := range []struct {
		returned error
		detail   string
	}{
		{context.Canceled, ": context canceled"},
		{core.ErrTimeout, ""},
		{core.Permanent(core.ErrTimeout), ""},
		{wrap("fetch page 3: %w"), ": fetch page 3"},
		{wrap("fetch page 3 (%w)"), ": fetch page 3"},
		{wrap("%w: 3 pages are left"), ": 3 pages are left"},
		{wrap("%w (signal: killed); stderr: locked"), " (signal: killed); stderr: locked"},
		{wrap("call 1 failed: %w; stderr: run timed out"), ": call 1 failed; stderr: run timed out"},
		{errors.Join(wrap("a: %w"), wrap("b: %w"), core.ErrTimeout), ": a\nb"},
	} {
		t.Run(tt.returned.Error(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				handler := func(ctx context.Context, _ core.Run) error {
					<-ctx.Done()
					return tt.returned
				}
				job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Timeout: 3 * time.Second, Handler: handler}
				res, err := coretest.RunSlot(t.Context(), job, slot)
				if err != nil {
					t.Fatalf("RunSlot: %v", err)
				}

				if want := "run timed out after 3s" + tt.detail; fmt.Sprint(res.Err) != want {
					t.Errorf("Err = %q, want %q", res.Err, want)
				}
				if !errors.Is(res.Err, core.ErrTimeout) {
					t.Error("Err does not match ErrTimeout")
				}
				if !errors.Is(res.Err, tt.returned) {
					t.Error("Err does not match the handler's error")
				}
			})
		})
	}
}
