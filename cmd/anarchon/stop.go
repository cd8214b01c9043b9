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

// ending is a way to end runs by hand; done is its word in the output.
type ending struct{ verb, done, errorPrefix string }

var (
	stopping = ending{"Stop", "stopped", store.StoppedBy} // those that are held
	closing  = ending{"Close", "closed", store.ClosedBy}  // those that wait for an instance
)

func stopCommand() *cobra.Command {
	return endCommand(stopping, &cobra.Command{
		Use:   "stop JOB …",
		Short: "Stop the runs of a job that are under way",
		Long: `Ends the runs of a job that are under way, as interrupted (lease backends). Their runner
hears of it at its next heartbeat, and cancels the handler's context. Nobody takes such a
run over; the next slot runs as ever. To keep it from that: anarchon pause.`,
		Example: `  anarchon stop -config path=jobs.db reindex -why "it fills the disk"`,
	})
}

func closeCommand() *cobra.Command {
	return endCommand(closing, &cobra.Command{
		Use:   "close JOB …",
		Short: "Close unfinished runs of a job that nobody takes over, such as a renamed job's",
		Long: `Ends the unfinished runs of a job that no instance holds: they crashed or were handed over,
and wait for an instance that knows the job (lease backends). If there is none, since the
job was renamed or removed, they would wait for ever.`,
		Example: `  anarchon close -config path=jobs.db invoices/old-name`,
	})
}

func endCommand(how ending, cmd *cobra.Command) *cobra.Command {
	var o operator
	cmd.Args = o.someJobs
	cmd.Flags().StringVar(&o.why, "why", "", "the reason, which the history keeps")
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.end(ctx, how, jobs) })
}

// end ends the runs that it is about, and names the others.
func (o *operator) end(ctx context.Context, how ending, jobs []string) error {
	unfinished, err := overview.Unfinished(ctx, o.store, jobs...)
	if err != nil {
		return err
	}
	var runs []store.UnfinishedRun
	var lines []string
	for _, r := range unfinished {
		about := fmt.Sprintf("%s, slot %s, attempt %d", plain(r.Job), when(r.Slot, o.loc), r.Attempt)
		switch held := r.Open && r.Left > 0; {
		case held == (how == stopping):
			runs = append(runs, r)
			lines = append(lines, about+" on "+plain(r.Holder))
		case !held:
			o.warn("%s waits for an instance to take it over; to end it: anarchon close", about)
		default:
			o.warn("%s is held by %s; to end it: anarchon stop", about, plain(r.Holder))
		}
	}
	if len(runs) == 0 {
		return fmt.Errorf("no run of %s is there to %s", jobList(jobs), strings.ToLower(how.verb))
	}
	if err := o.agreed(fmt.Sprintf("%s\n%s?", strings.Join(lines, "\n"), how.verb)); err != nil {
		return err
	}
	var errs []error
	for _, r := range runs {
		errs = append(errs, o.endRun(ctx, how, r))
	}
	return errors.Join(errs...)
}

// endRun ends a run as interrupted, unless it ended otherwise meanwhile, and tells so.
func (o *operator) endRun(ctx context.Context, how ending, r store.UnfinishedRun) error {
	reason := how.errorPrefix + o.by
	if o.why != "" {
		reason += ": " + o.why
	}
	ended, err := store.EndRun(ctx, o.store, r, o.by, reason)
	text := how.done
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", plain(r.Job), err)
	case !ended:
		text = "it has ended meanwhile, or was taken over; see anarchon runs"
	case how == stopping:
		text += "; " + plain(r.Holder) + " hears of it at its next heartbeat"
	}
	return o.tell(fmt.Sprintf("%s, slot %s: %s", plain(r.Job), when(r.Slot, o.loc), text), how.done, struct {
		overview.UnfinishedJSON
		Ended bool `json:"ended"` // false: it had ended by itself, or was taken over
	}{overview.JSONOfUnfinished(r), ended})
}
