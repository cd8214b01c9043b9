package operatorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// CloseCommand returns the command close.
func CloseCommand() *cobra.Command {
	return endCommand(closing, &cobra.Command{
		Use:   "close JOB …",
		Short: "Close failed or missed slots, and runs without a holder",
		Long: `Ends everything for which a job needs attention (lease stores only): the slots that have
failed or were missed since its last success, a waiting retry, and runs that no instance
holds. A closed slot never starts by itself, but trigger -slot can run it. The history
shows who closed it and why. A later failure or missed slot alerts again.

An overdue slot is closed only when nothing older is open, so closing yesterday's failure
never drops today's slot. A retry that is already due can still start once. Runs in
progress continue, and the command fails while a retry is running or a manual run is
requested.

A pattern ends only the runs that no instance holds, such as those of a job that was
renamed or removed.

The command exits with 1 if there is nothing to close.`,
		Example: `  # End the alert for a failure that needs no repeat
  anarchon close -store sqlite:jobs.db newsletter -why "one address bounced"

  # Close the runs that a job left behind when it was renamed
  anarchon close -store sqlite:jobs.db invoices/old-name`,
	})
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

// jobToClose is a job that has slots to close.
type jobToClose struct {
	overview.OpenSlots
	name string
}

// close ends runs, which have no holder and which lines describe, and closes the slots of the jobs that args name
// exactly. A pattern closes no slots, because a script that cleans up abandoned runs must not end alerts.
func (call *invocation) close(ctx context.Context, args, jobs []string, runs []store.UnfinishedRun, lines []string) error {
	named := slices.DeleteFunc(slices.Clone(jobs), func(job string) bool { return !slices.Contains(args, job) })
	found, findErr := call.findSlotsToClose(ctx, named, runs)
	for _, j := range found {
		lines = append(lines, call.describeSlots(j))
	}

	if len(lines) == 0 {
		hint := "there is no failed or missed slot either"
		if len(named) < len(jobs) {
			hint = "a pattern closes no slots, so name each job whose slot failed or was missed"
		}
		return cmp.Or(findErr, errors.New(call.inNamespace(jobList(args)+" has no run to close")+"; "+hint))
	}
	if err := call.confirm(strings.Join(lines, "\n") + "\nClose?"); err != nil {
		return err
	}

	errs := []error{findErr}
	for _, res := range call.control().CloseRuns(ctx, runs) {
		errs = append(errs, call.printEnded(closing, res))
	}
	for _, j := range found {
		errs = append(errs, call.closeSlots(ctx, j))
	}
	return errors.Join(errs...)
}

// findSlotsToClose returns those of the named jobs that have slots to close, also with an error for others.
// abandoned holds the runs without a holder.
func (call *invocation) findSlotsToClose(ctx context.Context, names []string, abandoned []store.UnfinishedRun) ([]jobToClose, error) {
	if len(names) == 0 { // List would return all jobs
		return nil, nil
	}
	jobs, err := overview.List(ctx, call.store, names)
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

		open, err := call.readOpenSlots(ctx, j)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", textutil.Sanitize(j.Job), err))
		} else if open.HasSlots() {
			found = append(found, jobToClose{OpenSlots: open, name: j.Job})
		}
	}
	return found, errors.Join(errs...)
}

// readOpenSlots returns what closing the job ends, and warns about what it does not end.
func (call *invocation) readOpenSlots(ctx context.Context, j *overview.Job) (overview.OpenSlots, error) {
	evidence, err := j.ReadEvidence(ctx, call.store)
	if err != nil {
		return overview.OpenSlots{}, err
	}
	j.Classify(evidence)
	open, err := j.SlotsToClose(evidence, store.Forever)
	if err != nil {
		return open, err
	}

	name := textutil.Sanitize(j.Job)
	if slot, fate := j.OverdueLeftOpen(&open); slot != 0 {
		text := fmt.Sprintf("the overdue slot %s %s", output.FormatTime(slot, call.loc), fate)
		if open.Last == 0 {
			return open, operator.Refusal(text)
		}
		call.warn("%s: %s", name, text)
	}

	if c := j.CurrentClosure(); c != nil && open.Last == 0 {
		call.warn("%s: the slots were already closed by %s", name, textutil.Sanitize(c.Requester()))
	}
	return open, nil
}

// closeSlots closes the slots of one job, and prints that.
func (call *invocation) closeSlots(ctx context.Context, j jobToClose) error {
	closedAt, err := call.control().CloseSlots(ctx, j.name, j.First, j.Last)
	if errors.Is(err, operator.ErrRefused) { // the text has another operator's name and reason
		err = operator.Refusal(textutil.Sanitize(err.Error()))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", textutil.Sanitize(j.name), err)
	}

	result := j.toJSON(closedAt)
	text := call.describeSlots(j) + ": " + call.inNamespace("closed")
	switch {
	case result.RetryMayStart:
		text += fmt.Sprintf("; retry %d was already due, so it can still start once; to end it then%s: %s",
			j.Retry.Number, call.sameStore, output.StopCommand(string(call.namespace), j.name))
	case j.Retry != nil:
		text += fmt.Sprintf("; retry %d will not run", j.Retry.Number)
	case j.Overdue != 0:
		text += "; the slot will not run"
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
		parts = append(parts, fmt.Sprint("waiting retry ", j.Retry.Number))
	}
	if j.Overdue != 0 {
		addRange("overdue", j.Overdue, j.Overdue)
	}
	return textutil.Sanitize(j.name) + ", " + strings.Join(parts, " and ")
}

func (j jobToClose) toJSON(closedAt int64) closedSlotsJSON {
	result := closedSlotsJSON{Job: j.name, RetryMayStart: j.RetryMayStart(closedAt)}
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
