package scenarios

import (
	"slices"
	"time"
)

// fateNotStarted is the fate of a slot that the store had granted, but whose handler never started.
const fateNotStarted = "claimed but not started"

// fatesFromEvents returns what happened to the slots that were claimed, for a backend that keeps no
// history.
//
// A fault can keep the winner from starting a run, or even from receiving its grant. The only trace
// of such a grant is that the other instances are refused. A refusal that no fault explains gives
// the slot no fate, so a store that refuses a free slot is still reported.
func (r *Record) fatesFromEvents() map[runKey]string {
	fates := map[runKey]string{}
	maybeGranted := map[runKey]bool{}
	for _, l := range r.Lines {
		k := runKey{job: l.Job, slot: l.Slot}
		switch {
		case l.What == "started":
			fates[k] = "ran"
		case l.What == "claim" && l.Error != "":
			maybeGranted[k] = true
		}
	}

	for _, l := range r.Lines {
		k := runKey{job: l.Job, slot: l.Slot}
		if l.What != "claim" || fates[k] != "" {
			continue
		}

		isTaken := l.Answer == "finished" || l.Answer == "running"
		isExplained := maybeGranted[k] || r.killedAround(time.UnixMilli(l.Slot), l.At)
		if l.Answer == "won" || (isTaken && isExplained) {
			fates[k] = fateNotStarted
		}
	}
	return fates
}

// killedAround reports whether an instance was killed that may have sent a claim between due and
// refused, and not yet reported the response.
func (r *Record) killedAround(due, refused time.Time) bool {
	const responseTime = time.Second
	return slices.ContainsFunc(r.Acts, func(a Act) bool {
		return a.What == "kill -9" && !a.At.Before(due) && a.At.Before(refused.Add(responseTime))
	})
}
