package status

import (
	"errors"
	"net/http"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// Values of the query parameter "done" that are not the name of an action.
const (
	doneRequested       = "request"
	donePauseNamespace  = "pause-namespace"
	doneExempt          = "exempt"
	doneStopDirectly    = "stop-directly"
	doneStopAndWithdraw = "stop-withdraw"
	doneStopRunsOnly    = "stop-runs-only"
)

// doneMessages maps the query parameter "done" to the message that confirms an action.
var doneMessages = map[string]string{
	"run":                "The run has started.",
	doneRequested:        "The run was requested. Its status is shown under \"Manual run\".",
	doRepeat:             "The runs were requested. Those that have not started yet are listed under \"Requested runs\".",
	doneRepeatSome:       "The runs were requested, except for jobs that were paused or got another manual run or a retry after the form was opened.",
	doneRepeatNone:       "No run was requested, because every job was paused or got another manual run or a retry after the form was opened.",
	doClose:              "Closed. The history keeps the slots, and a later failure or missed slot alerts again.",
	doneCloseOverdue:     "Closed. The overdue slot " + overview.OverdueIsClosed + ".",
	doneCloseDueRetry:    "Closed. The retry was already due, so it can still start within about a minute; if it does, use \"Stop\". No further retry follows.",
	doneCloseKeepOverdue: "Closed. The overdue slot " + overview.OverdueStaysOpen + ".",
	doneCloseKeepLater:   "Closed, up to the slot that the form showed. Later slots need attention too.",
	"withdraw":           "The request was withdrawn.",
	"pause":              "Paused. Runs in progress continue.",
	donePauseNamespace:   "Paused. The pause takes effect on every instance within " + formatSpan(control.PauseDelay) + ". Runs in progress continue.",
	"resume":             "Resumed. Slots that fell due during the pause are not caught up.",
	doneExempt: "Resumed. This overrides the pause of all jobs: this job runs, and the others stay paused. " +
		"To undo that, use \"Pause all\" again, or pause this job.",
	"stop":              "Stopped. The handler's context is cancelled, and the run is not taken over.",
	doneStopAndWithdraw: "Stopped. The handler's context is cancelled, and the waiting request for a manual run was withdrawn.",
	doneStopRunsOnly:    "The run was stopped. A waiting request for a manual run may remain, because the requests could not be read.",
	doneStopDirectly: "Stopped. The run was ended in the store without a confirmation from its holder. " +
		"If the handler is still running, it may continue until the holder's next heartbeat.",
}

// notApplied is the error of a read that failed before an action changed anything. It matches
// [store.ErrNotApplied], and also [store.ErrUnsupported] if the cause does.
type notApplied struct{ cause error }

func (e notApplied) Error() string { return e.cause.Error() }
func (e notApplied) Is(target error) bool {
	if target == store.ErrUnsupported {
		return errors.Is(e.cause, target)
	}
	return target == store.ErrNotApplied
}

// httpStatus returns the HTTP status code for a failed action.
func httpStatus(err error) int {
	switch {
	case errors.Is(err, store.ErrUnknown):
		return http.StatusServiceUnavailable
	case errors.Is(err, core.ErrRefused):
		return http.StatusConflict
	case errors.Is(err, core.ErrUnknownJob):
		return http.StatusNotFound
	case errors.Is(err, store.ErrUnsupported):
		return http.StatusNotImplemented
	case errors.Is(err, store.ErrInvalid):
		return http.StatusBadRequest
	}
	return http.StatusServiceUnavailable
}

// failureMessage describes a failed action, including whether it may have taken effect.
func failureMessage(err error) string {
	text := err.Error()
	partial, isPartial := errors.AsType[*operator.PartialError](err)
	switch {
	case errors.Is(err, errNotSkipped):
		return "The run was accepted, but " + text
	case isPartial && (partial.Namespace || partial.Done > 0):
		return "The action took effect only in part: " + text
	case errors.Is(err, store.ErrUnknown), httpStatus(err) == http.StatusServiceUnavailable && store.IsUnknown(err):
		return "The action may or may not have taken effect. Check the job, or safely try again. " + text
	case errors.Is(err, store.ErrUnsupported):
		return "Nothing was changed: this store does not support the action. " + text
	}
	return "Nothing was changed: " + text
}
