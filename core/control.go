package core

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// By says who asks, and why. The store keeps it, and shows it to whoever asks what became
// of a job.
type By struct {
	Who string // 1 to 190 bytes of UTF-8
	Why string // at most 500 bytes
}

// String gives both, as in "kim: the relay is down".
func (b By) String() string {
	if b.Why == "" {
		return b.Who
	}
	return b.Who + ": " + b.Why
}

func (b By) check() error {
	req := store.PauseRequest{Job: "any", By: b.Who, Why: b.Why}
	if b.Who != "" {
		req.By += store.ForAll // what is added to it must fit
	}
	return req.Validate()
}

// RunNow begins a run of one of this instance's jobs, here and at once, because a person
// asked for it. It returns when the run has begun, not when it has ended, or when the store
// has refused it; called before Run, it waits for that. It obeys overlap: while a run of the
// job is held it is refused, and the error names the holder. It passes a pause, which stands
// on. Planned slots stay as they are.
//
// slot is the run's, in Unix milliseconds, or 0 for now. It identifies the click: asked again
// with the same slot, here or on another instance, it runs nothing twice, and the answer is
// that it has its run. So a page puts the time at which it was made into its form. Such a slot
// may be as old as a missed one that is caught up (Timing.CatchUp), or as Timing.MaxLate if
// that is more.
func (s *Scheduler) RunNow(ctx context.Context, job string, slot int64, by By) error {
	if err := by.check(); err != nil {
		return controlError(job, err)
	}
	if slot != 0 && !isSlot(slot) {
		return controlError(job, fmt.Errorf("%w: slot %d is no time in Unix milliseconds", store.ErrInvalid, slot))
	}
	k := &click{job: job, slot: slot, by: by.String(), as: askedFrom(s.opts.Instance, by), answer: make(chan error, 1)}
	s.tell(inputFunc(func(m *machine, now instant) { m.runNow(now, k) }))
	select {
	case err := <-k.answer:
		if errors.Is(err, ErrUnknownJob) && s.waits(job) {
			err = refusedf("this instance has not reached the store yet, and its jobs wait for that")
		}
		return controlError(job, err)
	case <-s.ended:
	case <-ctx.Done():
	}
	select {
	case err := <-k.answer:
		return controlError(job, err)
	default:
	}
	if ctx.Err() == nil {
		return controlError(job, ErrStopped)
	}
	return controlError(job, fmt.Errorf("%w: %w", errUnsettled, context.Cause(ctx)))
}

// Pause pauses a job for so long, or, with 0, until somebody resumes it: no run of it
// begins, on no instance, and none that crashed is taken over. What runs goes on. Slots that
// fall due are skipped, not caught up. The store keeps the pause: restarts and deploys don't
// end it. Asked again, it changes the pause that stands. The job is one of this instance's,
// or another that the store knows.
func (s *Scheduler) Pause(ctx context.Context, job string, length time.Duration, by By) error {
	return s.pauseOne(ctx, job, length, by, false)
}

// Resume ends the pause of a job: its next slot runs. It is no error if none stands.
func (s *Scheduler) Resume(ctx context.Context, job string, by By) error {
	return s.pauseOne(ctx, job, 0, by, true)
}

func (s *Scheduler) pauseOne(ctx context.Context, job string, length time.Duration, by By, resume bool) error {
	if err := errors.Join(store.CheckName("job", job), checkPause(length, by)); err != nil {
		return controlError(job, err)
	}
	known, now, err := s.statesOf(ctx, job)
	if err != nil {
		return controlError(job, s.unable(err))
	}
	if len(known) == 0 && !s.has(job) {
		return controlError(job, ErrUnknownJob)
	}
	return s.setPause(ctx, store.PauseRequest{Job: job, Until: pauseUntil(now, length, resume), By: by.Who, Why: by.Why})
}

// PauseAll pauses all jobs that are not paused yet: those of this instance, and others that
// the store knows. See [Scheduler.Pause].
func (s *Scheduler) PauseAll(ctx context.Context, length time.Duration, by By) error {
	if err := checkPause(length, by); err != nil {
		return fmt.Errorf("core: all jobs: %w", err)
	}
	known, now, err := s.statesOf(ctx)
	if err != nil {
		return fmt.Errorf("core: all jobs: %w", s.unable(err))
	}
	paused := make(map[string]bool, len(known))
	for i := range known {
		paused[known[i].Job] = known[i].Pause.Stands(now)
	}
	s.mu.Lock()
	for j := range s.added.all() {
		if _, isKnown := paused[j.spec.Name]; !isKnown {
			paused[j.spec.Name] = false
		}
	}
	s.mu.Unlock()
	var jobs []string
	for name, stands := range paused {
		if !stands {
			jobs = append(jobs, name)
		}
	}
	return s.setPauses(ctx, jobs, store.PauseRequest{Until: pauseUntil(now, length, false), By: by.Who + store.ForAll, Why: by.Why})
}

// ResumeAll ends the pauses that PauseAll began, here or elsewhere. A job that somebody
// paused by name stays paused.
func (s *Scheduler) ResumeAll(ctx context.Context, by By) error {
	if err := by.check(); err != nil {
		return fmt.Errorf("core: all jobs: %w", err)
	}
	known, now, err := s.statesOf(ctx)
	if err != nil {
		return fmt.Errorf("core: all jobs: %w", s.unable(err))
	}
	var jobs []string
	for i := range known {
		if p := &known[i].Pause; p.Stands(now) && p.IsForAll() {
			jobs = append(jobs, known[i].Job)
		}
	}
	return s.setPauses(ctx, jobs, store.PauseRequest{By: by.Who, Why: by.Why})
}

// Stop ends the unfinished runs of a job as interrupted: those that are held, here or
// elsewhere, and those that wait to be taken over. The context of a handler is cancelled with
// [ErrLost], elsewhere at the next heartbeat. Nobody takes such a run over; the next slot runs
// as ever.
func (s *Scheduler) Stop(ctx context.Context, job string, by By) error {
	if err := errors.Join(store.CheckName("job", job), by.check()); err != nil {
		return controlError(job, err)
	}
	ans, err := await(ctx, func() (store.UnfinishedAnswer, error) {
		return s.store.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{job}})
	})
	if err != nil {
		return controlError(job, s.unable(err))
	}
	if len(ans.Runs) == 0 {
		return controlError(job, refusedf("no run of it is under way"))
	}
	var errs []error
	for _, run := range ans.Runs {
		ended, err := await(ctx, func() (bool, error) { return store.EndRun(ctx, s.store, run, by.Who, store.StoppedBy+by.String()) })
		if err == nil && !ended {
			err = refusedf("its run of %s ended by itself at this moment, or was taken over; look if one runs, and ask again", slotText(run.Slot))
		}
		errs = append(errs, err)
	}
	s.tell(inputFunc(func(m *machine, now instant) { m.beatNow(now, job) }))
	return controlError(job, errors.Join(errs...))
}

// tell gives the machine an input, unless it takes no more.
func (s *Scheduler) tell(in input) {
	select {
	case <-s.ended:
	default:
		s.inbox.put(in)
	}
}

func (s *Scheduler) has(job string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.added.get(job) != nil
}

// waits reports whether a job waits for the store to be there.
func (s *Scheduler) waits(job string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.added.get(job) != nil && s.away
}

// statesOf reads what the store knows of the jobs named, or of all, and its clock.
func (s *Scheduler) statesOf(ctx context.Context, names ...string) (known []store.JobState, now int64, err error) {
	ans, err := await(ctx, func() (store.JobsAnswer, error) { return store.AllJobs(ctx, s.store, names...) })
	return ans.Jobs, ans.Now, err
}

func (s *Scheduler) setPause(ctx context.Context, req store.PauseRequest) error {
	ans, err := await(ctx, func() (store.PauseAnswer, error) { return store.SetPause(ctx, s.store, req) })
	if err != nil {
		return controlError(req.Job, s.unable(err))
	}
	s.tell(inputFunc(func(m *machine, now instant) {
		if j := m.jobs.get(req.Job); j != nil {
			j.notePause(now, ans.Pause, ans.Now)
		}
	}))
	return nil
}

// setPauses does the same to many jobs, some at a time. All are tried: to ask again does no
// harm, but to leave one out does.
func (s *Scheduler) setPauses(ctx context.Context, jobs []string, req store.PauseRequest) error {
	const atOnce = 16
	failed := make(chan error, len(jobs))
	places := make(chan struct{}, atOnce)
	for _, job := range jobs {
		places <- struct{}{}
		go func() {
			req := req
			req.Job = job
			failed <- s.setPause(ctx, req)
			<-places
		}()
	}
	var errs []error
	done := 0
	for range jobs {
		switch err := <-failed; {
		case err == nil:
			done++
		case len(errs) < maxCauses:
			errs = append(errs, err)
		}
	}
	if len(errs) == 0 || done == 0 && !slices.ContainsFunc(errs, store.IsUnknown) {
		return errors.Join(errs...)
	}
	// No class of theirs is that of the whole, which was done in part.
	return fmt.Errorf("core: all jobs: %d of %d are done; ask again for the others: %v", done, len(jobs), errors.Join(errs...))
}

// unable explains an error that says that the store can't do it.
func (s *Scheduler) unable(err error) error {
	on := s.described()
	switch {
	case !errors.Is(err, store.ErrUnsupported):
		return err
	case on.Kind == store.KindClaimOnly:
		return fmt.Errorf("%s has no leases: it can't pause a job, and nobody but its handler can end a run: %w", on.Product, err)
	}
	return fmt.Errorf("this version of the plugin for %s can't; update it: %w", on.Product, err)
}

func checkPause(length time.Duration, by By) error {
	if length < 0 {
		return fmt.Errorf("%w: a pause of %s; it must be positive, or 0 to stand until somebody resumes the job", store.ErrInvalid, store.FormatDuration(length))
	}
	return by.check()
}

// pauseUntil returns when a pause ends, by the store's clock.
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
