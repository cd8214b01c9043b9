package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/overview"
	"github.com/anarchon-go/anarchon/internal/wait"
)

func triggerCommand() *cobra.Command {
	var o operator
	cmd := &cobra.Command{
		Use:   "trigger JOB",
		Short: "Run a job now, on one of its instances",
		Long: `Creates a run of the job for the current time and hands it over to the instances (lease
backends only). An instance that has the job takes the run within 10 s, or within one
lease if it runs version 0.1. The command exits when the run has been taken. If no
instance takes it, the command closes the run and fails.

Overlap rules apply as usual: the run is refused while another is in progress, and slots
that fall due during it are skipped. It runs even if the job is paused; the pause remains.`,
		Example: `  anarchon trigger -config path=jobs.db invoices/nightly`,
		Args:    cobra.MatchAll(o.requireJobs, cli.One("name one job")),
	}
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.trigger(ctx, jobs[0]) })
}

func (o *operator) trigger(ctx context.Context, job string) error {
	state, now, err := overview.State(ctx, o.store, job)
	if err != nil {
		return err
	}
	readAt := time.Now()
	if !state.Granted {
		if err := o.warnUnknownJobs(ctx, []string{job}); err != nil {
			return err
		}
	}
	if err := o.confirm(o.triggerPrompt(job, &state, now)); err != nil {
		return err
	}
	req := state.ByHand(job, now+time.Since(readAt).Milliseconds(), 0, o.by)
	ans, err := overview.HandOver(ctx, o.store, req)
	var older *overview.OlderSlot
	switch {
	case errors.As(err, &older) && older.Planned:
		return fmt.Errorf("the scheduled slot %s of %s is due and must run first; try again in a moment", formatTime(older.Slot, o.loc), sanitize(job))
	case older != nil:
		return fmt.Errorf("the run of %s for slot %s is waiting for a takeover and must run first; to end it: anarchon close", sanitize(job), formatTime(older.Slot, o.loc))
	case err != nil:
		return err
	case ans.Paused: // plugins of version 0.1 do not support manual runs
		return fmt.Errorf("%s is %s, and this version of the plugin cannot trigger a paused job; resume it first: anarchon resume", sanitize(job), sanitize(ans.Holder))
	case ans.Verdict == store.VerdictOverlap:
		return fmt.Errorf("%s is already running: %s holds slot %s, with %s of its lease left; wait, or stop it: anarchon stop", sanitize(job), sanitize(ans.Holder), formatTime(ans.Slot, o.loc), tenths(ans.Left))
	case ans.Verdict != store.VerdictWon:
		return fmt.Errorf("the store refused a run of %s: %v", sanitize(job), ans.Verdict)
	}
	timeout := max(time.Minute, req.Lease+store.LateTolerance)
	o.warn("the run is handed over; waiting for an instance to take it, at most %s", store.FormatDuration(timeout))
	run, err := o.awaitTakeover(ctx, store.UnfinishedRun{Job: job, Slot: req.Slot, Attempt: ans.Attempt}, timeout)
	if err != nil {
		return err
	}
	return o.printResult(fmt.Sprintf("%s, slot %s: taken by %s", sanitize(job), formatTime(run.Slot, o.loc), sanitize(run.Holder)), "triggered", struct {
		Job      string    `json:"job"`
		Slot     time.Time `json:"slot"`
		Attempt  int       `json:"attempt"`
		Instance string    `json:"instance"`
	}{job, store.Time(run.Slot), run.Attempt, run.Holder})
}

// triggerPrompt returns the confirmation prompt, which points out that the schedule and any pause
// are unaffected.
func (o *operator) triggerPrompt(job string, state *store.JobState, now int64) string {
	text := ""
	if schedule := overview.Schedule(state.Schedule); schedule != nil {
		if next := schedule.Next(store.Time(now)); !next.IsZero() {
			text = fmt.Sprintf("The next scheduled run, at %s, is not affected.\n", formatTime(next.UnixMilli(), o.loc))
		}
	}
	if state.Pause.Stands(now) {
		text += fmt.Sprintf("The job is %s and stays paused after this run.\n", pauseText(state.Pause, o.loc))
	}
	return fmt.Sprintf("%sRun %s now?", text, cell(job, 60))
}

// awaitTakeover waits until an instance has taken the run over and returns the new attempt. After
// timeout it closes the run.
func (o *operator) awaitTakeover(ctx context.Context, run store.UnfinishedRun, timeout time.Duration) (store.UnfinishedRun, error) {
	for end := time.Now().Add(timeout); ; {
		now, err := o.latestAttempt(ctx, run)
		switch {
		case ctx.Err() != nil:
			return now, errors.New("no instance has taken the run yet, but one still may; to end it: anarchon close")
		case err == nil && (now.Attempt > run.Attempt):
			return now, nil
		case err == nil && now.Attempt == 0:
			return now, errors.New("the run was closed before an instance took it, either manually or because a newer slot of the job ran")
		case time.Now().After(end):
			if _, err := store.EndRun(ctx, o.store, run, o.by, store.ClosedBy+o.by+": no instance took it"); err != nil {
				return now, fmt.Errorf("no instance took the run, and closing it failed: %w", err)
			}
			return now, fmt.Errorf("no instance took the run within %s, so it was closed; check that an instance with the job %s is running and has free capacity", store.FormatDuration(timeout), sanitize(run.Job))
		}
		_ = wait.For(ctx, 500*time.Millisecond) // the next iteration handles cancellation
	}
}

// latestAttempt returns the current attempt of run if the run is unfinished. Otherwise it searches
// the history for an attempt that took over from run.Attempt, and returns the zero value if there
// is none.
func (o *operator) latestAttempt(ctx context.Context, run store.UnfinishedRun) (store.UnfinishedRun, error) {
	ans, err := o.store.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{run.Job}})
	if err != nil {
		return run, err
	}
	for _, r := range ans.Runs {
		if r.Slot == run.Slot {
			return r, nil
		}
	}
	attempts, err := overview.History(ctx, o.store, run.Job, 100)
	if err != nil {
		return run, err
	}
	for _, a := range attempts {
		if a.Slot == run.Slot && a.Attempt > run.Attempt && !strings.HasPrefix(a.Error, store.ClosedBy) {
			return store.UnfinishedRun{Job: run.Job, Slot: a.Slot, Attempt: a.Attempt, Holder: a.Instance}, nil
		}
	}
	return store.UnfinishedRun{}, nil
}
