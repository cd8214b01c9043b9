package core

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// By identifies the requester of a manual operation and the reason for it. The store keeps both and
// reports them with the job's state and history.
type By struct {
	Who string // 1 to 190 bytes of UTF-8
	Why string // at most 500 bytes
}

// String returns the requester and the reason, as in "kim: the relay is down".
func (b By) String() string {
	if b.Why == "" {
		return b.Who
	}
	return b.Who + ": " + b.Why
}

func (b By) validate() error {
	req := store.PauseRequest{Job: "any", By: b.Who, Why: b.Why}
	if b.Who != "" {
		req.By += store.ForAll // leave room for the suffix that PauseAll appends
	}
	return req.Validate()
}

// Pause pauses a job for the given length, or until it is resumed if length is 0. While the job is
// paused, no instance starts a scheduled run or takes over a crashed one, but running handlers
// continue. Slots that become due are skipped and not caught up. The pause is kept in the store, so
// it survives restarts and deployments. Pausing a paused job replaces the pause. The job must have
// been added to this instance or be known to the store.
func (s *Scheduler) Pause(ctx context.Context, job string, length time.Duration, by By) error {
	return s.pauseOne(ctx, job, length, by, false)
}

// Resume ends the pause of a job, so that its next slot runs. It is not an error if the job is not
// paused.
func (s *Scheduler) Resume(ctx context.Context, job string, by By) error {
	return s.pauseOne(ctx, job, 0, by, true)
}

func (s *Scheduler) pauseOne(ctx context.Context, job string, length time.Duration, by By, resume bool) error {
	if err := errors.Join(store.CheckName("job", job), checkPause(length, by)); err != nil {
		return controlError(job, err)
	}
	known, now, err := s.readJobStates(ctx, job)
	if err != nil {
		return controlError(job, s.explainUnsupported(err))
	}
	if len(known) == 0 && !s.hasJob(job) {
		return controlError(job, ErrUnknownJob)
	}
	return s.setPause(ctx, store.PauseRequest{Job: job, Until: pauseUntil(now, length, resume), By: by.Who, Why: by.Why})
}

// PauseAll pauses every job that is not already paused, both the jobs of this instance and the
// other jobs that the store knows. See [Scheduler.Pause].
func (s *Scheduler) PauseAll(ctx context.Context, length time.Duration, by By) error {
	if err := checkPause(length, by); err != nil {
		return fmt.Errorf("core: all jobs: %w", err)
	}
	known, now, err := s.readJobStates(ctx)
	if err != nil {
		return fmt.Errorf("core: all jobs: %w", s.explainUnsupported(err))
	}
	paused := make(map[string]bool, len(known))
	for i := range known {
		paused[known[i].Job] = known[i].Pause.Stands(now)
	}
	s.mu.Lock()
	for _, j := range s.added {
		if _, isKnown := paused[j.spec.Name]; !isKnown {
			paused[j.spec.Name] = false
		}
	}
	s.mu.Unlock()
	var jobs []string
	for name, isPaused := range paused {
		if !isPaused {
			jobs = append(jobs, name)
		}
	}
	return s.setPauses(ctx, jobs, store.PauseRequest{Until: pauseUntil(now, length, false), By: by.Who + store.ForAll, Why: by.Why})
}

// ResumeAll ends the pauses that PauseAll started on any instance. Jobs that were paused
// individually stay paused.
func (s *Scheduler) ResumeAll(ctx context.Context, by By) error {
	if err := by.validate(); err != nil {
		return fmt.Errorf("core: all jobs: %w", err)
	}
	known, now, err := s.readJobStates(ctx)
	if err != nil {
		return fmt.Errorf("core: all jobs: %w", s.explainUnsupported(err))
	}
	var jobs []string
	for i := range known {
		if p := &known[i].Pause; p.Stands(now) && p.IsForAll() {
			jobs = append(jobs, known[i].Job)
		}
	}
	return s.setPauses(ctx, jobs, store.PauseRequest{By: by.Who, Why: by.Why})
}

// Stop ends the unfinished runs of a job as interrupted, whether an instance holds them or they are
// waiting for a takeover. The handler's context is cancelled with [ErrLost]; on another instance
// this happens at the next heartbeat. A stopped run is not taken over, and the next slot runs as
// usual.
func (s *Scheduler) Stop(ctx context.Context, job string, by By) error {
	if err := errors.Join(store.CheckName("job", job), by.validate()); err != nil {
		return controlError(job, err)
	}
	ans, err := awaitStoreCall(ctx, func() (store.UnfinishedAnswer, error) {
		return s.store.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{job}})
	})
	if err != nil {
		return controlError(job, s.explainUnsupported(err))
	}
	if len(ans.Runs) == 0 {
		return controlError(job, refusedf("the job has no unfinished run"))
	}
	var errs []error
	for _, run := range ans.Runs {
		ended, err := awaitStoreCall(ctx, func() (bool, error) { return store.EndRun(ctx, s.store, run, by.Who, store.StoppedBy+by.String()) })
		if err == nil && !ended {
			err = refusedf("the run of slot %s has just ended or was taken over; check whether the job is still running and try again", slotText(run.Slot))
		}
		errs = append(errs, err)
	}
	s.enqueue(inputFunc(func(m *machine, now instant) { m.heartbeatNow(now, job) }))
	return controlError(job, errors.Join(errs...))
}

// enqueue passes an input to the machine, unless the driver's loop has returned.
func (s *Scheduler) enqueue(in input) {
	select {
	case <-s.loopDone:
	default:
		s.inbox.put(in)
	}
}

func (s *Scheduler) hasJob(job string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.added[job] != nil
}

// isDeferred reports whether the job was added and is waiting for the store to become available.
func (s *Scheduler) isDeferred(job string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.added[job] != nil && s.storeUnavailable
}

// readJobStates returns the stored state of the named jobs, or of all jobs if none are named, and
// the store's time.
func (s *Scheduler) readJobStates(ctx context.Context, names ...string) (known []store.JobState, now int64, err error) {
	ans, err := awaitStoreCall(ctx, func() (store.JobsAnswer, error) { return store.AllJobs(ctx, s.store, names...) })
	return ans.Jobs, ans.Now, err
}

func (s *Scheduler) setPause(ctx context.Context, req store.PauseRequest) error {
	ans, err := awaitStoreCall(ctx, func() (store.PauseAnswer, error) { return store.SetPause(ctx, s.store, req) })
	if err != nil {
		return controlError(req.Job, s.explainUnsupported(err))
	}
	s.enqueue(inputFunc(func(m *machine, now instant) {
		if j := m.jobs[req.Job]; j != nil {
			j.recordPause(now, ans.Pause, ans.Now)
		}
	}))
	return nil
}

// setPauses applies req to each of the jobs, with limited concurrency. It continues after an error,
// because repeating a pause is harmless but omitting a job is not.
func (s *Scheduler) setPauses(ctx context.Context, jobs []string, req store.PauseRequest) error {
	const maxConcurrent = 16
	results := make(chan error, len(jobs))
	semaphore := make(chan struct{}, maxConcurrent)
	for _, job := range jobs {
		semaphore <- struct{}{}
		go func() {
			req := req
			req.Job = job
			results <- s.setPause(ctx, req)
			<-semaphore
		}()
	}
	var errs []error
	done := 0
	for range jobs {
		switch err := <-results; {
		case err == nil:
			done++
		case len(errs) < maxCauses:
			errs = append(errs, err)
		}
	}
	if len(errs) == 0 || done == 0 && !slices.ContainsFunc(errs, store.IsUnknown) {
		return errors.Join(errs...)
	}
	// Use %v, not %w: some jobs may have been updated, so the error must not match ErrNotApplied.
	return fmt.Errorf("core: all jobs: %d of %d were updated; repeat the request for the others: %v", done, len(jobs), errors.Join(errs...))
}

// explainUnsupported adds the reason to an error that matches store.ErrUnsupported. It returns
// other errors unchanged.
func (s *Scheduler) explainUnsupported(err error) error {
	desc := s.description()
	switch {
	case !errors.Is(err, store.ErrUnsupported):
		return err
	case desc.Kind == store.KindClaimOnly:
		return fmt.Errorf("%s has no leases: it cannot pause a job or stop a run: %w", desc.Product, err)
	}
	return fmt.Errorf("this version of the plugin for %s does not support the operation; update it: %w", desc.Product, err)
}

func checkPause(length time.Duration, by By) error {
	if length < 0 {
		return fmt.Errorf("%w: a pause of %s; it must be positive, or 0 to pause until the job is resumed", store.ErrInvalid, store.FormatDuration(length))
	}
	return by.validate()
}

// pauseUntil returns the value for PauseRequest.Until, given the store's current time.
func pauseUntil(now int64, length time.Duration, resume bool) int64 {
	switch {
	case resume:
		return 0
	case length == 0:
		return store.Forever
	}
	return min(now+max(length.Milliseconds(), 1), store.Forever)
}

func controlError(job string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("core: job %q: %w", clipName(job), err)
}
