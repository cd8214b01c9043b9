package croncmd

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
)

// load reads the file, and fails unless this process can run every job in it.
func (d *cronDaemon) load() (*crontab.File, error) {
	file, err := d.source.load(d.desc)
	if file == nil {
		return nil, err
	}
	return file, errors.Join(err, d.source.checkUsers(file))
}

// applyFirst validates the file for the store, if the store responds, and applies the file.
func (d *cronDaemon) applyFirst(ctx context.Context, file *crontab.File) error {
	if d.refreshDescription(ctx) {
		if err := d.source.validate(file, d.desc); err != nil {
			return err
		}
		d.warnAboutZones(ctx, file) // before the scheduler overwrites the stored definitions
	}
	if err := d.apply(file); err != nil {
		return err
	}
	d.log.Info("crontab loaded", "file", d.source.path, "jobs", len(file.Jobs), "zone", describeZones(file, d.source.options.Zone, time.Now()))
	return nil
}

// apply replaces the scheduler's jobs with the jobs of a validated file.
func (d *cronDaemon) apply(file *crontab.File) error {
	for _, warning := range file.Warnings {
		d.log.Warn("crontab warning", "warning", warning)
	}
	jobs := make([]core.Job, len(file.Jobs))
	for i, job := range file.Jobs {
		jobs[i] = d.commandJob(job)
	}
	d.jobs = file.Jobs
	return d.scheduler.Sync("", jobs)
}

// reloadOnSignal reloads the file for each signal until ctx is done.
func (d *cronDaemon) reloadOnSignal(ctx context.Context, signals <-chan os.Signal) {
	for {
		select {
		case <-signals:
			d.reload(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// reload applies the file if all of it is valid and no command would move to another generated name.
func (d *cronDaemon) reload(ctx context.Context) {
	d.refreshDescription(ctx)
	previous := d.jobs
	file, err := d.load()
	if err == nil {
		err = d.source.checkRenames(previous, file.Jobs)
	}
	if err != nil {
		d.log.Error("crontab not reloaded: the previous jobs remain", "file", d.source.path, "err", err)
		return
	}
	added, removed := listNames(namesOnlyIn(file.Jobs, previous)), listNames(namesOnlyIn(previous, file.Jobs))
	switch err := d.apply(file); {
	case err == nil:
		d.log.Info("crontab reloaded", "file", d.source.path, "jobs", len(file.Jobs), "zone", describeZones(file, d.source.options.Zone, time.Now()),
			"added", added, "removed", removed)
	case !errors.Is(err, core.ErrStopped): // the scheduler has read a description that this goroutine could not
		d.log.Error("crontab reloaded in part: some jobs do not suit the store", "file", d.source.path, "err", err,
			"added", added, "removed", removed)
	}
}
