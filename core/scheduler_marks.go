package core

import (
	"context"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/wait"
)

const (
	followTimeout = 2 * time.Minute // for one listing of all jobs

	// The delay between two checks doubles with each failure.
	followMinDelay = 10 * time.Second
	followMaxDelay = 10 * time.Minute
)

// signalPause wakes followMarks if the latest read of the namespace record shows an active pause.
func (d *driver) signalPause() {
	if d.m.control.IsPaused("") {
		select {
		case d.pauseSignal <- struct{}{}:
		default:
		}
	}
}

// followMarks updates the namespace pause after a tool without control records has resumed jobs,
// until ctx is done. It calls the store only after a read that showed the namespace as paused.
// An error only lengthens the delay, because the next read leads here again.
func (s *Scheduler) followMarks(ctx context.Context) {
	follower := operator.MarkFollower{Operator: s.operator(By{})}
	for failures := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.pauseSignal:
		}
		s.mu.Lock()
		jobs := len(s.added)
		s.mu.Unlock()
		call, cancel := context.WithTimeout(ctx, followTimeout)
		ended, err := follower.Follow(call, jobs)
		cancel()
		if failures++; err == nil {
			failures = 0
		}
		if ended != (store.Pause{}) {
			s.warn("ended the namespace's pause, because an older tool has resumed the jobs: " + strconv.Quote(ended.String()))
		}
		if wait.For(ctx, wait.Jitter(wait.Backoff(followMinDelay, followMaxDelay, failures))) != nil {
			return
		}
	}
}
