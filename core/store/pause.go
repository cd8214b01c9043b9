package store

import (
	"context"
	"time"
)

// Pauser is implemented by stores that can pause a job. Only lease stores can. Call it through
// [SetPause].
type Pauser interface {
	Pause(ctx context.Context, req PauseRequest) (PauseAnswer, error)
}

// SetPause pauses or resumes a job. It returns [ErrUnsupported] if the store does not support
// pauses.
func SetPause(ctx context.Context, s Store, req PauseRequest) (PauseAnswer, error) {
	if p, ok := s.(Pauser); ok {
		return p.Pause(ctx, req)
	}
	return PauseAnswer{}, ErrUnsupported
}

// Forever, as the end of a pause, means that the pause lasts until the job is resumed.
const Forever = MaxSlot

// PauseRequest pauses or resumes a job. The pause is kept in the store, so it outlives any
// instance. While it is active, the store grants only manually triggered runs
// ([ClaimRequest.ByHand]) and their takeovers. Runs in progress continue. A job can be paused
// before the store knows it.
//
// The request is idempotent, so it is safe to retry.
type PauseRequest struct {
	Job string
	// Until is when the pause ends, in Unix milliseconds of the store's clock. [Forever] pauses the
	// job indefinitely. 0, or any time in the past, ends the active pause. If a pause is already
	// active, the request updates it and keeps its start time.
	Until int64
	By    string // name of the requester, 1 to 200 bytes
	Why   string // reason for the pause, at most 500 bytes
}

// PauseAnswer holds the job's pause after the request was applied.
type PauseAnswer struct {
	Pause Pause
	Now   int64 // as in [ClaimAnswer]
}

// Pause is a job's active or most recent pause. Slots that were due between From and Until count as
// skipped, not as missed. The zero value means that there is no pause.
type Pause struct {
	// From and Until are Unix milliseconds of the store's clock. Until is [Forever] for an
	// indefinite pause.
	From, Until int64
	// By names the person who paused the job. Resuming the job clears By, so that the pause
	// cannot become active again if the clock goes back.
	By string
	// Why is the reason for the pause. After the job is resumed, Why also names the people
	// who paused and resumed it.
	Why string
}

// Stands reports whether the pause is active at now, a reading of the store's clock.
func (p Pause) Stands(now int64) bool { return p.By != "" && now < p.Until }

// Left returns the remaining duration of the pause, capped at [MaxLease], which is the most that
// [ClaimAnswer.Left] can report.
func (p Pause) Left(now int64) time.Duration {
	left := max(0, p.Until-now)
	return time.Duration(min(left, MaxLease.Milliseconds())) * time.Millisecond
}

// String describes who paused the job and why. A claim that is refused because of the pause
// receives this text in [ClaimAnswer.Holder].
func (p Pause) String() string {
	switch {
	case p.By == "":
		return p.Why
	case p.Why == "":
		return "paused by " + p.By
	}
	return "paused by " + p.By + ": " + p.Why
}
