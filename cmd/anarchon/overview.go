package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// overview reads all that is shown of the jobs named, or of all.
func (o runsOptions) overview(ctx context.Context, s store.Store, d store.Description) ([]overview.Job, error) {
	states, now, err := overview.Jobs(ctx, s, o.jobs)
	if err != nil {
		return nil, err
	}
	running := map[string][]store.UnfinishedRun{}
	if d.Kind == store.KindLease {
		runs, err := overview.Unfinished(ctx, s, o.jobs...)
		if err != nil {
			return nil, err
		}
		for _, r := range runs {
			running[r.Job] = append(running[r.Job], r)
		}
	}
	views := make([]overview.Job, len(states))
	err = forEach(len(states), func(i int) error {
		v := &views[i]
		*v = overview.Job{JobState: states[i], Running: running[states[i].Job], Now: now}
		schedule := overview.Schedule(v.Schedule)
		if schedule == nil {
			return nil
		}
		v.Plan(schedule)
		var attempts []store.Attempt
		if d.History && v.Granted {
			var err error
			if attempts, err = overview.History(ctx, s, v.Job, overview.Depth(schedule, o.limit)); err != nil {
				return err
			}
		}
		v.Holes = overview.Holes(schedule, &v.JobState, attempts, d.Kind == store.KindLease, now)
		return nil
	})
	return views, err
}

// forEach asks a store about many jobs, some at a time: one after the other takes long where
// there are thousands. After an error it begins no more, and returns the first.
func forEach(n int, ask func(i int) error) error {
	all, failed := errgroup.WithContext(context.Background()) // which cuts off nothing that was begun
	all.SetLimit(16)
	for i := 0; i < n && failed.Err() == nil; i++ {
		all.Go(func() error { return ask(i) })
	}
	return all.Wait()
}

func (o runsOptions) printOverview(out io.Writer, views []overview.Job) error {
	if o.json {
		return printLines(out, "job", views, func(v overview.Job) any { return v.JSON() })
	}
	if len(views) == 0 {
		_, err := fmt.Fprintln(out, "No job is known in this store and namespace.")
		return err
	}
	fmt.Fprintf(out, "Jobs (times in %s):\n", zoneName(o.loc))
	t := newTable("  job", "schedule", "last slot", "status", "next slot")
	puzzles := false
	for i := range views {
		v := &views[i]
		t.row("  "+cell(v.Job, 40), cmp.Or(cell(v.Schedule, 40), "not known"), when(v.Newest, o.loc), v.Status(), nextText(v, o.loc))
		o.addNotes(t, v)
		puzzles = puzzles || slices.ContainsFunc(v.Holes, func(h overview.Hole) bool { return h.Why == overview.Missed || h.Why == overview.Unknown })
	}
	t.print(out)
	if puzzles {
		fmt.Fprintln(out, `Slots that nobody ran are counted by the schedule of the last run. Missed: no instance asked
in time, as none was alive, or as its log says. Not known: the schedule may have been another
one then, or a run was broken off.`)
	}
	_, err := fmt.Fprintln(out, "Name jobs to see their history: anarchon runs … JOB")
	return err
}

// addNotes tells what has no place in a job's row.
func (o runsOptions) addNotes(t *table, v *overview.Job) {
	if v.Last.Error != "" {
		t.note("error: %s", cell(v.Last.Error, 100))
	}
	if v.Paused() {
		t.note("%s", pauseText(v.Pause, o.loc))
	}
	const most = 3
	for i, h := range v.Holes {
		if i == most {
			t.note("and %d times more; -overview -json has them all", len(v.Holes)-most)
			break
		}
		if h.Slots == 1 {
			t.note("nobody ran %s: %s", when(h.First, o.loc), h.Why)
		} else {
			t.note("nobody ran %s to %s, %d slots: %s", when(h.First, o.loc), when(h.Last, o.loc), h.Slots, h.Why)
		}
	}
}

// pauseText says until when a job is paused, by whom and why.
func pauseText(p store.Pause, loc *time.Location) string {
	until := "for good"
	if p.Until != store.Forever {
		until = "until " + when(p.Until, loc)
	}
	return cell(p.String(), 200) + " (" + until + ")"
}

func nextText(v *overview.Job, loc *time.Location) string {
	switch {
	case len(v.Next) > 0:
		return when(v.Next[0], loc)
	case v.Paused():
		return "paused"
	}
	return "not known"
}
