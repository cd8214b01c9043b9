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
		Long: `Begins a run of a job for the slot "now", and hands it over: an instance that has the job
takes it within 10 s, one of version 0.1 within a lease. It needs a lease backend. The command ends when
the run was taken; if none takes it, it closes the run and fails.

The run is one like others: where a run of the job is held, it is refused, and overlap skips
slots that fall due meanwhile. It passes a pause, which stands on.`,
		Example: `  anarchon trigger -config path=jobs.db invoices/nightly`,
		Args:    cobra.MatchAll(o.someJobs, cli.One("name one job")),
	}
	return o.command(cmd, func(ctx context.Context, jobs []string) error { return o.trigger(ctx, jobs[0]) })
}

func (o *operator) trigger(ctx context.Context, job string) error {
	state, now, err := overview.State(ctx, o.store, job)
	if err != nil {
		return err
	}
	asked := time.Now()
	if !state.Granted {
		if err := o.doubt(ctx, []string{job}); err != nil {
			return err
		}
	}
	if err := o.agreed(o.question(job, &state, now)); err != nil {
		return err
	}
	req := state.ByHand(job, now+time.Since(asked).Milliseconds(), 0, o.by)
	ans, err := overview.HandOver(ctx, o.store, req)
	var older *overview.OlderSlot
	switch {
	case errors.As(err, &older) && older.Planned:
		return fmt.Errorf("the planned slot %s of %s is due, and goes first; ask again in a moment", when(older.Slot, o.loc), plain(job))
	case older != nil:
		return fmt.Errorf("the run of %s of slot %s waits for an instance to take it over, and goes first; to end it: anarchon close", plain(job), when(older.Slot, o.loc))
	case err != nil:
		return err
	case ans.Paused: // by a plugin of version 0.1, which does not know runs by hand
		return fmt.Errorf("%s is %s, and this version of the plugin can't pass a pause; end it first: anarchon resume", plain(job), plain(ans.Holder))
	case ans.Verdict == store.VerdictOverlap:
		return fmt.Errorf("%s runs already: %s holds its slot %s, with %s of its lease left; wait, or stop it: anarchon stop", plain(job), plain(ans.Holder), when(ans.Slot, o.loc), tenths(ans.Left))
	case ans.Verdict != store.VerdictWon:
		return fmt.Errorf("the store refused a run of %s: %v", plain(job), ans.Verdict)
	}
	patience := max(time.Minute, req.Lease+store.LateTolerance)
	o.warn("the run is handed over; waiting for an instance to take it, at most %s", store.FormatDuration(patience))
	run, err := o.taken(ctx, store.UnfinishedRun{Job: job, Slot: req.Slot, Attempt: ans.Attempt}, patience)
	if err != nil {
		return err
	}
	return o.tell(fmt.Sprintf("%s, slot %s: taken by %s", plain(job), when(run.Slot, o.loc), plain(run.Holder)), "triggered", struct {
		Job      string    `json:"job"`
		Slot     time.Time `json:"slot"`
		Attempt  int       `json:"attempt"`
		Instance string    `json:"instance"`
	}{job, store.Time(run.Slot), run.Attempt, run.Holder})
}

// question says what the run changes, and what it leaves as it is.
func (o *operator) question(job string, state *store.JobState, now int64) string {
	text := ""
	if schedule := overview.Schedule(state.Schedule); schedule != nil {
		if next := schedule.Next(store.Time(now)); !next.IsZero() {
			text = fmt.Sprintf("Its next slot is %s, and stays.\n", when(next.UnixMilli(), o.loc))
		}
	}
	if state.Pause.Stands(now) {
		text += fmt.Sprintf("It is %s, and stays so after this run.\n", pauseText(state.Pause, o.loc))
	}
	return fmt.Sprintf("%sRun %s now?", text, cell(job, 60))
}

// taken waits until an instance has taken the run over, and returns its attempt. If none
// does, the run is closed.
func (o *operator) taken(ctx context.Context, run store.UnfinishedRun, patience time.Duration) (store.UnfinishedRun, error) {
	for end := time.Now().Add(patience); ; {
		now, err := o.look(ctx, run)
		switch {
		case ctx.Err() != nil:
			return now, errors.New("nobody has taken the run yet, and an instance still may; to end it: anarchon close")
		case err == nil && (now.Attempt > run.Attempt):
			return now, nil
		case err == nil && now.Attempt == 0:
			return now, errors.New("the run was closed before an instance took it: a newer slot of the job ran, or somebody closed it")
		case time.Now().After(end):
			if _, err := store.EndRun(ctx, o.store, run, o.by, store.ClosedBy+o.by+": no instance took it"); err != nil {
				return now, fmt.Errorf("nobody took the run, and it could not be closed: %w", err)
			}
			return now, fmt.Errorf("no instance took the run within %s, so it was closed: is one alive that has the job %s, with a place to run it?", store.FormatDuration(patience), plain(run.Job))
		}
		_ = wait.For(ctx, 500*time.Millisecond) // the next round sees that it was stopped
	}
}

// look finds the last attempt of a run, also if it has ended. Attempt is 0 if the run ended
// without another one.
func (o *operator) look(ctx context.Context, run store.UnfinishedRun) (store.UnfinishedRun, error) {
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
		if a.Slot == run.Slot && a.Attempt > run.Attempt && !strings.HasPrefix(a.Error, closing.done+" by ") {
			return store.UnfinishedRun{Job: run.Job, Slot: a.Slot, Attempt: a.Attempt, Holder: a.Instance}, nil
		}
	}
	return store.UnfinishedRun{}, nil
}
