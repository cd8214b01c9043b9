package testerr

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// recorder is a test that records its last message.
type recorder struct {
	testing.TB
	message string
	stopped bool
}

func (r *recorder) Errorf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	r.stopped = true
}

func TestOnlyTimeoutsAreInconclusive(t *testing.T) {
	for err, prefix := range map[error]string{
		context.DeadlineExceeded: "inconclusive: ",
		store.ErrUnavailable:     "",
		fmt.Errorf("%w: read tcp: i/o timeout", store.ErrUnknown):               "inconclusive: ",
		fmt.Errorf("%w: the server closed the connection", store.ErrNotApplied): "",
		store.ErrUnknown: "",
		fmt.Errorf("%w: canceling statement due to lock timeout", store.ErrNotApplied): "",
		errors.New("the backend panicked in Claim: timed out"):                         "",
	} {
		want := prefix + err.Error()
		r := &recorder{TB: t}
		Error(r, err)
		if r.message != want || r.stopped {
			t.Errorf("Error reported %q, stopped = %v; want %q, false", r.message, r.stopped, want)
		}

		r = &recorder{TB: t}
		Fatal(r, err)
		if r.message != want || !r.stopped {
			t.Errorf("Fatal reported %q, stopped = %v; want %q, true", r.message, r.stopped, want)
		}
	}
}
