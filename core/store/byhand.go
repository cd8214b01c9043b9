package store

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ByHand returns the claim with which a person asks for a run of a job, without the instance
// that has its settings: with those of its last claim, for a claim changes what the store
// knows of a job. after is the attempt that it follows, 0 for the first.
func (s JobState) ByHand(job string, slot int64, after int, by string) ClaimRequest {
	req := ClaimRequest{
		Job: job, Slot: slot, ID: NewClaimID(), After: after, Instance: by, Reason: ReasonScheduled, ByHand: true,
		MaxEarly: LateTolerance, MaxLate: time.Minute,
		Lease: s.Lease, Overlap: s.Overlap, MaxAttempts: s.MaxAttempts, HistorySize: s.HistorySize,
		Fingerprint: s.Fingerprint, Schedule: s.Schedule,
	}
	if after > 0 {
		req.Reason = ReasonTakeover
	}
	// Of a job that never ran nothing is known, and plugins of version 0.1 tell nothing.
	if req.Lease == 0 {
		req.Lease = 30 * time.Second
	}
	if req.Overlap == 0 {
		req.Overlap = OverlapSkip
	}
	if req.MaxAttempts == 0 {
		req.MaxAttempts = 3
	}
	if req.HistorySize == 0 {
		req.HistorySize = MaxHistory // until the job's next claim; less would cut what is there
	}
	return req
}

// HandOver claims a run of a lease store, and gives it back at once if it is granted: an
// instance that has the job takes it. On a claim-only store, where nobody could, the run would
// be lost. It asks again while an answer is lost. An error after the grant leaves the run to
// whoever takes it over when its lease ends. An older slot that nobody was granted yet, or
// whose run waits to be taken over, loses its turn.
func HandOver(ctx context.Context, s Store, req ClaimRequest) (ClaimAnswer, error) {
	ans, err := surely(ctx, s.Claim, req)
	if err != nil || ans.Verdict != VerdictWon {
		return ans, err
	}
	_, err = surely(ctx, s.Finish, FinishRequest{Job: req.Job, Slot: req.Slot, Token: ans.Token, Outcome: OutcomeReleased, ID: req.ID})
	return ans, err
}

// EndRun ends an unfinished run of a lease store as interrupted, whether an instance holds it
// or it waits for one, because a person asked for that. by is who, and text, such as
// "stopped by kim: why", what history keeps. Whoever runs it hears of it at the next
// heartbeat. ended is false if the run had ended otherwise, or was taken over meanwhile.
func EndRun(ctx context.Context, s Store, run UnfinishedRun, by, text string) (ended bool, err error) {
	token := run.Token
	if !run.Open { // an attempt that was given back can't be ended: it needs one more
		won, over, err := take(ctx, s, run, by)
		if over || err != nil {
			return over, err
		}
		token = won
	}
	ans, err := surely(ctx, s.Finish, FinishRequest{Job: run.Job, Slot: run.Slot, Token: token, Outcome: OutcomeInterrupted, Error: text})
	return ans.Recorded, err
}

// take claims a run that was handed over. It is over if the store closes it by itself.
func take(ctx context.Context, s Store, run UnfinishedRun, by string) (token Token, over bool, err error) {
	jobs, err := Jobs(ctx, s, JobsRequest{Jobs: []string{run.Job}})
	if err != nil && !errors.Is(err, ErrUnsupported) {
		return 0, false, err
	}
	var state JobState
	if len(jobs.Jobs) > 0 {
		state = jobs.Jobs[0]
	}
	ans, err := surely(ctx, s.Claim, state.ByHand(run.Job, run.Slot, run.Attempt, by))
	switch {
	case err != nil:
		return 0, false, err
	case ans.Verdict == VerdictWon:
		return ans.Token, false, nil
	case ans.Verdict == VerdictSuperseded, ans.Verdict == VerdictExhausted, ans.Verdict == VerdictFinished:
		return 0, true, nil
	case ans.Verdict == VerdictOverlap:
		return 0, false, fmt.Errorf("%q holds another run of it; ask again when that has ended, if this one is still there", ans.Holder)
	}
	return 0, false, fmt.Errorf("%q has taken the run over", ans.Holder)
}

// surely asks again, a few times, while it is open if a call took effect. The verbs of a
// store allow that.
func surely[Q, A any](ctx context.Context, call func(context.Context, Q) (A, error), req Q) (A, error) {
	for try := 1; ; try++ {
		ans, err := call(ctx, req)
		if !IsUnknown(err) || try == 5 || ctx.Err() != nil {
			return ans, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(try) * 200 * time.Millisecond):
		}
	}
}
