package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// serveAction performs the action that a form requests. It redirects on success and shows the
// confirmation page with the error otherwise.
func (h *handler) serveAction(w http.ResponseWriter, r *http.Request, visitor Visitor, query url.Values) {
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	if err := r.ParseForm(); err != nil {
		h.fail(w, r, visitor, http.StatusBadRequest, "The form cannot be parsed: "+err.Error())
		return
	}
	do, job := query.Get("do"), query.Get("job")
	if !h.authorize(w, r, visitor, do, job) {
		return
	}
	if do == "run" && r.PostForm.Has("skip") && !h.authorize(w, r, visitor, "pause", job) { // skipping a slot is implemented as a pause
		return
	}
	wait := storeTimeout
	if job == "" { // all jobs, possibly thousands, are updated one at a time
		wait = allJobsTimeout
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	by := core.By{Who: visitor.Name, Why: r.PostFormValue("why")}
	err := h.perform(ctx, do, job, by, r.PostForm)
	h.opts.Logger.Info("status page: "+do, "job", job, "visitor", visitor.Name, "why", by.Why, "error", err)
	h.jobs.invalidate()
	h.histories.invalidate(job)
	if err != nil {
		h.serveConfirmation(w, r, visitor, query, httpStatus(err), failureMessage(err))
		return
	}
	w.Header().Set("Location", link("job", job, "done", do)) // relative, because a proxy may have rewritten the path
	w.WriteHeader(http.StatusSeeOther)
}

func (h *handler) perform(ctx context.Context, do, job string, by core.By, form url.Values) error {
	switch do {
	case "run":
		slot, err := strconv.ParseInt(form.Get("slot"), 10, 64)
		if err != nil || slot <= 0 {
			return &store.InvalidError{Field: "slot", Value: form.Get("slot"), Rule: "the time at which the page was rendered, in Unix milliseconds, so that a double click starts only one run"}
		}
		if err := h.runNow(ctx, job, slot, by); err != nil {
			return err
		}
		if err := h.skip(ctx, job, form.Get("skip"), by); err != nil {
			return fmt.Errorf("%w: %v", errNotSkipped, err) // %v, not %w: the run has started, so the error must not imply that nothing changed
		}
		return nil
	case "pause":
		length, err := time.ParseDuration(cmp.Or(form.Get("for"), "0"))
		if text := form.Get("for"); err != nil || length < time.Second && text != "" && text != "0" {
			return fmt.Errorf("%w: the length is %q; it must be at least 1s, such as 2h, or 0 to pause indefinitely", store.ErrInvalid, strings.TrimSpace(text))
		}
		if job == "" {
			return h.scheduler.PauseAll(ctx, length, by)
		}
		return h.scheduler.Pause(ctx, job, length, by)
	case "resume":
		if job == "" {
			return h.scheduler.ResumeAll(ctx, by)
		}
		return h.scheduler.Resume(ctx, job, by)
	}
	return h.scheduler.Stop(ctx, job, by)
}

// errNotSkipped means that the manual run started but skipping the next slot failed.
var errNotSkipped = errors.New("the next slot was not skipped")

// skip pauses a job until its next slot has passed, because a manual run replaces that slot.
func (h *handler) skip(ctx context.Context, job, until string, by core.By) error {
	at, err := strconv.ParseInt(until, 10, 64)
	if err != nil {
		return nil // the form did not request a skip
	}
	known, err := store.Jobs(ctx, h.scheduler.Store(), store.JobsRequest{Jobs: []string{job}})
	if err != nil {
		return err
	}
	if len(known.Jobs) > 0 && known.Jobs[0].Pause.Stands(at) {
		return nil // a longer pause was set after the form was rendered
	}
	by.Why = "a manual run replaced the next slot"
	if length := time.Until(store.Time(at)); length > 0 {
		return h.scheduler.Pause(ctx, job, length, by)
	}
	return nil
}

// httpStatus returns the HTTP status code for a failed action.
func httpStatus(err error) int {
	switch {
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
	if errors.Is(err, errNotSkipped) {
		return "The run has started, but " + text
	}
	if _, why, found := strings.Cut(text, core.ErrRefused.Error()+": "); found {
		return "Nothing was changed: " + why
	}
	switch {
	case errors.Is(err, store.ErrUnsupported):
		return "Nothing was changed: this store, or this version of its plugin, does not support the action. " + text
	case httpStatus(err) == http.StatusServiceUnavailable && store.IsUnknown(err):
		return "The action may or may not have taken effect. Check the job, or safely try again. " + text
	}
	return "Nothing was changed: " + text
}

// runNow starts a run on this instance if it has the job. Otherwise it hands the run over, and an
// instance that has the job takes it within seconds.
func (h *handler) runNow(ctx context.Context, job string, slot int64, by core.By) error {
	if slices.ContainsFunc(h.scheduler.Jobs(), func(j core.JobStatus) bool { return j.Name == job }) {
		return h.scheduler.RunNow(ctx, job, slot, by)
	}
	s := h.scheduler.Store()
	ans, err := store.Jobs(ctx, s, store.JobsRequest{Jobs: []string{job}})
	if err != nil {
		return err
	}
	if len(ans.Jobs) == 0 {
		return fmt.Errorf("%w: %q", core.ErrUnknownJob, job)
	}
	req := ans.Jobs[0].ByHand(job, slot, 0, by.String())
	req.MaxLate = maxFormAge
	got, err := overview.HandOver(ctx, s, req)
	var older *overview.OlderSlot
	switch {
	case errors.As(err, &older) && !older.Planned:
		return fmt.Errorf("%w: %w; to end it, stop it", core.ErrRefused, err)
	case older != nil:
		return fmt.Errorf("%w: %w", core.ErrRefused, err)
	case err != nil:
		return err
	case got.Verdict == store.VerdictWon, got.Verdict == store.VerdictFinished, got.Verdict == store.VerdictRunning:
		return nil // granted to this request or to an earlier submission of the same form
	case got.Verdict == store.VerdictOverlap:
		return fmt.Errorf("%w: the job is already running on %s, with %s of its lease left", core.ErrRefused, got.Holder, formatSpan(got.Left))
	}
	return fmt.Errorf("%w: the store's verdict is %v; reload the page and try again", core.ErrRefused, got.Verdict)
}

// maxFormAge is how long a "Run now" form stays valid after it was rendered.
const maxFormAge = 5 * time.Minute

// authorize reports whether the action exists and the visitor may perform it. If not, it writes an
// error response.
func (h *handler) authorize(w http.ResponseWriter, r *http.Request, visitor Visitor, do, job string) bool {
	a, known := actions[do]
	switch {
	case !known, job == "" && !a.all:
		h.fail(w, r, visitor, http.StatusNotFound, "Unknown action.")
	case !visitor.can(a.right):
		h.fail(w, r, visitor, http.StatusForbidden, "You do not have permission for this action. The service sets permissions in status.Options.Visitor.")
	default:
		return true
	}
	return false
}
