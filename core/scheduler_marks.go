package core

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/internal/wait"
)

const (
	followTimeout = 2 * time.Minute // for one listing of all jobs

	// The delay between two listings grows with the number of jobs, which bounds the load on the store.
	followMinDelay    = 5 * time.Second
	followDelayPerJob = 2 * time.Millisecond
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
// Errors are ignored, because the next read leads here again.
func (s *Scheduler) followMarks(ctx context.Context) {
	op := s.operator(By{})
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.pauseSignal:
		}
		call, cancel := context.WithTimeout(ctx, followTimeout)
		jobs, _ := op.FollowMarks(call)
		cancel()
		if wait.For(ctx, max(followMinDelay, time.Duration(jobs)*followDelayPerJob)) != nil {
			return
		}
	}
}
