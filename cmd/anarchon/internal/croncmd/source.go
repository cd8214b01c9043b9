package croncmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/shell"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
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
