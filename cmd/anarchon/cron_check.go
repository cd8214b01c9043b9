package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// checkedRuns is how many upcoming runs -check prints for each job.
const checkedRuns = 3

// checkCrontab validates the file and prints its jobs. It neither opens nor creates a store.
func checkCrontab(cmd *cobra.Command, source cronSource, storeGiven bool) error {
	file, err := source.load(permissiveStore)
	if errors.As(err, new(*fs.PathError)) {
		return cli.Usage(err)
	}
	if err != nil {
		return errors.New(err.Error()) // a failed check, even if err matches store.ErrInvalid
	}
	for _, warning := range checkWarnings(source, file) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
	out, now := cmd.OutOrStdout(), time.Now()
	for _, job := range file.Jobs {
		printNextRuns(out, job, source.options.Zone, now)
	}
	fmt.Fprintf(out, "%s is valid. Jobs: %d. Time zone: %s.\n", source.path, len(file.Jobs), describeZones(file, now))
	if path, err := defaultDatabase(source.path); err == nil && !storeGiven {
		fmt.Fprintf(out, "Without -store, the jobs cover this host only. To list their runs: anarchon runs %s\n", databaseFlag(path))
	}
	return nil
}

// checkWarnings returns the warnings about a valid file. An unusable user is only a warning, because
// a file is often checked on another machine, or by another user, than the one that runs it.
func checkWarnings(source cronSource, file *crontab.File) []string {
	warnings := file.Warnings
	for _, job := range file.Jobs {
		_, timing, _ := core.CheckTiming(job.Timing, job.Schedule.MinGap(), permissiveStore) // load has reported the errors
		for _, text := range timing {
			warnings = append(warnings, source.errorAt(job, errors.New(text)).Error())
		}
	}
	if err := source.checkUsers(file); err != nil {
		warnings = append(warnings, err.Error())
	}
	return warnings
}

// printNextRuns prints a job's name, schedule and next runs, in the schedule's zone if it has one.
func printNextRuns(out io.Writer, job crontab.Job, zone *time.Location, now time.Time) {
	if s, ok := job.Schedule.(*cron.Schedule); ok {
		zone = s.Location()
	}
	var window control.Window
	if !job.Start.IsZero() {
		window.Start = job.Start.UnixMilli()
	}
	if !job.End.IsZero() {
		window.End = job.End.UnixMilli()
	}
	fmt.Fprintf(out, "%s: %s\n", sanitize(job.Name), job.Schedule)
	slots := overview.After(overview.Within(job.Schedule, window), now, checkedRuns)
	for _, slot := range slots {
		fmt.Fprintf(out, "  %s\n", slot.In(zone).Format(slotLayout))
	}
	if len(slots) == 0 {
		fmt.Fprintln(out, "  no scheduled runs")
	}
}
