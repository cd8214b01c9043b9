package status

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// This file lists what an operator can override, for TestNoFormOverridesWhatItHasNotShown. The list is derived
// from the store alone, so that it does not share the omissions of the forms.

// storedJob is what the store holds about the job j.
type storedJob struct {
	overview.Job
	attempts []store.Attempt
}

// storedFact is something in the store that an operator can override.
type storedFact struct {
	kind    string
	id      any    // comparable; for a failure, a retry and an unfinished run, the scheduled slot
	mention string // a regular expression for the text of a form that shows the fact
	// isOverridden compares the job after a submission with the job that had the fact.
	isOverridden func(after *storedJob) bool

	announcement string // a text with which a form covers every fact of this kind, also a later one; may be empty
	knownTo      string // the operator to whom a form need not show the fact, if it is older than the form
	bindsItsTab  bool   // the fact also applies when the form that has caused it is submitted again
}

func (j *storedJob) facts() []storedFact {
	return slices.Concat(j.factsOfOwnPause(), j.factsOfPauseOfAll(), j.factsOfRuns(), j.factsOfManualRuns(), j.factsOfResults())
}

func timeOfDay(at int64) string { return store.Time(at).Format("15:04:05") }

// newRequest returns the request for a manual run that a submission has added, or nil.
func (j *storedJob) newRequest(after *storedJob) *control.Request {
	if j.OpenRequest() != nil {
		return nil
	}
	return after.OpenRequest()
}

func (j *storedJob) startsRun(after *storedJob) bool { return j.newRequest(after) != nil }

// hasFailedRepeatOfOther reports whether the job's last run is a failed repeat of slot that who has not requested.
func (j *storedJob) hasFailedRepeatOfOther(slot int64, who string) bool {
	requester, rerun := j.Origin(j.Last)
	isRepeat := j.Last.ByHand && rerun == slot
	return isRepeat && j.Last.Status == store.StatusFailed && !strings.HasPrefix(requester, who)
}

// endsRun reports whether a submission has ended the unfinished run of a stored slot.
func endsRun(after *storedJob, slot int64) bool {
	return !slices.ContainsFunc(after.Running, func(r store.UnfinishedRun) bool { return r.Slot == slot })
}

func (j *storedJob) factsOfOwnPause() []storedFact {
	p := j.Pause
	belongsToAll := p.IsForAll() && j.Namespace.Pause.For("j").Stands(j.Now)
	if !p.Stands(j.Now) || belongsToAll {
		return nil
	}

	isOverridden := func(after *storedJob) bool {
		isSkip := operator.IsSkipBy(p, p.By)
		request := j.newRequest(after)
		switch {
		case isSkip && j.OpenRequest() != nil && after.OpenRequest() == nil: // a skip ends with its request
			return false
		case p.IsForAll() && after.Pause.IsForAll() && after.Pause != p && after.Paused(): // see readFactsOfAllJobs
			return false
		case request != nil: // a skip does not hold back the runs of its author
			return !isSkip || request.Who != p.By
		}
		return after.Pause.Until < p.Until || after.Pause.By != p.By || after.Pause.Why != p.Why
	}

	kind := "a pause by name"
	if p.IsForAll() {
		kind = "a mark without a pause of the namespace"
	}
	return []storedFact{{kind: kind, id: p, mention: regexp.QuoteMeta(p.By + ": " + p.Why), isOverridden: isOverridden}}
}

func (j *storedJob) factsOfPauseOfAll() (facts []storedFact) {
	all := j.Namespace.Pause
	if !all.ForNonExempt().Stands(j.Now) {
		return nil
	}

	exemptedAt, isExempt := all.Exempt["j"]
	for _, part := range all.ActiveParts(j.Now) {
		isOverridden := func(after *storedJob) bool {
			endsForJob := after.Namespace.Pause.For("j").Until < part.Until || j.startsRun(after)
			return after.Namespace.Pause.Until < part.Until || (endsForJob && !isExempt)
		}
		id := fmt.Sprint(part.By, part.Why, part.Until)
		facts = append(facts, storedFact{kind: "a pause of all jobs", id: id, mention: part.Why, isOverridden: isOverridden})
	}

	if isExempt {
		isOverridden := func(after *storedJob) bool {
			_, isStillExempt := after.Namespace.Pause.Exempt["j"]
			isPausedByName := !j.Paused() && after.Paused() && !operator.IsSkipBy(after.Pause, after.Pause.By)
			return !isStillExempt || isPausedByName
		}
		facts = append(facts, storedFact{kind: "an exemption", id: exemptedAt, mention: "exempt", isOverridden: isOverridden})
	}
	return facts
}

func (j *storedJob) factsOfRuns() (facts []storedFact) {
	for _, r := range j.Running {
		slot := operator.NameRun(r.Slot, r.Holder).Slot
		f := storedFact{kind: "an unfinished run", id: slot, mention: timeOfDay(slot)}
		f.isOverridden = func(after *storedJob) bool { return endsRun(after, r.Slot) }
		if !r.ByHand {
			f.announcement = "Scheduled runs that start before you confirm"
		}
		facts = append(facts, f)
	}

	// Without this fact, the announcement would let an old form of a frequent job stop any number of runs.
	stopped, _ := operator.LastStopped(j.attempts, j.Namespace, "j")
	if stopped != nil && j.ScheduleText() == frequentSchedule.String() {
		isOverridden := func(after *storedJob) bool {
			last, _ := operator.LastStopped(after.attempts, after.Namespace, "j")
			return last.Slot != stopped.Slot && stopperOf(last, after.Namespace, "j") != ""
		}
		facts = append(facts, storedFact{
			kind: "an earlier stop", id: stopped.Slot, mention: "has been stopped", isOverridden: isOverridden, bindsItsTab: true,
		})
	}
	return facts
}

func (j *storedJob) factsOfManualRuns() (facts []storedFact) {
	if r := j.OpenRequest(); r != nil {
		isOverridden := func(after *storedJob) bool { return after.OpenRequest() == nil }
		facts = append(facts, storedFact{kind: "a request", id: r.ID, mention: r.Who + " (made|requested) it", isOverridden: isOverridden})
	}

	jobRuns := operator.JobRuns{State: j.JobState, Unfinished: j.Running, Attempts: j.attempts}
	runs := jobRuns.Manual(j.Namespace)
	for i, r := range runs {
		f := storedFact{kind: "a manual run", id: r.Slot, knownTo: r.Who, bindsItsTab: true}
		if r.Slot == j.Newest { // see the limit in readFacts
			f.mention = r.Who + ` already|already repeated \(` + r.Who
		}

		// A request may duplicate the newest repeat of its slot, or the newest manual run if it names no slot.
		f.isOverridden = func(after *storedJob) bool {
			request := j.newRequest(after)
			doesSameWork := func(run operator.ManualRun) bool { return request.Rerun == 0 || request.Rerun == run.Rerun }
			return request != nil && slices.IndexFunc(runs, doesSameWork) == i
		}
		facts = append(facts, f)
	}
	return facts
}

func (j *storedJob) factsOfResults() (facts []storedFact) {
	if r := j.Retry; r != nil {
		isOverridden := func(after *storedJob) bool {
			isDropped := r.At() != 0 && after.Retry.At() == 0
			return isDropped || j.startsRun(after)
		}
		facts = append(facts, storedFact{
			kind: "a waiting retry", id: r.Slot, mention: `(?i)retry \d`, isOverridden: isOverridden, announcement: "A retry is dropped",
		})
	}
	if f := j.Failure; f != nil {
		isOverridden := func(after *storedJob) bool { return after.ClosureOf(f.Attempt) != nil }
		id := overview.NameOf(f.Attempt).Slot
		facts = append(facts, storedFact{kind: "a failure", id: id, mention: timeOfDay(f.For), isOverridden: isOverridden})
	}

	for i := range j.Record.Closures {
		c := &j.Record.Closures[i]
		isOverridden := func(after *storedJob) bool {
			request := j.newRequest(after)
			return request != nil && (c == j.CurrentClosure() || c == j.Record.Closures.Find(request.Rerun, 0))
		}
		facts = append(facts, storedFact{kind: "a closure", id: c.At, mention: "were closed", isOverridden: isOverridden})
	}
	return facts
}
