package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/storekit"
)

func demoCommand() *cobra.Command {
	var d demo
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Three instances share jobs on SQLite; one is killed, another takes its run over",
		Long: demoStory + `
The killed instance is started again later. At the end, or on Ctrl-C, all stop
gracefully and the history is printed.`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return d.run(cmd.Context()) },
	}
	f := cmd.Flags()
	f.DurationVar(&d.length, "for", 30*time.Second, "how long the instances run, at least 10s")
	f.StringVar(&d.plugin, "plugin", "sqlite", "the sqlite plugin: a name or a path")
	f.StringVar(&d.db, "db", "", "the database file; default: a temporary one")
	f.BoolVar(&d.plain, "plain", false, "print lines only, as when the output is no terminal")
	cmd.AddCommand(instanceCommand())
	return cmd
}

// demoStory is said before the demo begins, while the plugin is built.
const demoStory = `Three real processes share three jobs through a SQLite file. See who waits, claims,
runs and skips:

  tick    every 2 s, short: the instances take turns
  slow    every 3 s, takes 7 s: slots that are due meanwhile are skipped
  report  every minute, takes 8 s: its runner is killed with kill -9, and a backup
          goes on when the lease (3 s) is over
`

// The demo's own timings: short, so that a takeover is seen soon.
const (
	demoLease     = 3 * time.Second
	demoHeartbeat = 500 * time.Millisecond
	killAfter     = 2500 * time.Millisecond // from the start of the run that loses its runner
	restartAfter  = 12 * time.Second        // from the kill
	stopWithin    = 10 * time.Second
	// demoLeast lets the first slot, the kill and the lease pass, and leaves 2.5 s for the
	// instances to start, the jitter, and a backup to claim.
	demoLeast = 10 * time.Second
)

var demoJobs = []hostprog.Job{
	{Name: "tick", Every: 2 * time.Second, Takes: 300 * time.Millisecond, Overlap: "skip"},
	{Name: "slow", Every: 3 * time.Second, Takes: 7 * time.Second, Overlap: "skip"},
	{Name: victimJob, Every: time.Minute, Takes: 8 * time.Second, Overlap: "skip"},
}

const victimJob = "report"

// demoFirst is when the victim's job is due for the first time, from the start of the
// demo on. Were its slots aligned to the clock, a demo that starts at the end of a
// minute would not show a takeover: no run is taken over when a newer slot is due.
const demoFirst = 2 * time.Second

// plot is the demo's jobs for a demo that starts now.
func plot(now time.Time) []hostprog.Job {
	jobs := slices.Clone(demoJobs)
	for i := range jobs {
		if jobs[i].Name == victimJob {
			jobs[i].First = now.Truncate(time.Second).Add(demoFirst).UnixMilli()
		}
	}
	return jobs
}

// demo is one run of the demo.
type demo struct {
	length     time.Duration
	plugin, db string
	plain      bool
}

func (d *demo) run(ctx context.Context) error {
	if d.length < demoLeast {
		return cli.Usagef("-for is %v; it must be at least %v: no takeover is seen before", d.length, demoLeast)
	}
	fmt.Print(demoStory, "\n")
	dir, err := os.MkdirTemp("", "anarchon-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	db := cmp.Or(d.db, filepath.Join(dir, "demo.db"))
	path, err := cli.Plugin(ctx, d.plugin)
	if err != nil {
		return err
	}
	s, err := inspected{Plugin: storekit.Plugin{Path: path}}.with("path", db).open(ctx)
	if err != nil {
		return err // once, and not by each instance
	}
	defer s.Close()

	stage := &stage{
		view: view{out: os.Stdout, live: !d.plain && isTerminal(os.Stdout) && os.Getenv("TERM") != "dumb"},
		args: []string{
			"demo", "instance", "--json", "--lifeline", "--plugin", path, "--config", "path=" + db,
			"--lease", demoLease.String(), "--heartbeat", demoHeartbeat.String(),
		},
	}
	history := runsOptions{limit: 12, loc: time.Local}
	for _, j := range plot(time.Now()) {
		stage.args = append(stage.args, "--job", j.String())
		history.jobs = append(history.jobs, j.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, d.length)
	defer cancel()
	if err := stage.play(ctx); err != nil {
		return err
	}
	if err := history.show(context.WithoutCancel(ctx), os.Stdout, s.Client, s.about); err != nil {
		return err
	}
	fmt.Println()
	return stage.verdict(os.Stdout)
}
