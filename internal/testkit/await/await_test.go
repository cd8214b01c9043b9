package await

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/core/store"
)

// recorder is a test that records its fatal message.
type recorder struct {
	testing.TB
	message string
}

func (r *recorder) Fatalf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

// answerAfter waits for a call that returns the given errors first. The last error repeats.
func answerAfter(errs ...error) func(testing.TB) {
	return func(t testing.TB) {
		calls := 0
		Answer(t, func(context.Context, string) (int, error) {
			calls++
			return 0, errs[min(calls, len(errs))-1]
		}, "request")
	}
}

func TestOnlyTimeoutsAreInconclusive(t *testing.T) {
	for _, test := range []struct {
		name string
		wait func(testing.TB)
		want string // the start of the fatal message; empty if the wait succeeds
	}{
		{"condition holds", func(t testing.TB) {
			n := 0
			Until(t, "x", func() bool {
				n++
				return n == 3
			})
		}, ""},
		{"condition never holds", func(t testing.TB) { Until(t, "x", func() bool { return false }) }, "inconclusive: timed out"},
		{"no success", func(t testing.TB) { Success(t, "x", func() error { return errors.New("no") }) }, "inconclusive: timed out"},
		{"answer after retries", answerAfter(store.ErrUnknown, store.ErrNotApplied, nil), ""},
		{"no answer", answerAfter(store.ErrUnknown), "inconclusive: timed out"},
		{"invalid request", answerAfter(store.ErrUnknown, store.ErrInvalid, nil), "string request: "},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{TB: t}
				test.wait(r)

				failedUnexpectedly := test.want == "" && r.message != ""
				if !strings.HasPrefix(r.message, test.want) || failedUnexpectedly {
					t.Errorf("fatal message %q; want %q", r.message, test.want)
				}
			})
		})
	}
}

func TestProcessExitKillsAProcessThatStays(t *testing.T) {
	sleep := exec.CommandContext(t.Context(), "sleep", "600")
	if err := sleep.Start(); err != nil {
		t.Skip(err)
	}

	synctest.Test(t, func(t *testing.T) {
		r := &recorder{TB: t}
		ProcessExit(r, sleep.Process.Pid)
		if !strings.HasPrefix(r.message, "inconclusive: process") {
			t.Fatalf("fatal message %q for a running process", r.message)
		}
	})

	_ = sleep.Wait()
	ProcessExit(t, sleep.Process.Pid)
}
