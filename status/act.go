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

// act does what a form asks for, and shows what came of it.
func (h *handler) act(w http.ResponseWriter, r *http.Request, who Visitor, query url.Values) {
	r.Body = http.MaxBytesReader(w, r.Body, 64<<10)
	if err := r.ParseForm(); err != nil {
		h.fail(w, r, who, http.StatusBadRequest, "The form can't be read: "+err.Error())
		return
	}
	do, job := query.Get("do"), query.Get("job")
	if !h.may(w, r, who, do, job) {
		return
	}
	if do == "run" && r.PostForm.Has("skip") && !h.may(w, r, who, "pause", job) { // that is how a slot is skipped
		return
	}
	wait := patience
	if job == "" { // thousands are written one by one
		wait = patienceForAll
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	by := core.By{Who: who.Name, Why: r.PostFormValue("why")}
	err := h.do(ctx, do, job, by, r.PostForm)
	h.opts.Logger.Info("status page: "+do, "job", job, "visitor", who.Name, "why", by.Why, "error", err)
	h.watcher.again()
	h.pasts.forget(job)
	if err != nil {
		h.ask(w, r, who, query, statusOf(err), refusal(err))
		return
	}
	w.Header().Set("Location", link("job", job, "done", do)) // relative: a proxy may have cut the path
	w.WriteHeader(http.StatusSeeOther)
}

func (h *handler) do(ctx context.Context, do, job string, by core.By, form url.Values) error {
	switch do {
	case "run":
		slot, err := strconv.ParseInt(form.Get("slot"), 10, 64)
		if err != nil || slot <= 0 {
			return &store.InvalidError{Field: "slot", Value: form.Get("slot"), Rule: "the time at which the page was made, in Unix milliseconds, so that clicking twice runs once"}
		}
		if err := h.runNow(ctx, job, slot, by); err != nil {
			return err
		}
		if err := h.skip(ctx, job, form.Get("skip"), by); err != nil {
			return fmt.Errorf("%w: %v", errNotSkipped, err) // its own kind would say that nothing was changed
		}
		return nil
	case "pause":
		length, err := time.ParseDuration(cmp.Or(form.Get("for"), "0"))
		if text := form.Get("for"); err != nil || length < time.Second && text != "" && text != "0" {
			return fmt.Errorf("%w: the length is %q; it must be at least 1s, such as 2h, or 0 until somebody resumes", store.ErrInvalid, strings.TrimSpace(text))
		}
		if job == "" {
			return h.service.PauseAll(ctx, length, by)
		}
		return h.service.Pause(ctx, job, length, by)
	case "resume":
		if job == "" {
			return h.service.ResumeAll(ctx, by)
		}
		return h.service.Resume(ctx, job, by)
	}
	return h.service.Stop(ctx, job, by)
}

// errNotSkipped is half of what was asked for.
var errNotSkipped = errors.New("the next slot is not skipped")

// skip pauses a job until its next slot is over, which the run by hand replaces.
func (h *handler) skip(ctx context.Context, job, until string, by core.By) error {
	at, err := strconv.ParseInt(until, 10, 64)
	if err != nil {
		return nil // not asked for
	}
	known, err := store.Jobs(ctx, h.service.Store(), store.JobsRequest{Jobs: []string{job}})
	if err != nil {
		return err
	}
	if len(known.Jobs) > 0 && known.Jobs[0].Pause.Stands(at) {
		return nil // somebody has paused it for longer since the question was asked
	}
	by.Why = "it ran by hand, in place of the next slot"
	if length := time.Until(store.Time(at)); length > 0 {
		return h.service.Pause(ctx, job, length, by)
	}
	return nil
}

// statusOf is the status of an answer that is no.
func statusOf(err error) int {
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

// refusal says what became of a click that was not done, or may have been.
func refusal(err error) string {
	text := err.Error()
	if errors.Is(err, errNotSkipped) {
		return "The run has begun, but " + text
	}
	if _, why, found := strings.Cut(text, core.ErrRefused.Error()+": "); found {
		return "Nothing was changed: " + why
	}
	switch {
	case errors.Is(err, store.ErrUnsupported):
		return "Nothing was changed: this store, or this version of its plugin, can't do that. " + text
	case statusOf(err) == http.StatusServiceUnavailable && store.IsUnknown(err):
		return "It is not known if that was done. Look, or click again: it is not done twice. " + text
	}
	return "Nothing was changed: " + text
}

// runNow begins a run here if this instance has the job; else it hands one over to an
// instance that has it, which takes it within seconds.
func (h *handler) runNow(ctx context.Context, job string, slot int64, by core.By) error {
	if slices.ContainsFunc(h.service.Jobs(), func(j core.JobStatus) bool { return j.Name == job }) {
		return h.service.RunNow(ctx, job, slot, by)
	}
	s := h.service.Store()
	ans, err := store.Jobs(ctx, s, store.JobsRequest{Jobs: []string{job}})
	if err != nil {
		return err
	}
	if len(ans.Jobs) == 0 {
		return fmt.Errorf("%w: %q", core.ErrUnknownJob, job)
	}
	req := ans.Jobs[0].ByHand(job, slot, 0, by.String())
	req.MaxLate = clickHolds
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
		return nil // or the click before was
	case got.Verdict == store.VerdictOverlap:
		return fmt.Errorf("%w: %s holds a run of it for %s", core.ErrRefused, got.Holder, span(got.Left))
	}
	return fmt.Errorf("%w: the store says that it is %v; open the page anew, and ask again", core.ErrRefused, got.Verdict)
}

// clickHolds is how old a page may be from which somebody runs a job.
const clickHolds = 5 * time.Minute

// may refuses what a visitor may not do.
func (h *handler) may(w http.ResponseWriter, r *http.Request, who Visitor, do, job string) bool {
	a, known := actions[do]
	switch {
	case !known, job == "" && !a.all:
		h.fail(w, r, who, http.StatusNotFound, "There is nothing like that to do.")
	case !who.can(a.right):
		h.fail(w, r, who, http.StatusForbidden, "You may look, but not do that. The service decides who may: status.Options.Visitor.")
	default:
		return true
	}
	return false
}
