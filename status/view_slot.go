package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// slotView is an entry on the job page: the outcome of one slot, or of consecutive slots that did
// not run.
type slotView struct {
	First, Last int64 // equal for a single slot
	Slots       int
	Verdict     string // the outcome in a word or two, as it appears in JSON
	Kind        string // the job state that determines the colour
	Text        string // the run's error, or why the slot did not run
	Behind      int64  // for an overlap, the slot whose run blocked this one
	Took        time.Duration
	Who         string
	Timeline    []event
	Lanes       []lane // nil unless the run has several attempts
	Running     bool
	Retry       int    // the number of the slot's last retry, or 0
	RerunOf     int64  // the slot that this manual run repeats, or 0
	RepeatedBy  int64  // the slot of the re-run that repeated this slot successfully, or 0
	SlotToRerun int64  // the slot that the handler sees if this failed or missed slot is run again, or 0
	RerunURL    string // link to the form that runs the slot again, if the visitor may

	// A range of slots that the visitor may run has these instead of RerunURL.
	Listed  []slotLink // the slots that are listed one by one, newest first
	ListURL string     // link to the page that lists the slots, or those before Listed

	StartsExpanded bool // the timeline is visible without a click

	Closure  *control.Closure // nil unless an operator has closed the slots
	CloseURL string           // link to the form that closes the slots, if the job needs attention because of them
}

// lane is one attempt's bar in a run's chart, on a scale from 0 to 1000.
type lane struct {
	Kind        string
	From, Width int
}

// viewOf builds the entry for a slot of job j. repeats is the result of [overview.Job.SuccessfulReruns].
func viewOf(s overview.Slot, j *overview.Job, repeats map[int64]int64) slotView {
	v := viewOfHole(s.Hole)
	if len(s.Attempts) > 0 {
		v = viewOfRun(s, j)
	}

	if by := repeats[cmp.Or(v.RerunOf, s.At)]; by > s.At {
		v.RepeatedBy = by
		v.SlotToRerun = 0
	}
	return v
}

func viewOfRun(s overview.Slot, j *overview.Job) slotView {
	first := s.Attempts[0]
	last := s.Attempts[len(s.Attempts)-1]
	v := slotView{First: s.At, Last: s.At, Slots: 1, Text: last.Error, Retry: overview.NameOf(last).Retry}

	executed := slices.DeleteFunc(slices.Clone(s.Attempts), hasNoHandler)
	if n := len(executed); n > 0 {
		v.Who = instanceOf(executed[n-1].Instance)
		v.Took, _ = overview.Duration(executed[n-1])
	}

	switch {
	case last.Status == store.StatusSuccess:
		v.Verdict = "ran"
		v.Kind = overview.StateSucceeded
	case last.Status == store.StatusFailed:
		v.Verdict = "failed"
		v.Kind = overview.StateFailed
	case last.Status == store.StatusRunning:
		v.Verdict = "running"
		v.Kind = overview.StateRunning
		v.Running = true
	case last.HandedOver:
		v.Verdict = "handed over"
		v.Kind = overview.StateWaiting
	default:
		v.Verdict = "interrupted"
		v.Kind = overview.StateInterrupted
	}

	// The history still shows a crashed attempt as running. Only its lease tells the two apart.
	end := leaseEnd(s, j)
	switch {
	case !v.Running || end > j.Now: // ended, or its lease is live
	case end == 0: // no lease is known, as on a claim-only store
		v.Verdict = "began"
		v.Kind = overview.StateStarted
		v.Running = false
	default: // the lease has expired
		v.Verdict = "broken off"
		v.Kind = overview.StateWaiting
		v.Running = false
	}

	switch {
	case v.Retry > 0: // the verdict is that of the retry, however the slot started
	case first.ByHand:
		v.Verdict += ", by hand"
	case first.Reason == store.ReasonCatchUp:
		v.Verdict += ", caught up"
	}

	_, v.RerunOf = j.Origin(first)
	if v.Kind == overview.StateFailed || v.Kind == overview.StateInterrupted {
		v.SlotToRerun = cmp.Or(v.RerunOf, s.At)
	}

	v.Timeline = timelineOf(s, end, j)
	if v.Retry == 0 { // the delays between retries would dwarf the bars
		v.Lanes = lanesOf(slices.DeleteFunc(slices.Clone(s.Attempts), control.IsClosingAttempt), end, j.Now)
	}
	return v
}

// hasNoHandler reports whether a tool claimed the attempt, to hand a run over or to end it.
func hasNoHandler(a store.Attempt) bool {
	return isUnstartedTrigger(a) || control.IsClosingAttempt(a)
}

func isUnstartedTrigger(a store.Attempt) bool {
	return a.HandedOver && overview.IsUnstartedTrigger(a.Instance, a.ByHand, a.Attempt)
}

// viewOfHole builds the entry for consecutive slots that did not run.
func viewOfHole(h overview.Hole) slotView {
	v := slotView{First: h.First, Last: h.Last, Slots: h.Slots}
	if h.ReplacedBy != 0 {
		v.Verdict = "skipped"
		v.Kind = overview.StateWaiting
		v.Text = "A manual run started while the slot could still run, and replaced it."
		return v
	}

	if h.Cancelled {
		v.Verdict = "not known"
		v.Kind = overview.StateUnknown
		v.Text = "The slot did not run. The job was probably cancelled, because it was forgotten before that time or nobody has run it for a week."
		v.SlotToRerun = h.Last
		return v
	}

	switch h.Why {
	case overview.Paused:
		v.Verdict = "skipped"
		v.Kind = overview.StatePaused
		v.Text = cmp.Or(h.Pause.String(), "The job was paused.")
	case overview.Overlap:
		v.Verdict = "skipped"
		v.Kind = overview.StateWaiting
		v.Behind = overview.NameOf(h.Behind).Slot
		v.Who = instanceOf(h.Behind.Instance)
	case overview.HoleMissed:
		v.Verdict = "missed"
		v.Kind = overview.StateMissed
		v.Text = "No instance claimed it in time. Either none was running, or their logs give the reason."
		v.SlotToRerun = h.Last
	default:
		v.Verdict = "not known"
		v.Kind = overview.StateUnknown
		v.Text = "The job may have had a different schedule then, or a run crashed at an unknown time."
		v.SlotToRerun = h.Last
	}
	return v
}

// leaseEnd returns when the lease of a run's last attempt expires or expired, or 0 if that is
// unknown.
func leaseEnd(s overview.Slot, j *overview.Job) int64 {
	stored := s.Attempts[len(s.Attempts)-1].Slot
	for _, r := range j.Running {
		if r.Slot == stored && r.Open {
			return cmp.Or(r.End, j.Now+r.Left.Milliseconds())
		}
	}

	if stored == j.Newest {
		return j.End
	}
	return 0
}

// takeoverText describes what happens to a run without a holder, which has crashed or was handed over.
func takeoverText(j *overview.Job, byHand, crashed bool) string {
	switch {
	case j.Paused() && !byHand && crashed:
		return "the run is not restarted during the pause"
	case j.Paused() && !byHand:
		return "the run is not taken over until the pause ends"
	case crashed:
		return "the next instance with the job restarts the run, or ends it if no attempt is left or a newer slot can run"
	}
	return "the next instance that polls the store takes the run over"
}

// medianDuration returns the median duration of the successful attempts, or 0 if there are fewer
// than three.
func medianDuration(attempts []store.Attempt) time.Duration {
	var took []time.Duration
	for _, a := range attempts {
		if d, ok := overview.Duration(a); ok && a.Status == store.StatusSuccess {
			took = append(took, d)
		}
	}
	if len(took) < 3 {
		return 0
	}

	slices.Sort(took)
	return took[len(took)/2]
}

// lanesOf returns one bar per attempt, scaled from the first grant to the end of the run. It
// returns nil for a single attempt, whose bar would always be full and look like a progress bar.
func lanesOf(attempts []store.Attempt, leaseEnd, now int64) []lane {
	if len(attempts) <= 1 {
		return nil
	}

	from := attempts[0].StartedAt
	to := from + 1
	for _, a := range attempts {
		if a.StartedAt == 0 {
			return nil // the store keeps no times
		}
		to = max(to, a.StartedAt, a.EndedAt)
	}
	if leaseEnd != 0 && attempts[len(attempts)-1].Status == store.StatusRunning {
		to = max(to, min(now, leaseEnd))
	}

	x := func(at int64) int { return int((at - from) * 1000 / max(1, to-from)) }
	var lanes []lane
	for _, a := range attempts {
		l := lane{Kind: stateOf(a), From: x(a.StartedAt)}
		end := cmp.Or(a.ExpiredAt, a.EndedAt)
		if a.Status == store.StatusRunning {
			end = max(a.StartedAt, now)
			end = min(end, cmp.Or(leaseEnd, end))
		} else if a.ExpiredAt == 0 && overview.ClosedAfterCrash(a) { // only the start is known
			end = a.StartedAt
		}
		l.Width = max(4, x(end)-l.From)
		lanes = append(lanes, l)
	}
	return lanes
}

func ms(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// formatSpan formats a duration, rounding longer durations more coarsely.
func formatSpan(d time.Duration) string {
	switch {
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return store.FormatDuration(d.Round(time.Second))
}
