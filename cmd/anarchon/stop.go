package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// endAction is a way to end runs manually. done is its name in the output.
type endAction struct{ verb, done, errorPrefix string }

var (
	stopping = endAction{"Stop", "stopped", store.StoppedBy} // ends runs that hold a lease
	closing  = endAction{"Close", "closed", store.ClosedBy}  // ends runs that are waiting for a takeover
)

func stopCommand() *cobra.Command {
	return endCommand(stopping, &cobra.Command{
		Use:   "stop JOB …",
		Short: "Stop a job's runs in progress",
		Long: `Ends a job's runs in progress and records them as interrupted (lease backends only). The
runner notices at its next heartbeat and cancels the handler's context. A stopped run is
not taken over. The next slot runs as usual; to prevent that, use anarchon pause.`,
		Example: `  anarchon stop -config path=jobs.db reindex -why "it fills the disk"`,
	})
}

func closeCommand() *cobra.Command {
	return endCommand(closing, &cobra.Command{
		Use:   "close JOB …",
		Short: "Close unfinished runs that no instance takes over, such as those of a renamed job",
		Long: `Ends a job's unfinished runs that no instance holds (lease backends only). Such runs
crashed or were handed over, and wait for an instance that has the job. If the job was
renamed or removed, they would wait forever.`,
		Example: `  anarchon close -config path=jobs.db invoices/old-name`,
	})
}

func endCommand(how endAction, cmd *cobra.Command) *cobra.Command {
	var o operator
	cmd.Args = o.requireJobs
	cmd.Flags().StringVar(&o.why, "why", "", "the reason, recorded in the history")
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.end(ctx, how, jobs) })
}

// end ends the unfinished runs that the action applies to and warns about the others.
func (o *operator) end(ctx context.Context, how endAction, jobs []string) error {
	unfinished, err := overview.Unfinished(ctx, o.store, jobs...)
	if err != nil {
		return err
	}
	var runs []store.UnfinishedRun
	var lines []string
	for _, r := range unfinished {
		about := fmt.Sprintf("%s, slot %s, attempt %d", sanitize(r.Job), formatTime(r.Slot, o.loc), r.Attempt)
		switch held := r.Open && r.Left > 0; {
		case held == (how == stopping):
			runs = append(runs, r)
			lines = append(lines, about+" on "+sanitize(r.Holder))
		case !held:
			o.warn("%s waits for an instance to take it over; to end it: anarchon close", about)
		default:
			o.warn("%s is held by %s; to end it: anarchon stop", about, sanitize(r.Holder))
		}
	}
	if len(runs) == 0 {
		return fmt.Errorf("%s has no run to %s", jobList(jobs), strings.ToLower(how.verb))
	}
	if err := o.confirm(fmt.Sprintf("%s\n%s?", strings.Join(lines, "\n"), how.verb)); err != nil {
		return err
	}
	var errs []error
	for _, r := range runs {
		errs = append(errs, o.endRun(ctx, how, r))
	}
	return errors.Join(errs...)
}

// endRun ends a run as interrupted, unless it has already ended, and prints the result.
func (o *operator) endRun(ctx context.Context, how endAction, r store.UnfinishedRun) error {
	reason := how.errorPrefix + o.by
	if o.why != "" {
		reason += ": " + o.why
	}
	ended, err := store.EndRun(ctx, o.store, r, o.by, reason)
	text := how.done
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", sanitize(r.Job), err)
	case !ended:
		text = "the run has already ended or was taken over; see anarchon runs"
	case how == stopping:
		text += "; " + sanitize(r.Holder) + " will notice at its next heartbeat"
	}
	return o.printResult(fmt.Sprintf("%s, slot %s: %s", sanitize(r.Job), formatTime(r.Slot, o.loc), text), how.done, struct {
		overview.UnfinishedJSON
		Ended bool `json:"ended"` // false if the run had already ended or was taken over
	}{overview.JSONOfUnfinished(r), ended})
}
