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
	slotsOfPage = 100
	mostOfPage  = overview.MostSlots
)

// one reads a job for its own page. The error is the store's; what was known before comes
// with it.
func (h *handler) one(r *http.Request, name string, d store.Description, depth int) (*row, known, error) {
	k, err := h.pasts.story(r.Context(), name, d, depth)
	now := time.Now().UnixMilli()
	if !k.read.IsZero() {
		now = k.now + time.Since(k.read).Milliseconds()
	}
	one := &row{Job: overview.Job{JobState: k.state, Running: k.running, Now: now}}
	one.JobState.Job = name
	for _, j := range h.service.Jobs() {
		if j.Name == name {
			one.here = &j
		}
	}
	one = h.withHistory(*one, k.attempts, d.Kind == store.KindLease)
	one.Holes = one.holes(k.attempts, d.Kind == store.KindLease)
	one.stranger = err == nil && d.History && one.here == nil && !one.Granted && one.Pause.From == 0
	return one, k, err
}

func (h *handler) job(w http.ResponseWriter, r *http.Request, who Visitor, query url.Values) {
	l, _ := h.look(r)
	number, _ := strconv.Atoi(query.Get("slots"))
	number = max(slotsOfPage, min(number, mostOfPage))
	one, k, err := h.one(r, query.Get("job"), l.desc, number)
	if err != nil {
		l.err = err
	}
	p := h.base(who, query, l)
	p.Job, p.Leases = one, l.desc.Kind == store.KindLease
	slots := overview.Slots(k.attempts, one.Holes)
	slots = slots[:min(len(slots), number)]
	if (len(slots) == number || len(k.attempts) == number) && number < mostOfPage {
		p.After = link("job", one.Name(), "slots", strconv.Itoa(min(number*4, mostOfPage)))
	}
	for _, s := range slots {
		p.Slots = append(p.Slots, viewOf(s, &one.Job))
	}
	p.Local = localOf(one.here, p.Leases && one.past != nil, one.Paused())
	p.Usual = usual(k.attempts)
	p.Nothing = "No run of it is known. It appears here once the job was due."
	if !l.desc.History {
		p.Nothing = "This store keeps no history; the logs of the instances have it."
	}
	code := http.StatusOK
	if one.stranger {
		p.Nothing = "Neither the store nor this instance knows a job of this name. Is it right? A job of another service appears once it was due."
		one.State = isUnknown
		if query.Get("format") == "json" { // who reads the page sees it, and it goes on looking
			code = http.StatusNotFound
		}
	}
	p.Acts = actsOn(one, p.Leases, who)
	p.Said = actions[query.Get("done")].done
	p.json = jsonOfJob(p, l, slots)
	h.answer(w, r, code, p)
}

// localOf says what this instance has to do with a job, where the store does not tell it; told
// is whether the slots that were skipped are listed with their reason.
func localOf(j *core.JobStatus, told, paused bool) (lines []event) {
	if j == nil {
		return nil
	}
	for _, r := range j.Runs {
		if r.Doing == core.StandingBy && r.Holder != "" && !paused {
			lines = append(lines, event{r.Slot, "This instance stands by, and takes the run over if " + r.Holder + " dies. It is the run of"})
		}
	}
	if s := j.Skipped; s != nil && !(told && (s.Reason == core.SkipOverlap || s.Reason == core.SkipPaused)) {
		line := "This instance did not run a slot: " + string(s.Reason)
		if s.Err != nil {
			line += fmt.Sprintf(" (%v)", s.Err)
		}
		lines = append(lines, event{s.Slot, line + ". It was due at"})
	}
	return lines
}
