package operatorcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// pauseAll pauses the namespace for length, or indefinitely if length is 0.
func (o *invocation) pauseAll(ctx context.Context, length time.Duration, opts operator.PauseAllOptions) error {
	inv, err := o.readNamespace(ctx)
	if err != nil {
		return err
	}
	if err := o.confirm(fmt.Sprintf("Pause all jobs of %s %s?", o.namespaceText(), pauseLengthText(length))); err != nil {
		return err
	}
	wait := !opts.NoWait
	opts.NoWait = true // print the result first
	res, err := o.control().PauseAll(ctx, length, opts)
	o.warnOldPlugins(&inv, res.Jobs)
	if err := o.printAll(res, err); err != nil {
		return err
	}
	o.warnShortPauses(slices.DeleteFunc(slices.Clone(res.Kept), func(job string) bool {
		return inv.States[job].Pause.Until >= res.Pause.Until
	}))
	if res.AlreadyPaused {
		o.warn("all jobs were already paused for longer; to shorten the pause, run anarchon resume -all first")
	}
	effectiveAt := output.FormatTime((res.EffectiveAt+999)/1000*1000, o.loc) // rounded up to a second
	switch {
	case !res.Namespace:
		o.warn("this store keeps no control records, so jobs that never ran or are deployed later are not paused; update the plugin and the store's schema")
		if len(res.Jobs) == 0 {
			return o.printResult("No jobs to pause: the store has no jobs, or all are already paused.", "", nil)
		}
	case !res.NeedsWait():
		delayed := "jobs that the store does not know yet"
		if opts.NoMarks {
			delayed = "any job"
		}
		o.warn("instances need up to %s to see the pause, so %s may still run during it", control.PauseDelay, delayed)
	case !wait:
		o.warn("every instance will have seen the pause by %s", effectiveAt)
	default:
		o.warn("waiting %s until every instance has seen the pause", control.PauseDelay)
		if res.Wait(ctx); !res.Effective {
			return fmt.Errorf("the wait was interrupted; the pause is stored, and every instance will have seen it by %s", effectiveAt)
		}
	}
	return nil
}

func (o *invocation) resumeAll(ctx context.Context) error {
	if _, err := o.readNamespace(ctx); err != nil {
		return err
	}
	if err := o.confirm(fmt.Sprintf("Resume all jobs of %s, except those paused by name?", o.namespaceText())); err != nil {
		return err
	}
	res, err := o.control().ResumeAll(ctx)
	if len(res.Kept) > 0 {
		o.warn("not resumed, because they were paused by name: %s", jobList(res.Kept))
	}
	if err == nil && !res.Namespace && len(res.Jobs) == 0 {
		return o.printResult("Nothing to resume: no pause of all jobs is active.", "", nil)
	}
	return o.printAll(res, err)
}

// printAll prints what pausing or resuming all jobs has changed, and returns the operation's error.
func (o *invocation) printAll(res operator.AllResult, err error) error {
	if err = o.printPauses(res.Jobs, err); !res.Namespace {
		return err
	}
	text := "resumed"
	if res.Pause.By != "" {
		text = output.PauseText(res.Pause, o.loc)
	}
	if o.json { // scripts expect one job on each line of standard output
		o.warn("all jobs: %s", text)
	}
	return errors.Join(err, o.printResult("All jobs: "+text, "", nil))
}
