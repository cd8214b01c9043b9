package overview

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// JobJSON is the JSON form of a job. Times are RFC 3339, UTC.
type JobJSON struct {
	Job        string           `json:"job"`
	Schedule   string           `json:"schedule"` // expression and time zone; empty if not known
	Last       *AttemptJSON     `json:"last"`     // the last attempt of the newest slot; null if none is known
	Unfinished []UnfinishedJSON `json:"unfinished"`
	Next       []time.Time      `json:"next"`
	Pause      *PauseJSON       `json:"pause"` // null if the job is not paused
	Holes      []HoleJSON       `json:"holes"` // newest first

	Start         *time.Time         `json:"start,omitempty"`         // the earliest time of a slot
	End           *time.Time         `json:"end,omitempty"`           // the latest time of a slot
	Request       *RequestJSON       `json:"request,omitempty"`       // the most recent request for a manual run
	Cancellations []CancellationJSON `json:"cancellations,omitempty"` // of unfinished runs
	Waiting       *WaitingJSON       `json:"waiting,omitempty"`       // the slot that is due and may still run
	FailedSlot    *time.Time         `json:"failedSlot,omitempty"`    // the slot because of which the job is failing
}

// WaitingJSON is the JSON form of a [WaitingSlot].
type WaitingJSON struct {
	Slot     time.Time `json:"slot"`
	Obstacle string    `json:"obstacle"` // "pause", "run", or empty if the slot only needs an instance
	Overdue  bool      `json:"overdue"`
}

var obstacleNames = map[control.Obstacle]string{control.ObstaclePause: "pause", control.ObstacleRun: "run"}

// RequestJSON is the JSON form of a request for a manual run.
type RequestJSON struct {
	ID      time.Time  `json:"id"`
	By      string     `json:"by"`
	Why     string     `json:"why"`
	State   string     `json:"state"`  // see [RequestState]
	Detail  string     `json:"detail"` // see [DescribeRequest]
	Expires time.Time  `json:"expires"`
	Slot    *time.Time `json:"slot"`  // the slot of the run; null until an instance accepts the request
	Rerun   *time.Time `json:"rerun"` // the slot that the run repeats, or null
}

// CancellationJSON is the JSON form of a request to stop a run.
type CancellationJSON struct {
	Slot           time.Time `json:"slot"`
	By             string    `json:"by"`
	Why            string    `json:"why"`
	At             time.Time `json:"at"`
	AcknowledgedBy string    `json:"acknowledgedBy"` // empty until the holder has cancelled the handler
}

// PauseJSON is the JSON form of a pause.
type PauseJSON struct {
	From  time.Time  `json:"from"`
	Until *time.Time `json:"until"` // null for an indefinite pause
	By    string     `json:"by"`
	Why   string     `json:"why"`
}

// HoleJSON is the JSON form of a [Hole].
type HoleJSON struct {
	Why   string    `json:"why"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Slots int       `json:"slots"`

	ReplacedBy *time.Time `json:"replacedBy,omitempty"` // the slot of the manual run that replaced the slot
	RepeatedBy *time.Time `json:"repeatedBy,omitempty"` // the slot of the re-run that ran the slot successfully

	Closed *ClosureJSON `json:"closed,omitempty"` // who closed the slots and why
}

// AttemptJSON is the JSON form of an attempt.
type AttemptJSON struct {
	Job        string       `json:"job"`
	Slot       time.Time    `json:"slot"`
	Attempt    int          `json:"attempt"`
	Token      store.Token  `json:"token"`
	Instance   string       `json:"instance"`
	Reason     store.Reason `json:"reason"`
	Status     store.Status `json:"status"`
	HandedOver bool         `json:"handedOver"`
	Started    *time.Time   `json:"started"` // null where the store has no clock
	Ended      *time.Time   `json:"ended"`   // null while it runs; after a crash, when the attempt was closed
	Error      string       `json:"error"`
	ByHand     bool         `json:"byHand"` // the run was triggered manually

	Expired *time.Time `json:"expired,omitempty"` // when the lease expired, if that was before Ended
	Closing bool       `json:"closing,omitempty"` // no handler ran; see [control.IsClosingAttempt]

	TriggeredBy string     `json:"triggeredBy,omitempty"` // who triggered a manual run and why
	Rerun       *time.Time `json:"rerun,omitempty"`       // the slot that a manual run repeats
	RepeatedBy  *time.Time `json:"repeatedBy,omitempty"`  // the slot of the re-run that repeated this run successfully
	Retry       int        `json:"retry,omitempty"`       // the number of the retry of Slot
	RetryAt     *time.Time `json:"retryAt,omitempty"`     // when the retry that follows this attempt is due; see [PendingRetry.At]
	RetryUntil  *time.Time `json:"retryUntil,omitempty"`  // the deadline of that retry, even if a pause outlasts it

	Closed *ClosureJSON `json:"closed,omitempty"` // who closed the failed slot and why
}

// UnfinishedJSON is the JSON form of an unfinished run.
type UnfinishedJSON struct {
	Job       string      `json:"job"`
	Slot      time.Time   `json:"slot"`
	Attempt   int         `json:"attempt"`
	Token     store.Token `json:"token"`
	Holder    string      `json:"holder"`
	Open      bool        `json:"open"` // false: handed over, not yet taken
	LeaseLeft float64     `json:"leaseLeftSeconds"`
	Counted   int         `json:"countedAttempts"`
	ByHand    bool        `json:"byHand"`          // the run was triggered manually
	Retry     int         `json:"retry,omitempty"` // the number of the retry of Slot
}

// JSON returns the JSON form of j.
func (j *Job) JSON() JobJSON {
	out := JobJSON{Job: j.Job, Schedule: j.ScheduleText(), Unfinished: []UnfinishedJSON{}, Next: []time.Time{}, Holes: []HoleJSON{}}
	if start := j.Window().Start; start != 0 {
		out.Start = new(store.Time(start))
	}
	if end := j.Window().End; end != 0 {
		out.End = new(store.Time(end))
	}

	if j.Last.Attempt != 0 {
		out.Last = new(j.AttemptJSON(j.Last))
	}
	for _, r := range j.Running {
		out.Unfinished = append(out.Unfinished, JSONOfUnfinished(r))
		if c := j.Cancellation(r.Slot); c != nil {
			out.Cancellations = append(out.Cancellations, CancellationJSON{
				Slot:           store.Time(operator.NameRun(r.Slot, r.Holder).Slot),
				By:             c.Who,
				Why:            c.Why,
				At:             store.Time(c.At),
				AcknowledgedBy: c.AcknowledgedBy,
			})
		}
	}

	if r := j.LastRequest(); r != nil {
		out.Request = requestJSON(r, j.Now)
	}
	for _, slot := range j.Next {
		out.Next = append(out.Next, store.Time(slot))
	}
	if j.Paused() {
		out.Pause = JSONOfPause(j.ActivePause())
	}
	if w := j.Waiting; w != nil {
		out.Waiting = &WaitingJSON{Slot: store.Time(w.Slot), Obstacle: obstacleNames[w.Obstacle], Overdue: w.Overdue}
	}

	if j.Failure != nil {
		out.FailedSlot = new(store.Time(j.Failure.For))
	}
	for _, h := range j.Holes {
		out.Holes = append(out.Holes, HoleJSON{
			Why:        h.Why,
			First:      store.Time(h.First),
			Last:       store.Time(h.Last),
			Slots:      h.Slots,
			ReplacedBy: timeOrNull(h.ReplacedBy),
			RepeatedBy: timeOrNull(h.RepeatedBy),
			Closed:     JSONOfClosure(h.Closure),
		})
	}
	return out
}

func requestJSON(r *control.Request, now int64) *RequestJSON {
	return &RequestJSON{
		ID:      store.Time(r.ID),
		By:      r.Who,
		Why:     r.Why,
		State:   RequestState(r, now),
		Detail:  DescribeRequest(r, now),
		Expires: store.Time(r.Expires),
		Slot:    timeOrNull(r.Slot),
		Rerun:   timeOrNull(r.Rerun),
	}
}

// AttemptJSON returns the JSON form of an attempt of j, including the origin of a manual run.
func (j *Job) AttemptJSON(a store.Attempt) AttemptJSON {
	out := JSONOfAttempt(j.Job, a)
	requester, rerun := j.Origin(a)
	out.TriggeredBy = requester
	out.Rerun = timeOrNull(rerun)
	out.Closed = JSONOfClosure(j.ClosureOf(a))

	// A retry is stored one millisecond after the run whose failure it follows.
	if r := j.Retry; r != nil && a.Slot == r.StoredSlot()-1 && a.Status == store.StatusFailed {
		out.RetryAt = timeOrNull(r.At())
		out.RetryUntil = timeOrNull(r.Deadline)
	}
	return out
}

// HistoryJSON returns the JSON form of attempts of j. repeats is the result of [Job.SuccessfulReruns].
func (j *Job) HistoryJSON(attempts []store.Attempt, repeats map[int64]int64) []AttemptJSON {
	all := make([]AttemptJSON, len(attempts))
	for i, a := range attempts {
		all[i] = j.AttemptJSON(a)
		all[i].RepeatedBy = timeOrNull(repeats[NameOf(a).Slot])
	}
	return all
}

// JSONOfPause returns the JSON form of p.
func JSONOfPause(p store.Pause) *PauseJSON {
	out := &PauseJSON{From: store.Time(p.From), By: p.By, Why: p.Why}
	if p.Until != store.Forever {
		out.Until = timeOrNull(p.Until)
	}
	return out
}

// JSONOfAttempt returns the JSON form of an attempt of job.
func JSONOfAttempt(job string, a store.Attempt) AttemptJSON {
	run := NameOf(a)
	return AttemptJSON{
		Job:        job,
		Slot:       store.Time(run.Slot),
		Retry:      run.Retry,
		Attempt:    a.Attempt,
		Token:      a.Token,
		Instance:   withoutRerunSuffix(run.Holder),
		Reason:     a.Reason,
		Status:     a.Status,
		HandedOver: a.HandedOver,
		Started:    timeOrNull(a.StartedAt),
		Ended:      timeOrNull(a.EndedAt),
		Expired:    timeOrNull(a.ExpiredAt),
		Closing:    control.IsClosingAttempt(a),
		Error:      a.Error,
		ByHand:     a.ByHand,
	}
}

// JSONOfUnfinished returns the JSON form of r.
func JSONOfUnfinished(r store.UnfinishedRun) UnfinishedJSON {
	run := operator.NameRun(r.Slot, r.Holder)
	return UnfinishedJSON{
		Job:       r.Job,
		Slot:      store.Time(run.Slot),
		Retry:     run.Retry,
		Attempt:   r.Attempt,
		Token:     r.Token,
		Holder:    withoutRerunSuffix(run.Holder),
		Open:      r.Open,
		LeaseLeft: r.Left.Seconds(),
		Counted:   r.Counted,
		ByHand:    r.ByHand,
	}
}

func timeOrNull(ms int64) *time.Time {
	if ms == 0 {
		return nil
	}
	return new(store.Time(ms))
}

// withoutRerunSuffix returns a holder's name as scripts expect it, ending with the requester's reason.
func withoutRerunSuffix(holder string) string {
	name, _ := control.CutRerunSuffix(holder)
	return name
}
