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
		Short: "Pause jobs: no run of them begins, on no instance",
		Long: `Puts a mark on jobs in the store (lease backends). While it stands no run of them begins,
and no crashed one is taken over; what runs goes on. Slots that fall due are skipped, not
caught up. The mark survives restarts and deploys.

With -all it pauses every job that the store knows and that is not paused yet.

Instances whose plugin is of version 0.1 don't know pauses. Where the last run of a job
points to one, it is named.`,
		Example: `  anarchon pause -config path=jobs.db invoices/nightly -for 2h -why "the mail relay is down"
  anarchon pause -config path=jobs.db -all -why "moving the database"`,
		Args: o.someJobs,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if o.why == "" {
				return cli.Usagef(`say why: -why "…"; whoever finds the job paused reads it`)
			}
			if span < time.Second && cmd.Flags().Changed("for") {
				return cli.Usagef("-for is %v; it must be at least 1s; without it the pause stands until somebody ends it", span)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.all, "all", false, "all jobs of the store")
	f.DurationVar(&span, "for", 0, "how long, such as 2h; default: until somebody ends it")
	f.StringVar(&o.why, "why", "", "the reason, at most 500 bytes; required")
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.pause(ctx, jobs, span) })
}

func resumeCommand() *cobra.Command {
	var o operator
	cmd := &cobra.Command{
		Use:   "resume JOB …",
		Short: "End the pause of jobs",
		Long: `Ends the pause of jobs: their next slot runs. What fell due in the pause is not caught up.

With -all it ends what pause -all began; jobs that somebody paused by name stay paused.`,
		Example: `  anarchon resume -config path=jobs.db invoices/nightly
  anarchon resume -config path=jobs.db -all`,
		Args: o.someJobs,
	}
	cmd.Flags().BoolVar(&o.all, "all", false, "all jobs that pause -all has paused")
	return o.command(cmd, o.resume)
}

// pause pauses jobs for so long; 0 is for good.
func (o *operator) pause(ctx context.Context, names []string, span time.Duration) error {
	states, now, err := overview.Jobs(ctx, o.store, names)
	if err != nil {
		return err
	}
	jobs := slices.Compact(slices.Sorted(slices.Values(names)))
	unknown := slices.Clone(jobs) // to the store: maybe a slip
	var old []string              // instances that may not heed a pause
	for _, s := range states {
		if o.all {
			if s.Pause.Stands(now) {
				continue
			}
			jobs = append(jobs, s.Job)
		}
		unknown = slices.DeleteFunc(unknown, func(job string) bool { return job == s.Job })
		// Since it knows pauses, a plugin keeps the schedule with the run.
		if s.Last.Attempt != 0 && s.Schedule == "" && !slices.Contains(old, s.Last.Instance) {
			old = append(old, s.Last.Instance)
		}
	}
	if len(jobs) == 0 {
		return o.tell("No job is left to pause: all that the store knows are paused, or it knows none.", "", nil)
	}
	req, howLong := store.PauseRequest{Until: store.Forever, By: o.by, Why: o.why}, "until somebody resumes them"
	if span > 0 {
		req.Until, howLong = min(now+span.Milliseconds(), store.Forever), "for "+store.FormatDuration(span)
	}
	if o.all {
		req.By += store.ForAll
	}
	if err := o.doubt(ctx, unknown); err != nil {
		return err
	}
	err = o.setPause(ctx, fmt.Sprintf("Pause %s %s?", jobList(jobs), howLong), jobs, req)
	if err == nil && len(old) > 0 {
		o.warn("a plugin of version 0.1 does not heed a pause, and these instances may have one: %s. Update them.", jobList(old))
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
		o.warn("paused by name, and left so: %s", jobList(kept))
	}
	if len(jobs) == 0 {
		return o.tell("No such job is paused.", "", nil)
	}
	return o.setPause(ctx, fmt.Sprintf("End the pause of %s?", jobList(jobs)), jobs, store.PauseRequest{By: o.by})
}

// setPause asks for the same of each job, if the question is answered with yes, and tells of
// those that it was done to.
func (o *operator) setPause(ctx context.Context, question string, jobs []string, req store.PauseRequest) error {
	if err := o.agreed(question); err != nil {
		return err
	}
	answers := make([]store.PauseAnswer, len(jobs))
	err := forEach(len(jobs), func(i int) error {
		req := req
		req.Job = jobs[i]
		ans, err := store.SetPause(ctx, o.store, req)
		if err != nil {
			return fmt.Errorf("%s: %w", plain(req.Job), err)
		}
		answers[i] = ans
		return nil
	})
	for i, ans := range answers {
		if ans != (store.PauseAnswer{}) {
			err = errors.Join(err, o.tellPause(jobs[i], ans.Pause))
		}
	}
	if err != nil && len(jobs) > 1 {
		return fmt.Errorf("%w\njobs that are not named above may be as they were: ask again", err)
	}
	return err
}

func (o *operator) tellPause(job string, p store.Pause) error {
	stands, text := p.By != "", "goes on"
	if stands {
		text = pauseText(p, o.loc)
	}
	return o.tell(plain(job)+": "+text, "pause", struct {
		Job    string              `json:"job"`
		Paused bool                `json:"paused"`
		Pause  *overview.PauseJSON `json:"pause"` // the one that stands, or stood
	}{job, stands, overview.JSONOfPause(p)})
}
