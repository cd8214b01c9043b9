package wire

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The checks of answers use a reader (reader.go). Each call such as r.time validates one field and
// records the first violation, which checked then returns.

// CheckClaim truncates the durations of r and validates r. The error is a [store.InvalidError].
func CheckClaim(r *store.ClaimRequest) error {
	r.Lease = wholeMillis(r.Lease)
	r.MaxEarly = wholeMillis(r.MaxEarly)
	r.MaxLate = wholeMillis(r.MaxLate)
	return r.Validate()
}

// CheckHeartbeat truncates the lease of r and validates r. The error is a [store.InvalidError].
func CheckHeartbeat(r *store.HeartbeatRequest) error {
	r.Lease = wholeMillis(r.Lease)
	return r.Validate()
}

// CheckFinish truncates the error text of r and validates r. The error is a [store.InvalidError].
func CheckFinish(r *store.FinishRequest) error {
	r.Error = store.CutError(r.Error)
	return r.Validate()
}

func wholeMillis(d time.Duration) time.Duration { return d.Truncate(time.Millisecond) }

// CheckClaimAnswer returns a as [ToClaimAnswer] would decode it.
func CheckClaimAnswer(a store.ClaimAnswer) (store.ClaimAnswer, error) {
	return new(reader).claimAnswer(a)
}

func (r *reader) claimAnswer(a store.ClaimAnswer) (store.ClaimAnswer, error) {
	a.Attempt = int(clampInt32(a.Attempt))
	a.By = wholeMillis(a.By)
	a.Holder = Text(a.Holder)
	a.Fingerprint = Text(a.Fingerprint)

	enum(r, "verdict", a.Verdict, mustBeSet, lastVerdict)
	enum(r, "status", a.Status, mayBeUnset, lastStatus)
	r.token(a.Token)
	a.Left = r.lease("lease left", a.Left)
	r.time("now", a.Now)

	switch a.Verdict { // check the fields that each verdict requires
	case store.VerdictWon:
		r.count("won, attempt", a.Attempt, 1)
	case store.VerdictRunning: // attempt 0 means that the claim follows an attempt unknown to the store
		r.count("running, attempt", a.Attempt, 0)
	case store.VerdictExhausted:
		r.count("exhausted, attempts", a.Attempt, 1)
	case store.VerdictOverlap, store.VerdictSuperseded:
		r.time(a.Verdict.String()+", slot", a.Slot)
	case store.VerdictLate, store.VerdictEarly:
		r.atLeast(a.Verdict.String()+", by", int64(a.By), 0)
	}
	return checked(r, "answered a claim", a)
}

// CheckHeartbeatAnswer returns a as [ToHeartbeatAnswer] would decode it.
func CheckHeartbeatAnswer(a store.HeartbeatAnswer) (store.HeartbeatAnswer, error) {
	r := new(reader)
	r.time("now", a.Now)
	return checked(r, "answered a heartbeat", a)
}

// CheckFinishAnswer returns a as [ToFinishAnswer] would decode it.
func CheckFinishAnswer(a store.FinishAnswer) (store.FinishAnswer, error) {
	r := new(reader)
	r.time("now", a.Now)
	return checked(r, "answered a finish", a)
}

// CheckUnfinishedAnswer returns a copy of a as [ToUnfinishedAnswer] would decode it.
func CheckUnfinishedAnswer(a store.UnfinishedAnswer) (store.UnfinishedAnswer, error) {
	r := new(reader)
	return r.unfinishedAnswer(readList(r, a.Runs, r.run), a.Now)
}

func (r *reader) unfinishedAnswer(runs []store.UnfinishedRun, now int64) (store.UnfinishedAnswer, error) {
	return checked(r, "recalled unfinished runs", store.UnfinishedAnswer{Runs: runs, Now: r.time("now", now)})
}

func (r *reader) run(u store.UnfinishedRun) store.UnfinishedRun {
	u.Job = Text(u.Job)
	u.Holder = Text(u.Holder)

	r.fail(store.CheckName("job", u.Job))
	r.time("slot", u.Slot)
	u.Attempt = r.count("attempt", u.Attempt, 1)
	r.token(u.Token)
	u.Left = r.lease("lease left", u.Left)
	u.Counted = r.count("counted", u.Counted, 0)
	r.time("newest slot", u.Newest)
	r.time("end of the lease", u.End)
	return u
}

// CheckHistoryAnswer returns a copy of a as [ToHistoryAnswer] would decode it.
func CheckHistoryAnswer(a store.HistoryAnswer) (store.HistoryAnswer, error) {
	r := new(reader)
	return r.historyAnswer(readList(r, a.Attempts, r.attempt), a.Next, a.Now)
}

func (r *reader) historyAnswer(attempts []store.Attempt, next string, now int64) (store.HistoryAnswer, error) {
	return checked(r, "recalled history", store.HistoryAnswer{Attempts: attempts, Next: next, Now: r.time("now", now)})
}

func (r *reader) attempt(t store.Attempt) store.Attempt {
	t.Instance = Text(t.Instance)
	t.Error = Text(t.Error)

	r.time("slot", t.Slot)
	t.Attempt = r.count("attempt", t.Attempt, 1)
	r.token(t.Token)
	enum(r, "reason", t.Reason, mayBeUnset, lastReason)
	enum(r, "status", t.Status, mustBeSet, lastStatus)
	r.time("start", t.StartedAt)
	r.time("end", t.EndedAt)
	return t
}

// CheckJobsAnswer returns a copy of a as [ToJobsAnswer] would decode it.
func CheckJobsAnswer(a store.JobsAnswer) (store.JobsAnswer, error) {
	r := new(reader)
	job := func(s store.JobState) store.JobState {
		hasLast := s.Last != store.Attempt{}
		hasPause := s.Pause != store.Pause{}
		return r.job(s, hasLast, hasPause)
	}

	a.Jobs = readList(r, a.Jobs, job)
	a.Open = append([]string(nil), Texts(a.Open)...) // nil if empty
	return r.jobsAnswer(a)
}

func (r *reader) jobsAnswer(a store.JobsAnswer) (store.JobsAnswer, error) {
	r.time("now", a.Now)
	switch {
	case a.Filtered && len(a.Jobs) > 0:
		r.fail(errors.New("a filtered answer with job states; it must list only the names of open jobs"))
	case !a.Filtered && len(a.Open) > 0:
		r.fail(errors.New("open jobs in an answer that is not marked as filtered"))
	}
	return checked(r, "recalled jobs", a)
}

// job checks a job's state. hasLast and hasPause report whether the backend set s.Last and s.Pause.
func (r *reader) job(s store.JobState, hasLast, hasPause bool) store.JobState {
	s.Job = Text(s.Job)
	s.Schedule = Text(s.Schedule)
	s.Fingerprint = Text(s.Fingerprint)

	r.fail(store.CheckName("job", s.Job))
	r.time("newest slot", s.Newest)
	r.time("end of the lease", s.End)
	s.Lease = r.lease("lease", s.Lease)
	enum(r, "overlap", s.Overlap, mayBeUnset, lastOverlap)
	s.MaxAttempts = r.count("max attempts", s.MaxAttempts, 0)
	s.HistorySize = r.count("history size", s.HistorySize, 0)
	s.Pause = r.pause(s.Pause)

	if hasLast {
		s.Last = r.attempt(s.Last)
	}
	if !s.Granted && !hasPause {
		r.fail(errors.New("nothing granted and no pause; such a job must be omitted"))
	}
	return s
}

func (r *reader) pause(p store.Pause) store.Pause {
	p.By, p.Why = Text(p.By), Text(p.Why)
	r.time("beginning of the pause", p.From)
	r.time("end of the pause", p.Until)
	return p
}
