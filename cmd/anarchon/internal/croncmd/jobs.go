package croncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/shell"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

const (
	// defaultKillDelay is the time between SIGTERM and SIGKILL for a job without a stop timeout.
	defaultKillDelay = 10 * time.Second
	// killMargin is how long the scheduler still holds a run after SIGKILL was due, so that the
	// job's next run does not start beside a command that is not dead yet.
	killMargin = 20 * time.Second
)

// cronSource is a crontab or jobs file together with the options for reading it.
type cronSource struct {
	path    string
	options crontab.Options
}

// permissiveStore describes a store that is not known yet. A job that is invalid for this
// description is invalid for every store with leases.
var permissiveStore = store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}}

// load reads the file and validates its jobs for the store that desc describes.
func (s cronSource) load(desc store.Description) (*crontab.File, error) {
	file, err := crontab.Load(s.path, s.options)
	if err != nil {
		return nil, err
	}
	return file, s.validate(file, desc)
}

// validate returns an error for each job that a scheduler would reject. It adds the jobs to a
// scheduler that never runs, because [core.Scheduler.Sync] applies the valid part of an invalid list.
func (s cronSource) validate(file *crontab.File, desc store.Description) error {
	trial, err := core.New(describedStore{desc: desc}, core.Options{})
	if err != nil {
		return err
	}
	var errs []error
	for _, job := range file.Jobs {
		if job.Command == "" {
			errs = append(errs, s.errorAt(job, fmt.Errorf("job %q has no command; add one, or remove the job", job.Name)))
		} else if err := trial.Add(schedulerJob(job, func(context.Context, core.Run) error { return nil })); err != nil {
			errs = append(errs, s.errorAt(job, err))
		}
	}
	return errors.Join(errs...)
}

// checkUsers returns an error for each user as whom this process cannot run commands.
func (s cronSource) checkUsers(file *crontab.File) error {
	var errs []error
	checked := map[string]bool{"": true}
	for _, job := range file.Jobs {
		if checked[job.User] {
			continue
		}
		checked[job.User] = true
		if err := shell.CheckUser(job.User); err != nil {
			errs = append(errs, s.errorAt(job, err))
		}
	}
	return errors.Join(errs...)
}

// errorAt prefixes err with the job's position in the file.
func (s cronSource) errorAt(job crontab.Job, err error) error {
	if job.Line == 0 {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	return fmt.Errorf("%s:%d: %w", s.path, job.Line, err)
}

// describedStore is a store that supports only Describe.
type describedStore struct {
	store.Store
	desc store.Description
}

func (s describedStore) Describe(context.Context) (store.Description, error) { return s.desc, nil }

// killDelay returns the time between SIGTERM and SIGKILL for the job's command.
func killDelay(job crontab.Job) time.Duration {
	return cmp.Or(job.Timing.StopTimeout, defaultKillDelay)
}

// schedulerJob converts a job of the file, given the handler that runs its command once.
func schedulerJob(job crontab.Job, handler core.Handler) core.Job {
	timing := job.Timing
	if wait := killDelay(job); wait > 0 && wait <= store.MaxBound { // validation reports other values
		timing.StopTimeout = wait + killMargin
	}
	if job.Retries > 0 {
		handler = core.Retry(1+job.Retries, job.RetryDelay, handler)
	}
	return core.Job{
		Name: job.Name, Schedule: job.Schedule, Start: job.Start, End: job.End,
		Handler: handler, Timeout: job.Timeout, Timing: timing,
		// Once the lease has expired, another host may start the job, and few commands check the token.
		OnUnconfirmed: core.CancelHandler,
	}
}

// commandHandler returns a handler that runs the job's command. Later sources of variables override
// earlier ones: the base environment, the file, and the run.
func commandHandler(runner *shell.Runner, job crontab.Job, inherited []string) core.Handler {
	return func(ctx context.Context, run core.Run) error {
		return runner.Run(ctx, shell.Command{
			Job: job.Name, Script: job.Command, Shell: job.Shell, User: job.User, KillAfter: killDelay(job),
			Env: slices.Concat(baseEnv(job, inherited), job.Env, runEnv(run)),
		})
	}
}

// baseEnv returns the environment to which the variables of the file and the run are added. A
// command of another user starts with a clean environment, as in cron, because the variables of this
// process may be secrets. Package shell adds HOME, LOGNAME and USER.
func baseEnv(job crontab.Job, inherited []string) []string {
	if job.User == "" {
		return inherited
	}
	if self, err := user.Current(); err == nil && self.Username == job.User {
		return inherited
	}
	env := []string{"SHELL=" + job.Shell, "PATH=/usr/bin:/bin"}
	for _, entry := range inherited {
		if strings.HasPrefix(entry, "TZ=") || strings.HasPrefix(entry, "LANG=") {
			env = append(env, entry)
		}
	}
	return env
}

// runEnv returns the variables that describe a run to its command.
func runEnv(run core.Run) []string {
	return []string{
		"ANARCHON_JOB=" + run.Job,
		"ANARCHON_SLOT=" + run.ScheduledAt.UTC().Format(time.RFC3339Nano),
		"ANARCHON_ATTEMPT=" + strconv.Itoa(run.Attempt),
		"ANARCHON_TOKEN=" + strconv.FormatInt(int64(run.Token), 10),
	}
}
