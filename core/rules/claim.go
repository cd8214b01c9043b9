package rules

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Claim decides whether q.Instance may execute the run. ended is the run's last attempt if the run
// has ended and is still in the history, and nil otherwise. ended is ignored if the run is
// unfinished.
//
// Claim returns a [store.InvalidError], and changes nothing, if the claim ID is in use for another
// slot or instance. The store itself must check whether the ID is in use for another job; see
// [UsedID].
func (j *Job) Claim(now int64, q *store.ClaimRequest, ended *Attempt) (store.ClaimAnswer, error) {
	if err := j.checkID(q); err != nil {
		return store.ClaimAnswer{}, err
	}
	j.CutLeases(now)

	// 1. (R-CLAIM-2) The claim is a duplicate and its attempt is still open: the response was lost,
	// or a copy was delayed. Report the time that really remains, even 0, because reporting a full
	// lease would promise protection that the store does not give.
	if a := j.Run(q.Slot); a != nil && a.Open() && a.Claim == q.ID {
		answer := a.wonAnswer(now)
		answer.Fingerprint = j.Fingerprint
		answer.Now = now
		return answer, nil
	}

	fingerprint := j.Fingerprint
	answer := j.evaluateClaim(now, q, ended)
	answer.Fingerprint = fingerprint
	answer.Now = now

	settingsDiffer := j.HistorySize != q.HistorySize || j.Fingerprint != q.Fingerprint
	if j.Granted && settingsDiffer {
		j.HistorySize = q.HistorySize
		j.Fingerprint = q.Fingerprint
		j.Settings = true
	}
	j.trimHistory(now)
	return answer, nil
}

// evaluateClaim applies rules 2 to 8 in order. The first rule that matches gives the verdict.
func (j *Job) evaluateClaim(now int64, q *store.ClaimRequest, ended *Attempt) store.ClaimAnswer {
	run := j.Run(q.Slot)
	newest := j.newestFor(now, q.Slot)

	// 2. (R-CLAIM-4) The run has ended. The newest granted slot is never forgotten, so if that slot
	// has neither an unfinished run nor a record, its run ended and was trimmed.
	if run == nil && ended != nil {
		return store.ClaimAnswer{Verdict: store.VerdictFinished, Status: ended.Status}
	}
	if run == nil && j.Granted && q.Slot == newest {
		return store.ClaimAnswer{Verdict: store.VerdictFinished}
	}

	// 3. (R-CLAIM-5) The run has a live lease. This comes before rule 4 because a newer slot does
	// not end a run whose lease is live.
	if run != nil && run.Live(now) {
		return run.runningAnswer(now)
	}

	// 4. (R-CLAIM-6) A newer slot was granted, so this run is stale. If it is unfinished, close it,
	// because it would otherwise be listed as unfinished forever.
	if j.Granted && q.Slot < newest {
		if run != nil {
			j.endRun(run, now)
		}
		return store.ClaimAnswer{Verdict: store.VerdictSuperseded, Slot: newest}
	}

	// 5. (R-LATE-1 to 3) The claim is too late or too early. This applies only to a first attempt,
	// because a started run must be able to continue however long ago it was due.
	if run == nil {
		if answer, refused := Lateness(now, q); refused {
			return answer
		}
	}

	// 6. (R-OVERLAP-1 to 3) Another run of the job has a live lease, and either run uses
	// OverlapSkip. Check every slot, because an older run can outlast a newer one.
	for _, a := range j.Runs {
		eitherSkips := q.Overlap == store.OverlapSkip || a.Overlap == store.OverlapSkip
		if a != run && a.Live(now) && eitherSkips {
			return store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: a.Slot, Holder: a.Instance, Left: a.Left(now)}
		}
	}

	// 7. (R-CLAIM-7, R-CLAIM-10) q.After must name the run's last attempt, so that a delayed
	// duplicate is not granted again. The run must also have attempts left.
	switch {
	case run == nil && q.After != 0:
		return store.ClaimAnswer{Verdict: store.VerdictRunning}
	case run != nil && q.After != run.Attempt:
		return run.runningAnswer(now)
	case run != nil && run.Counted >= run.Max:
		j.endRun(run, now)
		return store.ClaimAnswer{Verdict: store.VerdictExhausted, Attempt: run.Counted}
	}

	// (R-PAUSE-1, R-PAUSE-2) While the job is paused, refuse a claim that would otherwise be
	// granted. Manually triggered runs and their takeovers ignore the pause.
	continuesManualRun := run != nil && run.ByHand
	if j.Pause.Stands(now) && !q.ByHand && !continuesManualRun {
		return store.ClaimAnswer{
			Verdict: store.VerdictOverlap,
			Paused:  true,
			Slot:    q.Slot,
			Holder:  j.Pause.String(),
			Left:    j.Pause.Left(now),
		}
	}

	// 8. (R-CLAIM-8, R-CLAIM-9) Granted.
	return j.grant(now, q, run)
}

// grant implements rule 8. It grants the attempt that follows last, or the first attempt of a new
// run if last is nil.
func (j *Job) grant(now int64, q *store.ClaimRequest, last *Attempt) store.ClaimAnswer {
	a := &Attempt{
		Entry: Entry{
			Slot:      q.Slot,
			Attempt:   1,
			Instance:  q.Instance,
			Reason:    q.Reason,
			Status:    store.StatusRunning,
			StartedAt: now,
			ByHand:    q.ByHand,
		},
		Claim:      q.ID,
		Overlap:    q.Overlap,
		Lease:      MS(q.Lease),
		LeaseEnd:   now + MS(q.Lease),
		Max:        q.MaxAttempts,
		Counted:    1,
		Unfinished: true,
		Schedule:   q.Schedule,
	}

	if last != nil {
		a.Attempt = last.Attempt + 1
		a.Max = last.Max
		a.Counted = last.Counted + 1
		a.ByHand = q.ByHand || last.ByHand
		j.interrupt(last, now)
		last.Unfinished = false
		j.markUpdated(last)
	}

	// End the other runs that have no live lease. endRun removes them from j.Runs.
	for i := 0; i < len(j.Runs); {
		if other := j.Runs[i]; other == last || other.Live(now) {
			i++ // keep the claimed run, and runs that can still finish
		} else {
			j.endRun(other, now) // rule 4 would refuse every takeover; other is a newer slot only if the clock went back
		}
	}

	j.recordGrant(now, a.Slot)

	// (R-TOKEN-1, R-TOKEN-2) Tokens always increase. Using the clock as a lower bound keeps them
	// increasing even after the store is restored from a backup.
	a.Token = max(j.LastToken+1, store.Token(now))
	j.LastToken = a.Token
	j.Changes.Job = true

	j.New = append(j.New, a)
	if last != nil {
		j.Runs[slices.Index(j.Runs, last)] = a
	} else {
		j.insertRun(a)
	}
	return a.wonAnswer(now)
}

// Lateness implements rule 5. It refuses a first attempt if now is more than q.MaxLate plus
// [store.LateTolerance] after the slot, or more than q.MaxEarly before the slot.
func Lateness(now int64, q *store.ClaimRequest) (answer store.ClaimAnswer, refused bool) {
	if late := now - q.Slot; late > MS(q.MaxLate)+MS(store.LateTolerance) {
		return store.ClaimAnswer{Verdict: store.VerdictLate, By: Span(late)}, true
	}
	if early := q.Slot - now; early > MS(q.MaxEarly) {
		return store.ClaimAnswer{Verdict: store.VerdictEarly, By: Span(early)}, true
	}
	return store.ClaimAnswer{}, false
}

func (a *Attempt) wonAnswer(now int64) store.ClaimAnswer {
	return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: a.Attempt, Token: a.Token, Left: a.Left(now)}
}

func (a *Attempt) runningAnswer(now int64) store.ClaimAnswer {
	return store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: a.Attempt, Holder: a.Instance, Left: a.Left(now)}
}

// checkID refuses a claim ID that an unfinished run holds for another slot or instance (R-CLAIM-3).
func (j *Job) checkID(q *store.ClaimRequest) error {
	for _, a := range j.Runs {
		switch {
		case a.Claim != q.ID: // unrelated
		case a.Slot != q.Slot:
			return UsedID(q.ID, "for another slot of the job")
		case a.Instance != q.Instance:
			return UsedID(q.ID, "by another instance")
		}
	}
	return nil
}

// Holds reports whether an unfinished run of the job was granted to id. While that is true, the
// store must refuse id in claims for other jobs of the namespace.
func (j *Job) Holds(id store.ClaimID) bool {
	return slices.ContainsFunc(j.Runs, func(a *Attempt) bool { return a.Claim == id })
}

// UsedID returns the error for a claim ID that is already in use by a different claim. where
// describes that claim, as in `for job "j"`.
func UsedID(id store.ClaimID, where string) error {
	return &store.InvalidError{Field: "claim id", Value: id.String(), Rule: "a fresh one: this one was used " + where}
}
