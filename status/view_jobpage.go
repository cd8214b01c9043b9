package status

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const (
	slotsPerPage    = 100
	maxSlotsPerPage = overview.MaxSlots
)

// loadJob reads one job and its newest attempts, at least depth of them if they exist. If the store
// fails, it returns the cached data. The returned refreshResult has the age and the error of that
// data, and the description from refresh. local is the job's status on this instance, or nil.
func (h *handler) loadJob(r *http.Request, name string, local *core.JobStatus, refresh refreshResult, depth int) (*row, []store.Attempt, refreshResult) {
	snap, err := h.histories.snapshot(r.Context(), name, refresh.desc, depth)
	refresh = refreshResult{desc: refresh.desc, err: err, at: snap.readAt, namespace: snap.namespace, damaged: snap.damaged}
	if !snap.readAt.IsZero() {
		refresh.skew = time.UnixMilli(snap.now).Sub(snap.readAt)
	}

	job := &row{Job: overview.Job{JobState: snap.state, Running: snap.running, Now: refresh.asOf(), Record: snap.record, Namespace: snap.namespace}}
	job.JobState.Job = name
	job.local = local
	lease := refresh.desc.Kind == store.KindLease
	job = job.withHistory(snap.attempts, lease)
	if err != nil { // the cached history may have been read for the list
		depth = 2 * barsPerStrip
	}
	job.Holes = job.holes(snap.attempts, depth, lease)

	isStored := job.Granted || job.Pause.From != 0 || job.Record.Definition != nil
	absentFromStore := err == nil && refresh.desc.History && !isStored
	job.unknownJob = absentFromStore && job.local == nil
	return job, snap.attempts, refresh
}

// loadSlots is like loadJob, but reads until it has more than limit slots or the whole history, so that
// the caller knows whether there are older slots. A slot can have many attempts.
func (h *handler) loadSlots(r *http.Request, name string, limit int) (*row, []store.Attempt, refreshResult) {
	local := h.localJob(name)
	described := h.describeStore(r)
	for depth := limit + 1; ; depth *= 2 {
		job, attempts, refresh := h.loadJob(r, name, local, described, min(depth, maxSlotsPerPage))
		mayHaveMore := len(attempts) >= depth && depth < maxSlotsPerPage
		if !mayHaveMore || len(overview.Slots(attempts, job.Holes)) > limit {
			return job, attempts, refresh
		}
	}
}

func (h *handler) serveJob(w http.ResponseWriter, r *http.Request, visitor Visitor, query url.Values) {
	slotLimit, _ := strconv.Atoi(query.Get("slots"))
	slotLimit = max(slotsPerPage, min(slotLimit, maxSlotsPerPage))
	job, attempts, refresh := h.loadSlots(r, query.Get("job"), slotLimit)
	job.LastSuccess = job.findLastSuccess(attempts)

	p := h.newPage(visitor, query, refresh)
	p.Job = job
	p.Leases = refresh.desc.Kind == store.KindLease

	slots := overview.Slots(attempts, job.Holes)
	hasOlder := len(slots) > slotLimit
	slots = slots[:min(len(slots), slotLimit)]
	if hasOlder && slotLimit < maxSlotsPerPage {
		p.After = link("job", job.Name(), "slots", strconv.Itoa(min(slotLimit*4, maxSlotsPerPage)))
	}

	repeats := job.SuccessfulReruns(attempts)
	for i, s := range slots {
		v := viewOf(s, &job.Job, repeats)
		isNewest := i == 0
		v.StartsExpanded = v.Running || (isNewest && v.Kind != overview.StateSucceeded)
		if v.SlotToRerun != 0 && job.Record.Definition != nil && visitor.can(Run) {
			if v.Slots > 1 {
				v.offerRange(job, query)
			} else {
				v.RerunURL = rerunLink(job.Name(), v.SlotToRerun)
			}
		}
		job.addClosureTo(&v, s, closeURL(job, visitor))
		p.Slots = append(p.Slots, v)
	}

	if request := job.LastRequest(); request != nil && job.IsRecent(request) {
		p.Request = request
	}
	p.Local = localEvents(job.local, p.Leases && job.storedSchedule != nil, job.Paused())
	p.MedianDuration = medianDuration(attempts)

	p.Nothing = "No runs yet. Runs appear here once the job has been due."
	if !refresh.desc.History {
		p.Nothing = "This store keeps no history; see the logs of the instances."
	}

	code := http.StatusOK
	if job.unknownJob {
		p.Nothing = "Neither the store nor this instance has a job with this name. Check the spelling. " +
			"Another service's job appears once that service has started."
		job.State = overview.StateUnknown
		if query.Get("format") == "json" { // the HTML page returns 200 so that it keeps polling for the job
			code = http.StatusNotFound
		}
	}
	if p.NoData {
		job.Condition = overview.Condition{State: overview.StateUnknown}
		p.Nothing = "The job's runs are not known, because the store has not responded."
	}

	p.ActionLinks = jobActions(job, p.Leases, visitor)
	p.DoneMessage = doneMessages[query.Get("done")]
	p.json = jsonOfJob(p, refresh, slots, repeats)
	h.render(w, r, code, p)
}

// runView is an unfinished run as the job page shows it.
type runView struct {
	store.UnfinishedRun
	Name               operator.RunName
	LeaseEnd           int64  // in Unix milliseconds
	Takeover           string // what happens to the run if it has no holder
	IsUnstartedTrigger bool   // see [overview.IsUnstartedTrigger]
}

// UnfinishedRuns returns the views of the job's unfinished runs.
func (r *row) UnfinishedRuns() (views []runView) {
	for _, run := range r.Running {
		views = append(views, runView{
			UnfinishedRun:      run,
			Name:               operator.NameRun(run.Slot, run.Holder),
			LeaseEnd:           cmp.Or(run.End, r.Now+run.Left.Milliseconds()),
			Takeover:           takeoverText(&r.Job, run.ByHand, run.Open),
			IsUnstartedTrigger: overview.IsUnstartedTrigger(run.Holder, run.ByHand, run.Attempt),
		})
	}
	return views
}

// localEvents describes this instance's involvement in a job, which the store does not record.
// skipsListed is true if the page already lists skipped slots with their reasons.
func localEvents(j *core.JobStatus, skipsListed, paused bool) (lines []event) {
	if j == nil {
		return nil
	}

	for _, r := range j.Runs {
		if r.Doing == core.StandingBy && r.Holder != "" && !paused {
			text := "This instance is on standby and takes over if " + r.Holder + " dies during the run scheduled for"
			lines = append(lines, event{At: r.Slot, Text: text})
		}
	}

	s := j.Skipped
	if s == nil {
		return lines
	}
	storeKnowsReason := s.Reason == core.SkipOverlap || s.Reason == core.SkipPaused
	if skipsListed && storeKnowsReason {
		return lines
	}

	line := "This instance skipped a slot: " + string(s.Reason)
	if s.Err != nil {
		line += fmt.Sprintf(" (%v)", s.Err)
	}
	return append(lines, event{At: s.Slot, Text: line + ". It was due at"})
}
