package kit

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// crashReporter is a [Process] whose plugin is restarted after a crash.
type crashReporter interface {
	// TakeCrash describes the first crash or hang since the last call, or returns nil.
	TakeCrash() error
}

// failIfCrashed fails the check if one of its plugins crashed or hung. Every check does this,
// because a check that injects a fault accepts the errors that a crash causes. A crash that the host
// reports only after the check fails the next check that uses the process, or becomes a complaint.
func (r *Run) failIfCrashed() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range slices.Concat(r.own, r.pooled) {
		if reporter, ok := p.(crashReporter); ok {
			r.recordCrash(reporter.TakeCrash())
		}
	}
}

// recordCrash records a result of TakeCrash as a finding. r.mu must be held.
func (r *Run) recordCrash(err error) {
	if err == nil {
		return
	}

	w := violation
	cause := "an error of the store or of its connection is not handled, and ends the process"
	if !transient.Crashed(err) {
		w = transientFailure
		cause = "Health waits for the store; a blocking read of the lifeline keeps a crashed process from exiting; " +
			"or, if the result does not repeat, an overloaded machine"
	}

	// An earlier finding is more specific, but it may lack the plugin's output.
	if w <= r.weight {
		exit, _, _ := strings.Cut(err.Error(), "\n")
		if !strings.Contains(r.result.Reason, exit) {
			r.result.Reason += "\n" + err.Error()
		}
		return
	}

	r.weight = w
	r.result.Outcome = Fail
	r.result.Inconclusive = w == transientFailure
	r.result.Broken = "R-PROCESS-2"
	r.result.Reason = "want the plugin to keep running, but " + err.Error()
	r.result.Cause = cause
}
