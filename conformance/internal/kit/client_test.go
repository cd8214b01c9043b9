package kit

import (
	"context"
	"testing"
	"time"
)

// expiredContext is a context whose deadline has passed but whose timer has not fired yet.
type expiredContext struct {
	context.Context
	deadline time.Time
}

func (c expiredContext) Deadline() (time.Time, bool) { return c.deadline, true }

func TestIsDone(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, tt := range []struct {
		name string
		ctx  context.Context
		want bool
	}{
		{"no deadline", t.Context(), false},
		{"cancelled", cancelled, true},
		{"a future deadline", expiredContext{t.Context(), time.Now().Add(time.Hour)}, false},
		{"a deadline that passed, before its timer fired", expiredContext{t.Context(), time.Now().Add(-time.Millisecond)}, true},
	} {
		if got := isDone(tt.ctx); got != tt.want {
			t.Errorf("%s: isDone = %v; want %v", tt.name, got, tt.want)
		}
	}
}
