package overview

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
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
	Ended      *time.Time   `json:"ended"`   // null while it runs
	Error      string       `json:"error"`
	ByHand     bool         `json:"byHand"` // the run was triggered manually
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
}

// JSON returns the JSON form of j.
func (j *Job) JSON() JobJSON {
	out := JobJSON{Job: j.Job, Schedule: j.Schedule, Unfinished: []UnfinishedJSON{}, Next: []time.Time{}, Holes: []HoleJSON{}}
	if j.Last.Attempt != 0 {
		out.Last = new(JSONOfAttempt(j.Job, j.Last))
	}
	for _, r := range j.Running {
		out.Unfinished = append(out.Unfinished, JSONOfUnfinished(r))
	}
	for _, slot := range j.Next {
		out.Next = append(out.Next, store.Time(slot))
	}
	if j.Paused() {
		out.Pause = JSONOfPause(j.Pause)
	}
	for _, h := range j.Holes {
		out.Holes = append(out.Holes, HoleJSON{h.Why, store.Time(h.First), store.Time(h.Last), h.Slots})
	}
	return out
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
	return AttemptJSON{
		Job: job, Slot: store.Time(a.Slot), Attempt: a.Attempt, Token: a.Token, Instance: a.Instance, Reason: a.Reason,
		Status: a.Status, HandedOver: a.HandedOver, Started: timeOrNull(a.StartedAt), Ended: timeOrNull(a.EndedAt), Error: a.Error, ByHand: a.ByHand,
	}
}

// JSONOfUnfinished returns the JSON form of r.
func JSONOfUnfinished(r store.UnfinishedRun) UnfinishedJSON {
	return UnfinishedJSON{
		Job: r.Job, Slot: store.Time(r.Slot), Attempt: r.Attempt, Token: r.Token, Holder: r.Holder, Open: r.Open,
		LeaseLeft: r.Left.Seconds(), Counted: r.Counted,
	}
}

func timeOrNull(ms int64) *time.Time {
	if ms == 0 {
		return nil
	}
	return new(store.Time(ms))
}
