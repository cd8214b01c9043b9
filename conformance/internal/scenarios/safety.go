package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// A safetyError is a violation that no stall of the machine can explain, such as two winners
// of a slot. A play that has one is never retried.
type safetyError struct{ error }

func safetyErrorf(format string, args ...any) error {
	return safetyError{fmt.Errorf(format, args...)}
}

// checkSafety verifies the rules that hold in every play, however slow the machine is.
// ChaosResult implements these rules, so the record is wrapped in one.
func (r *Record) checkSafety() error {
	c := &ChaosResult{Record: r}
	c.checkSafety()
	return c.safetyErr()
}

func (r *ChaosResult) safetyErr() error {
	var errs []error
	for _, v := range r.Violations {
		errs = append(errs, safetyErrorf("%s", v))
	}
	return errors.Join(errs...)
}

// recalled reports whether the job's history could be read at the end of the play. Without
// the history, a missing attempt proves nothing.
func (r *Record) recalled(job string) bool {
	_, ok := r.History[job]
	return ok
}

// succeeded reports whether the store recorded the execution as a success.
func (r *Record) succeeded(s run) bool {
	return slices.ContainsFunc(r.History[s.Job], func(a store.Attempt) bool {
		return a.Slot == s.Slot && a.Attempt == s.Attempt && a.Status == store.StatusSuccess
	})
}

// violated reports whether the play has a safety violation or a crash of the plugin.
func (r *Result) violated() bool { return isFinal(r.joinedErrors()) }

func isFinal(err error) bool { return errors.As(err, new(safetyError)) || transient.Crashed(err) }

// inconclusive reports whether the play failed without a safety violation, and a slow
// machine can explain the failure.
func (r *Result) inconclusive() bool {
	if r.OK() || r.violated() {
		return false
	}
	return r.tooSlow() || explainedByMachine(r.stall, r.Err)
}

// inconclusive is [Result.inconclusive] for chaos; err is the error of [Stage.Chaos].
func (r *ChaosResult) inconclusive(err error) bool {
	all := errors.Join(err, r.Err)
	failed := !r.OK() || err != nil
	violated := r.unsafe || isFinal(all)
	return failed && !violated && explainedByMachine(r.stall, all)
}

// explainedByMachine reports whether the machine stalled during a play, or the play ended
// because a process did not start or the store stayed unavailable.
func explainedByMachine(stall time.Duration, err error) bool {
	return stall >= significantStall || errors.Is(err, errTooSlow) || transient.Is(err)
}
