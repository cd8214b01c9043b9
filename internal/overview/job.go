// Package overview makes of what a store remembers of jobs what people ask: what runs, what
// is next, what became of each planned slot, and why. The command and the status page show
// the same.
package overview

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Job is what a store tells of a job, and what follows from it.
type Job struct {
	store.JobState
	Now     int64                 // of the store
	Running []store.UnfinishedRun // what has begun and not ended
	Next    []int64               // the next slots; after the pause, if one stands
	Holes   []Hole                // newest first
}

// nextSlots is how many of them are told.
const nextSlots = 3

// Plan computes what is next, if the schedule is known.
func (j *Job) Plan(s core.Schedule) {
	j.Next = nil
	after := j.Now
	if j.Paused() {
		after = j.Pause.Until - 1
	}
	if s == nil || after >= store.Forever-1 {
		return
	}
	for _, at := range After(s, store.Time(after), nextSlots) {
		j.Next = append(j.Next, at.UnixMilli())
	}
}

// Paused reports whether a pause of the job stands.
func (j *Job) Paused() bool { return j.Pause.Stands(j.Now) }

// Status says in a few words how the last run went.
func (j *Job) Status() string {
	switch {
	case !j.Granted:
		return "never ran"
	case j.Last.Attempt == 0:
		return "not known"
	case j.Last.Status == store.StatusRunning && j.End != 0 && j.End <= j.Now:
		return "broken off" // nobody renews its lease
	}
	return StatusOf(j.Last)
}

// StatusOf says in a few words how an attempt went.
func StatusOf(a store.Attempt) string {
	if a.HandedOver {
		return "handed over"
	}
	return a.Status.String()
}

// Depth is how many attempts to read of a job to explain a day, at least atLeast: who looks
// in the morning asks for the night.
func Depth(s core.Schedule, atLeast int) int {
	aDay := int(24 * time.Hour / max(s.MinGap(), time.Second))
	return max(atLeast, min(aDay, MostSlots))
}

// Clip shortens a text to so many characters.
func Clip(s string, most int) string {
	if r := []rune(s); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return s
}
