package overview

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

const (
	// minWatchInterval is the delay between two checks, unless they are slow.
	minWatchInterval = time.Minute
	// watchIdleFactor is the ratio of the delay to the duration of a check. The duration includes the
	// work of the plugin and the store, so the checks take at most 2 % of a core.
	watchIdleFactor = 50
	// watchCallTimeout bounds each store call. A timeout for the whole check would always expire in a
	// large namespace.
	watchCallTimeout = 30 * time.Second
)

// Watch checks all jobs in the scheduler's store immediately and then every minute, or less often if
// the checks are slow, until ctx is done. It passes each report to onReport. Of consecutive errors,
// it passes the first to onError. A new job that the scheduler does not have may be checked only
// later; see [Discovery].
func Watch(ctx context.Context, s *core.Scheduler, onReport func(Report), onError func(error)) {
	jobs := NewDiscovery(withCallTimeout(s.Store()), s.Jobs)
	var previous time.Duration // the duration of the last successful check
	failing := false
	for {
		start := time.Now()
		report, err := checkScheduler(ctx, s, jobs)
		took := time.Since(start)

		delay := minWatchInterval
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			// Only two slow checks in a row lengthen the delay, and a failed check never does, because
			// the time spent waiting for a stalled store would suspend the checks long after the stall.
			delay = max(delay, watchIdleFactor*min(took, previous))
			previous = took
			onReport(report)
		case !failing:
			onError(err)
		}
		failing = err != nil

		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return
		}
	}
}

// withCallTimeout applies watchCallTimeout to each call to s.
func withCallTimeout(s store.Store) store.Store {
	return &wrap.Store{To: s, By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		ctx, cancel := context.WithTimeout(ctx, watchCallTimeout)
		defer cancel()
		return call(ctx)
	}}
}

// checkScheduler calls [Check] with a store and the scheduler's schedules. If the store cannot list
// jobs, the scheduler's jobs are unchecked.
func checkScheduler(ctx context.Context, s *core.Scheduler, from store.Store) (Report, error) {
	jobs := s.Jobs()
	own := make(map[string]core.Schedule, len(jobs))
	parsed := map[string]core.Schedule{}
	for _, j := range jobs {
		if _, ok := parsed[j.Schedule]; !ok { // assumes that all instances have the same local zone
			parsed[j.Schedule], _ = core.ParseSchedule(j.Schedule, time.Local) // nil for a custom schedule
		}
		own[j.Name] = parsed[j.Schedule]
	}

	report, err := Check(ctx, from, CheckOptions{Schedule: func(job string) core.Schedule { return own[job] }})
	if !errors.Is(err, store.ErrUnsupported) {
		return report, err
	}

	report = Report{Now: time.Now().UnixMilli(), Jobs: len(jobs)}
	for _, j := range jobs {
		report.Findings = append(report.Findings, Finding{Job: j.Name, Unchecked: true, Detail: "The store cannot list jobs."})
	}
	return report, nil
}
