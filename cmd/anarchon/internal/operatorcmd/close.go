package operatorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// CloseCommand returns the command close.
func CloseCommand() *cobra.Command {
	var call invocation
	var slot string
	cmd := call.endCommand(closing, &cobra.Command{
		Use:   "close JOB …",
		Short: "Close failed or missed slots, and runs without a holder",
		Long: `Ends everything for which a job needs attention (lease stores only): the slots that have
failed or were missed since its last success, a waiting retry, and runs that no instance
holds. A closed slot never starts by itself, but trigger -slot can run it. The history
shows who closed it and why. A later failure or missed slot alerts again.

An overdue slot, which can still be caught up, is closed only if -slot names it, so the
command is safe to repeat. A running instance can still start an overdue slot or a retry
that is already due, within about a minute. Runs in progress continue, and the command
fails while a retry is running or a manual run is requested.

A pattern ends only the runs that no instance holds, such as those of a job that was
renamed or removed.

The command exits with 1 if there is nothing to close, or if an instance takes a run over
first.`,
		Example: `  # End the alert for a failure that needs no repeat
  anarchon close -store sqlite:jobs.db newsletter -why "one address bounced"

  # Keep an overdue slot from running
  anarchon close -store sqlite:jobs.db newsletter -why "sent manually" \
    -slot "2026-03-05 02:30"

  # Close the runs that a job left behind when it was renamed
  anarchon close -store sqlite:jobs.db invoices/old-name`,
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if !cmd.Flags().Changed("slot") {
				return nil
			}
			if len(args) > 1 {
				return cli.Usagef("-slot needs one job, but there are %d", len(args))
			}
			call.closeUpTo, err = parseSlot(slot, call.loc)
			return err
		},
	})

	cmd.Flags().StringVar(&slot, "slot", "", "close this slot, even if it is overdue, and all older ones: "+
		"a `time` such as \"2026-03-05 02:30\" in the zone of -tz, or as the commands and logs print it")
	return cmd
}

// closedSlotsJSON is the result of closing a job's slots.
type closedSlotsJSON struct {
	Job         string      `json:"job"`
	Failed      []time.Time `json:"failed,omitempty"`
	FirstMissed time.Time   `json:"firstMissed,omitzero"`
	LastMissed  time.Time   `json:"lastMissed,omitzero"`
	Overdue     time.Time   `json:"overdue,omitzero"`
	Retry       int         `json:"retry,omitempty"` // the number of the waiting retry
	// RetryMayStart is true if that retry was already due.
	RetryMayStart bool `json:"retryMayStart,omitempty"`
}

// jobToClose is a job with what closing it ends.
type jobToClose struct {
	overview.OpenSlots
	job *overview.Job
}

// close ends runs, which have no holder and which lines describe, and closes the slots of the jobs that args name
// exactly. A pattern closes no slots, because a script that cleans up abandoned runs must not end alerts.
func (call *invocation) close(ctx context.Context, args, jobs []string, runs []store.UnfinishedRun, lines []string) error {
	upTo := map[string]int64{}
	for _, job := range jobs {
		if slices.Contains(args, job) {
			upTo[job] = cmp.Or(call.closeUpTo, store.Forever)
		}
	}
	isPattern := len(upTo) < len(jobs)
	if isPattern && call.closeUpTo != 0 {
		return cli.Usagef("-slot needs the name of a job, but %s is a pattern", jobList(args))
	}

	named, findErr := call.findSlotsToClose(ctx, upTo, runs)
	if call.closeUpTo != 0 && (len(named) == 0 || !named[0].Includes(call.closeUpTo)) {
		return cmp.Or(findErr, call.slotIsNotOpen(args[0], named))
	}

	var found []jobToClose
	shownUpTo := map[string]int64{}
	for _, j := range named {
		if j.HasSlots() {
			found = append(found, j)
			shownUpTo[j.job.Job] = j.Last
			lines = append(lines, call.describeSlots(j))
		}
	}

	if len(lines) == 0 {
		return cmp.Or(findErr, call.nothingToClose(args, named, isPattern))
	}
	if err := call.confirm(strings.Join(lines, "\n") + "\nClose?"); err != nil {
		return err
	}

	var rereadErr error
	if call.prompts() { // a run may have started while the prompt was open
		found, rereadErr = call.findSlotsToClose(ctx, shownUpTo, runs)
	}
	closeErr := call.closeConfirmed(ctx, found, shownUpTo, runs)

	for _, j := range named {
		if note := call.overdueNote(j); note != "" && closeErr == nil {
			call.warn("%s: %s", textutil.Sanitize(j.job.Job), note)
		}
	}
	return errors.Join(findErr, rereadErr, closeErr)
}

// closeConfirmed ends the runs, and closes the slots of found. upTo holds the last slot that was shown of each job.
func (call *invocation) closeConfirmed(ctx context.Context, found []jobToClose, upTo map[string]int64, runs []store.UnfinishedRun) error {
	var errs []error
	keepsRun := map[string]bool{}
	for _, res := range call.control().CloseRuns(ctx, runs) {
		errs = append(errs, call.printEnded(ctx, closing, res))
		if !res.Stopped {
			keepsRun[res.Run.Job] = true
		}
	}

	for _, j := range found {
		err := error(overview.ErrClosingOutdated)
		if j.HasSlots() && j.Reaches(upTo[j.job.Job]) && !keepsRun[j.job.Job] {
			err = call.closeSlots(ctx, j)
		} else if c := j.job.Record.Closures.Find(upTo[j.job.Job], 0); c != nil {
			err = call.control().ConfirmClosure(c)
		}
		errs = append(errs, jobError(j.job.Job, err))
	}
	return errors.Join(errs...)
}

// jobError adds the job's name to err, which may be nil.
func jobError(job string, err error) error {
	if refusal, ok := errors.AsType[operator.Refusal](err); ok { // the text may have another operator's name and reason
		err = operator.Refusal(textutil.Sanitize(string(refusal)))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", textutil.Sanitize(job), err)
	}
	return nil
}

// findSlotsToClose returns the jobs of upTo, except those for which it returns an error. abandoned holds the runs
// without a holder.
func (call *invocation) findSlotsToClose(ctx context.Context, upTo map[string]int64, abandoned []store.UnfinishedRun) ([]jobToClose, error) {
	if len(upTo) == 0 { // List would return all jobs
		return nil, nil
	}
	jobs, err := overview.List(ctx, call.store, slices.Sorted(maps.Keys(upTo)))
	if errors.Is(err, store.ErrUnsupported) { // such a store reports no failed slots either
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var found []jobToClose
	var errs []error
	for i := range jobs {
		j := &jobs[i]
		j.Running = slices.DeleteFunc(slices.Clone(abandoned), func(r store.UnfinishedRun) bool { return r.Job != j.Job })

		open, err := j.ReadSlotsToClose(ctx, call.store, upTo[j.Job])
		if err != nil {
			errs = append(errs, jobError(j.Job, err))
		} else {
			found = append(found, jobToClose{OpenSlots: open, job: j})
		}
	}
	return found, errors.Join(errs...)
}

// nothingToClose returns the error for jobs that have nothing to close. named holds those that args name exactly.
func (call *invocation) nothingToClose(args []string, named []jobToClose, isPattern bool) error {
	var reasons []error
	for _, j := range named {
		if c := j.job.CurrentClosure(); c != nil {
			reasons = append(reasons, alreadyClosed(j.job.Job, c))
		}
		if note := call.overdueNote(j); note != "" {
			reasons = append(reasons, jobError(j.job.Job, errors.New(note)))
		}
	}

	text := call.inNamespace(jobList(args) + " has no run to close")
	switch {
	case isPattern:
		reasons = append(reasons, errors.New(text+"; a pattern closes no slots, so name each job whose slot failed or was missed"))
	case len(reasons) == 0:
		return errors.New(text + "; no failed or missed slot needs attention either")
	}
	return errors.Join(reasons...)
}

func alreadyClosed(job string, c *control.Closure) error {
	return jobError(job, operator.Refusal("the slots were already closed by "+c.Requester()))
}

// slotIsNotOpen returns the error for a -slot that closing would not end. named holds the job, unless the store
// cannot report it.
func (call *invocation) slotIsNotOpen(job string, named []jobToClose) error {
	text := fmt.Sprintf("slot %s is not overdue, and no failure or missed slot of that time needs attention; see anarchon runs",
		output.FormatTime(call.closeUpTo, call.loc))
	for _, j := range named {
		if c := j.job.Record.Closures.Find(call.closeUpTo, 0); c != nil {
			return alreadyClosed(job, c)
		}
		if w := j.job.Waiting; w != nil && w.Slot == call.closeUpTo {
			text = "the slot is due, but not older than the job's MaxLate yet; close it once it is, and pause the job until then"
		} else if note := call.overdueNote(j); note != "" {
			text += "; " + note
		}
	}
	return jobError(job, errors.New(text))
}

// overdueNote explains an overdue slot that stays open, or returns "".
func (call *invocation) overdueNote(j jobToClose) string {
	slot := j.job.OverdueLeftOpen(&j.OpenSlots)
	if slot == 0 {
		return ""
	}

	command := output.CloseSlotCommand(string(call.namespace), j.job.Job, slot)
	return fmt.Sprintf("the overdue slot %s %s; to prevent that%s:\n\t%s", output.FormatTime(slot, call.loc), overview.OverdueStaysOpen, call.sameStore, command)
}

// closeSlots closes the slots of one job, and prints that.
func (call *invocation) closeSlots(ctx context.Context, j jobToClose) error {
	closedAt, err := call.control().CloseSlots(ctx, j.job.Job, j.SlotRange)
	if err != nil {
		return err
	}

	result := j.toJSON(closedAt)
	text := call.describeSlots(j) + ": " + call.inNamespace("closed")
	switch {
	case result.RetryMayStart:
		text += fmt.Sprintf("; retry %d was already due, so a running instance can still start it within about a minute; "+
			"if anarchon runs then shows it, end it with anarchon stop", j.Retry.Number)
	case j.Retry != nil:
		text += fmt.Sprintf("; retry %d will not run", j.Retry.Number)
	case j.Overdue != 0:
		text += "; the overdue slot " + overview.OverdueIsClosed
	}
	return call.printResult(text, "closedSlots", result)
}

// describeSlots returns the job's name and its slots, as in "mail, failed slot 2027-03-01 03:00:00".
func (call *invocation) describeSlots(j jobToClose) string {
	format := output.TimeFormat(call.loc)
	var parts []string
	addRange := func(kind string, first, last int64) {
		if first == last {
			parts = append(parts, kind+" slot "+format(last))
		} else {
			parts = append(parts, kind+" slots "+format(first)+" to "+format(last))
		}
	}

	if n := len(j.Failed); n > 0 {
		addRange("failed", j.Failed[0], j.Failed[n-1])
	}
	if j.LastMissed != 0 {
		addRange("missed", j.FirstMissed, j.LastMissed)
	}
	if j.Retry != nil {
		parts = append(parts, fmt.Sprint("pending retry ", j.Retry.Number))
	}
	if j.Overdue != 0 {
		addRange("overdue", j.Overdue, j.Overdue)
	}
	return textutil.Sanitize(j.job.Job) + ", " + strings.Join(parts, " and ")
}

func (j jobToClose) toJSON(closedAt int64) closedSlotsJSON {
	result := closedSlotsJSON{Job: j.job.Job, RetryMayStart: j.RetryMayStart(closedAt)}
	for _, slot := range j.Failed {
		result.Failed = append(result.Failed, store.Time(slot))
	}
	if j.LastMissed != 0 {
		result.FirstMissed = store.Time(j.FirstMissed)
		result.LastMissed = store.Time(j.LastMissed)
	}
	if j.Retry != nil {
		result.Retry = j.Retry.Number
	}
	if j.Overdue != 0 {
		result.Overdue = store.Time(j.Overdue)
	}
	return result
}
