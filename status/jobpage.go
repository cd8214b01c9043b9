package status

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

const (
	slotsPerPage    = 100
	maxSlotsPerPage = overview.MaxSlots
)

// loadJob loads a job for its own page. If the store fails, it returns the cached data along with
// the error.
func (h *handler) loadJob(r *http.Request, name string, d store.Description, depth int) (*row, jobSnapshot, error) {
	k, err := h.histories.snapshot(r.Context(), name, d, depth)
	now := time.Now().UnixMilli()
	if !k.readAt.IsZero() {
		now = k.now + time.Since(k.readAt).Milliseconds()
	}
	one := &row{Job: overview.Job{JobState: k.state, Running: k.running, Now: now}}
	one.JobState.Job = name
	for _, j := range h.scheduler.Jobs() {
		if j.Name == name {
			one.local = &j
		}
	}
	one = h.withHistory(*one, k.attempts, d.Kind == store.KindLease)
	one.Holes = one.holes(k.attempts, d.Kind == store.KindLease)
	one.unknownJob = err == nil && d.History && one.local == nil && !one.Granted && one.Pause.From == 0
	return one, k, err
}

func (h *handler) serveJob(w http.ResponseWriter, r *http.Request, visitor Visitor, query url.Values) {
	l, _ := h.currentRows(r)
	number, _ := strconv.Atoi(query.Get("slots"))
	number = max(slotsPerPage, min(number, maxSlotsPerPage))
	one, k, err := h.loadJob(r, query.Get("job"), l.desc, number)
	if err != nil {
		l.err = err
	}
	p := h.newPage(visitor, query, l)
	p.Job, p.Leases = one, l.desc.Kind == store.KindLease
	slots := overview.Slots(k.attempts, one.Holes)
	slots = slots[:min(len(slots), number)]
	if (len(slots) == number || len(k.attempts) == number) && number < maxSlotsPerPage {
		p.After = link("job", one.Name(), "slots", strconv.Itoa(min(number*4, maxSlotsPerPage)))
	}
	for _, s := range slots {
		p.Slots = append(p.Slots, viewOf(s, &one.Job))
	}
	p.Local = localEvents(one.local, p.Leases && one.lastSchedule != nil, one.Paused())
	p.Usual = medianDuration(k.attempts)
	p.Nothing = "No runs yet. Runs appear here once the job has been due."
	if !l.desc.History {
		p.Nothing = "This store keeps no history; see the logs of the instances."
	}
	code := http.StatusOK
	if one.unknownJob {
		p.Nothing = "Neither the store nor this instance has a job with this name. Check the spelling. Another service's job appears once it has been due."
		one.State = stateUnknown
		if query.Get("format") == "json" { // the HTML page returns 200 so that it keeps polling for the job
			code = http.StatusNotFound
		}
	}
	p.Acts = jobActions(one, p.Leases, visitor)
	p.Said = actions[query.Get("done")].done
	p.json = jsonOfJob(p, l, slots)
	h.render(w, r, code, p)
}

// localEvents describes this instance's involvement in a job, which the store does not record.
// skipsListed is true if the page already lists skipped slots with their reasons.
func localEvents(j *core.JobStatus, skipsListed, paused bool) (lines []event) {
	if j == nil {
		return nil
	}
	for _, r := range j.Runs {
		if r.Doing == core.StandingBy && r.Holder != "" && !paused {
			lines = append(lines, event{r.Slot, "This instance is on standby and takes over if " + r.Holder + " dies during the run scheduled for"})
		}
	}
	if s := j.Skipped; s != nil && !(skipsListed && (s.Reason == core.SkipOverlap || s.Reason == core.SkipPaused)) {
		line := "This instance skipped a slot: " + string(s.Reason)
		if s.Err != nil {
			line += fmt.Sprintf(" (%v)", s.Err)
		}
		lines = append(lines, event{s.Slot, line + ". It was due at"})
	}
	return lines
}
