package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// runsOptions say what runs shows, and how.
type runsOptions struct {
	jobs   []string
	limit  int
	json   bool
	only   bool // an overview of jobs only
	follow bool
	pause  time.Duration // between two looks when following
	loc    *time.Location
}

func runsCommand() *cobra.Command {
	var (
		where storeFlags
		opts  runsOptions
	)
	cmd := &cobra.Command{
		Use:   "runs [JOB …]",
		Short: "The jobs and unfinished runs of a store, and the history of the jobs named",
		Long: `Shows the unfinished runs of all jobs of a store (lease backends), and the history of
the jobs named, newest first: of each attempt also how long after its slot it began, and
how long it took. It only looks: it claims nothing and makes no store.

Without a name it also shows the store's jobs: schedule, last run, next slot, pause, and
the slots that nobody ran, for a day or for the last -n attempts if the history goes so far
back, with the reason. -overview shows that alone, of the jobs named or of all.

With -follow it goes on, and shows each attempt when it begins and when it ends. With
-json each line is one JSON object: {"unfinished": …} or {"attempt": …}, and with
-overview {"job": …}.`,
		Example: `  anarchon runs -config path=jobs.db
  anarchon runs -config path=jobs.db -overview -json
  anarchon runs -config path=jobs.db invoices/nightly
  anarchon runs -plugin postgres -config url=@/run/secrets/db -json -n 1000 invoices/nightly
  anarchon runs -config path=jobs.db -follow invoices/nightly`,
		Args: jobNames,
		RunE: func(cmd *cobra.Command, jobs []string) error {
			if opts.limit < 1 || opts.limit > store.MaxHistory {
				return cli.Usagef("-n is %d; it must be 1 to %d", opts.limit, store.MaxHistory)
			}
			if opts.pause < 100*time.Millisecond {
				return cli.Usagef("-every is %v; it must be at least 100ms", opts.pause)
			}
			if opts.only && opts.follow {
				return cli.Usagef("-overview and -follow exclude each other")
			}
			p, err := where.find(cmd.Context())
			if err != nil {
				return err
			}
			opts.jobs = jobs
			return opts.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr(), p)
		},
	}
	where.add(cmd)
	zoneFlag(cmd, &opts.loc)
	f := cmd.Flags()
	f.IntVarP(&opts.limit, "number", "n", 20, "attempts to show of each job, newest first, at most 10000")
	f.BoolVar(&opts.json, "json", false, "print a JSON object per line")
	f.BoolVar(&opts.only, "overview", false, "show the jobs only: schedule, last run, next slots, pause, and slots that nobody ran")
	f.BoolVar(&opts.follow, "follow", false, "go on, and show what changes")
	f.DurationVar(&opts.pause, "every", time.Second, "how often to look when following, at least 100ms")
	return cmd
}

// run opens the store and shows its runs. If no service has used the store yet, run reports
// that, and with -follow waits until a service creates the store.
func (o runsOptions) run(ctx context.Context, out, errs io.Writer, p inspected) error {
	s, err := p.openReadOnly(ctx)
	if err != nil {
		return err
	}
	if emptystore.Is(s.about) {
		s.Close()
		notes := out
		if o.json {
			notes = errs
		}
		if _, err := fmt.Fprintln(notes, emptyStoreNote); err != nil || !o.follow {
			return err
		}
		if s = o.awaitStore(ctx, errs, p); s == nil {
			return nil
		}
	}
	defer s.Close()
	return o.show(ctx, out, s.Client, s.about)
}

func (o runsOptions) show(ctx context.Context, out io.Writer, s store.Store, d store.Description) error {
	if o.only {
		return o.showJobs(ctx, out, s, d)
	}
	if !d.History && len(o.jobs) > 0 {
		return fmt.Errorf("this backend (%s) keeps no history; see the events of the instances", d.Product)
	}
	if o.follow {
		return o.watch(ctx, out, s, d)
	}
	if d.Kind == store.KindLease {
		runs, err := overview.Unfinished(ctx, s)
		if err != nil {
			return err
		}
		if err := o.printUnfinished(out, runs); err != nil {
			return err
		}
	}
	if len(o.jobs) == 0 {
		return o.showAll(ctx, out, s, d)
	}
	for i, job := range o.jobs {
		if !o.json && (i > 0 || d.Kind == store.KindLease) {
			fmt.Fprintln(out)
		}
		attempts, err := overview.History(ctx, s, job, o.limit)
		if err != nil {
			return err
		}
		if err := o.printHistory(out, job, attempts); err != nil {
			return err
		}
	}
	return nil
}

// showAll shows the jobs of a store after its unfinished runs. With -json these stand alone,
// as scripts know them.
func (o runsOptions) showAll(ctx context.Context, out io.Writer, s store.Store, d store.Description) error {
	lease := d.Kind == store.KindLease
	switch {
	case o.json && !lease:
		return cli.Usagef("a claim-only backend does not list unfinished runs; name the jobs whose history you want, or give -overview")
	case o.json:
		return nil
	case lease:
		fmt.Fprintln(out)
	}
	err := o.showJobs(ctx, out, s, d)
	if lease && errors.Is(err, store.ErrUnsupported) { // the unfinished runs are an answer, too
		_, err = fmt.Fprintf(out, "No jobs are shown: %v\n", err)
	}
	return err
}

func (o runsOptions) showJobs(ctx context.Context, out io.Writer, s store.Store, d store.Description) error {
	views, err := o.overview(ctx, s, d)
	if errors.Is(err, store.ErrUnsupported) {
		return fmt.Errorf("this backend (%s), or this version of its plugin, can't list them; name the jobs whose history you want: %w", d.Product, err)
	}
	if err != nil {
		return err
	}
	return o.printOverview(out, views)
}

func (o runsOptions) printUnfinished(out io.Writer, runs []store.UnfinishedRun) error {
	if o.json {
		return printLines(out, "unfinished", runs, overview.JSONOfUnfinished)
	}
	if len(runs) == 0 {
		_, err := fmt.Fprintln(out, "No unfinished runs.")
		return err
	}
	fmt.Fprintf(out, "Unfinished runs (times in %s):\n", zoneName(o.loc))
	t := newTable("  job", "slot", "attempt", "holder", "lease left")
	waits := false
	for _, r := range runs {
		left := "handed over"
		switch {
		case r.Open && r.Left == 0:
			left = "over"
		case r.Open:
			left = tenths(r.Left)
		}
		waits = waits || r.Left == 0
		t.row("  "+cell(r.Job, 60), when(r.Slot, o.loc), r.Attempt, instanceCell(r.Holder), left)
	}
	t.print(out)
	if waits {
		fmt.Fprintln(out, "A run without a lease is taken over by the next instance that knows its job; if none does: anarchon close")
	}
	return nil
}

// printHistory has no room for another column (TestRunsFit): what else is known of an
// attempt stands below its row, or in -json alone.
func (o runsOptions) printHistory(out io.Writer, job string, attempts []store.Attempt) error {
	if o.json {
		return printLines(out, "attempt", attempts, func(a store.Attempt) any { return overview.JSONOfAttempt(job, a) })
	}
	if len(attempts) == 0 {
		_, err := fmt.Fprintf(out, "%s: no run of it is known in this store and namespace; is the name right?\n", plain(job))
		return err
	}
	fmt.Fprintf(out, "%s, newest first (times in %s):\n", plain(job), zoneName(o.loc))
	t := newTable("  slot", "attempt", "instance", "reason", "status", "began", "took")
	for _, a := range attempts {
		t.row("  "+when(a.Slot, o.loc), a.Attempt, instanceCell(a.Instance), reasonText(a), overview.StatusOf(a), beganText(a), tookText(a))
		if a.Error != "" {
			t.note("error: %s", cell(a.Error, 100))
		}
	}
	t.print(out)
	return nil
}

func reasonText(a store.Attempt) string {
	if a.ByHand {
		return "by hand"
	}
	return a.Reason.String()
}

// beganText is how long after its slot an attempt began, with its sign.
func beganText(a store.Attempt) string {
	if a.StartedAt == 0 {
		return ""
	}
	after := time.Duration(a.StartedAt-a.Slot) * time.Millisecond
	if after < 0 {
		return tenths(after)
	}
	return "+" + tenths(after)
}

func tookText(a store.Attempt) string {
	if a.EndedAt == 0 || a.StartedAt == 0 {
		return ""
	}
	return tenths(time.Duration(a.EndedAt-a.StartedAt) * time.Millisecond)
}
