package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/overview"
)

func pauseCommand() *cobra.Command {
	var (
		o    operator
		span time.Duration
	)
	cmd := &cobra.Command{
		Use:   "pause JOB …",
		Short: "Pause jobs on all instances",
		Long: `Records a pause in the store (lease backends only). While a job is paused, no new run
starts and no crashed run is taken over; runs in progress continue. Slots that fall due
are skipped and not caught up. The pause survives restarts and deploys.

With -all it pauses every job in the store that is not already paused.

Plugins of version 0.1 ignore pauses. The command warns if a job's last run appears to
have used one.`,
		Example: `  anarchon pause -config path=jobs.db invoices/nightly -for 2h -why "the mail relay is down"
  anarchon pause -config path=jobs.db -all -why "moving the database"`,
		Args: o.requireJobs,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if o.why == "" {
				return cli.Usagef("--why is required: give a reason for the pause")
			}
			if span < time.Second && cmd.Flags().Changed("for") {
				return cli.Usagef("-for is %v; it must be at least 1s; omit it to pause indefinitely", span)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.all, "all", false, "all jobs of the store")
	f.DurationVar(&span, "for", 0, "length of the pause, such as 2h; default: until resumed")
	f.StringVar(&o.why, "why", "", "the reason, at most 500 bytes; required")
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.pause(ctx, jobs, span) })
}

func resumeCommand() *cobra.Command {
	var o operator
	cmd := &cobra.Command{
		Use:   "resume JOB …",
		Short: "Resume paused jobs",
		Long: `Resumes jobs from their next slot. Slots that fell due during the pause are not caught up.

With -all it resumes the jobs paused by pause -all; jobs paused by name stay paused.`,
		Example: `  anarchon resume -config path=jobs.db invoices/nightly
  anarchon resume -config path=jobs.db -all`,
		Args: o.requireJobs,
	}
	cmd.Flags().BoolVar(&o.all, "all", false, "all jobs that pause -all has paused")
	return o.command(cmd, o.resume)
}

// pause pauses jobs for span, or indefinitely if span is 0.
func (o *operator) pause(ctx context.Context, names []string, span time.Duration) error {
	states, now, err := overview.Jobs(ctx, o.store, names)
	if err != nil {
		return err
	}
	jobs := slices.Compact(slices.Sorted(slices.Values(names)))
	unknown := slices.Clone(jobs) // names that the store has never seen, possibly typos
	var old []string              // instances that may ignore a pause
	for _, s := range states {
		if o.all {
			if s.Pause.Stands(now) {
				continue
			}
			jobs = append(jobs, s.Job)
		}
		unknown = slices.DeleteFunc(unknown, func(job string) bool { return job == s.Job })
		// Plugins that support pauses also store the schedule with each run.
		if s.Last.Attempt != 0 && s.Schedule == "" && !slices.Contains(old, s.Last.Instance) {
			old = append(old, s.Last.Instance)
		}
	}
	if len(jobs) == 0 {
		return o.printResult("No jobs to pause: the store has no jobs, or all are already paused.", "", nil)
	}
	req, howLong := store.PauseRequest{Until: store.Forever, By: o.by, Why: o.why}, "indefinitely"
	if span > 0 {
		req.Until, howLong = min(now+span.Milliseconds(), store.Forever), "for "+store.FormatDuration(span)
	}
	if o.all {
		req.By += store.ForAll
	}
	if err := o.warnUnknownJobs(ctx, unknown); err != nil {
		return err
	}
	err = o.setPause(ctx, fmt.Sprintf("Pause %s %s?", jobList(jobs), howLong), jobs, req)
	if err == nil && len(old) > 0 {
		o.warn("plugins of version 0.1 ignore pauses, and these instances may be using one: %s. Update them.", jobList(old))
	}
	return err
}

func (o *operator) resume(ctx context.Context, names []string) error {
	states, now, err := overview.Jobs(ctx, o.store, names)
	if err != nil {
		return err
	}
	var jobs, kept []string
	for _, job := range states {
		switch {
		case !job.Pause.Stands(now):
		case o.all && !job.Pause.IsForAll():
			kept = append(kept, job.Job)
		default:
			jobs = append(jobs, job.Job)
		}
	}
	if len(kept) > 0 {
		o.warn("not resumed, because they were paused by name: %s", jobList(kept))
	}
	if len(jobs) == 0 {
		return o.printResult("No such job is paused.", "", nil)
	}
	return o.setPause(ctx, fmt.Sprintf("Resume %s?", jobList(jobs)), jobs, store.PauseRequest{By: o.by})
}

// setPause prompts for confirmation, applies req to each job, and prints the jobs that were
// updated.
func (o *operator) setPause(ctx context.Context, question string, jobs []string, req store.PauseRequest) error {
	if err := o.confirm(question); err != nil {
		return err
	}
	answers := make([]store.PauseAnswer, len(jobs))
	err := forEach(len(jobs), func(i int) error {
		req := req
		req.Job = jobs[i]
		ans, err := store.SetPause(ctx, o.store, req)
		if err != nil {
			return fmt.Errorf("%s: %w", sanitize(req.Job), err)
		}
		answers[i] = ans
		return nil
	})
	for i, ans := range answers {
		if ans != (store.PauseAnswer{}) {
			err = errors.Join(err, o.printPause(jobs[i], ans.Pause))
		}
	}
	if err != nil && len(jobs) > 1 {
		return fmt.Errorf("%w\njobs not listed above may be unchanged; run the command again", err)
	}
	return err
}

func (o *operator) printPause(job string, p store.Pause) error {
	stands, text := p.By != "", "resumed"
	if stands {
		text = pauseText(p, o.loc)
	}
	return o.printResult(sanitize(job)+": "+text, "pause", struct {
		Job    string              `json:"job"`
		Paused bool                `json:"paused"`
		Pause  *overview.PauseJSON `json:"pause"` // the active pause, or the one that just ended
	}{job, stands, overview.JSONOfPause(p)})
}
