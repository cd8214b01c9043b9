package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/conformance/window"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func certifyCommand() *cobra.Command {
	var c certification
	cmd := &cobra.Command{
		Use:   "certify",
		Short: "Measure how long a store remembers its runs, and judge jobs by it",
		Long: `Claims slots, finishes them, fills the store with as many runs as the jobs make, waits,
and claims them again, each time through a new process of the plugin: the greatest age
and count at which the store still remembered, and the smallest at which it forgot,
held against what the plugin declares. With -jobs each job of a file is judged by the
timing rules of core, and told what to change.
` + aJobsFile + `
A memory of minutes is measured with a shorter one, of the same plugin on the same
server, if its options allow that (-scaled says how short). -full waits for the real
one: twice as long as it is.

If the store of the service is there already, the jobs are judged by what that one
remembers, as it is. It is only looked at: what certify writes goes into namespaces of
its own, which it names and removes at its end.

Exit code 0: the store keeps what it declares and every job may run on it; 1: not so;
3: no answer, since the store was not reached or the command was stopped.`,
		Example: `  anarchon certify -plugin nats -config url=nats://localhost:4222 -jobs jobs.yaml
  anarchon certify -plugin redis -config url=redis://localhost:6379 -config strategy=script -full`,
		Args: cli.NoArguments,
	}
	c.add(cmd)
	f := cmd.Flags()
	f.BoolVar(&c.full, "full", false, "measure the memory as configured, however long it takes")
	f.DurationVar(&c.scaled, "scaled", 6*time.Second, "without -full: the shorter memory to measure instead, at least 2s")
	remove := f.String("remove", "", "measure nothing, and remove a namespace that an earlier certify left behind")
	return reporting(cmd, func(ctx context.Context, _ []string) (report, error) {
		if c.scaled < 2*time.Second {
			return nil, cli.Usagef("-scaled is %v; it must be at least 2s, so that a slow machine can't be taken for a store that forgets", c.scaled)
		}
		p, err := c.find(ctx)
		if err != nil {
			return nil, noAnswer(err)
		}
		if *remove != "" {
			return nil, removeNamed(ctx, cmd.OutOrStdout(), p, *remove)
		}
		c.progress = cmd.ErrOrStderr()
		if err := c.run(ctx, p); err != nil {
			return nil, noAnswer(err)
		}
		return &c, c.verdict()
	})
}

// certification is one run of certify.
type certification struct {
	judgeFlags
	full     bool
	scaled   time.Duration
	progress io.Writer

	own       *ownNamespaces
	product   string
	inService *store.Description // the store of the service as it is; nil if it is not there yet
	windows   []string           // the options that set how long the store remembers
	counts    []string           // and how many runs
	judgedBy  store.Memory       // what the jobs were held against
	advice    []string
	took      time.Duration
	window.Report
}

// run measures and judges, and removes what it wrote, also when it is stopped.
func (c *certification) run(ctx context.Context, p inspected) error {
	begin := time.Now()
	c.own = newOwnNamespaces(p)
	defer c.own.removeAll(ctx, c.progress)
	cantStart, err := c.lookAtService(ctx, p)
	if err != nil {
		return err
	}
	mine, err := c.own.open(ctx, p, "")
	if err != nil {
		return p.remedy(err, doesNotCreate)
	}
	defer mine.Close()
	fmt.Fprintln(c.progress, c.own.words())
	c.product = mine.about.Product
	judged := *cmp.Or(c.inService, &mine.about)
	c.judgedBy = judged.Memory
	if cantStart != nil {
		c.Report = window.Report{
			Declared: judged.Memory, Measured: judged.Memory, Jobs: jobsfile.Judge(c.jobs, judged),
			Lies: []string{"an instance with these options can't start on the store as it is: " + cantStart.Error()},
		}
		return nil
	}
	if err := c.findOptions(ctx, mine); err != nil {
		return err
	}
	var short *window.Short
	if !c.full && mine.about.Memory.Window > c.scaled {
		brief, err := c.shorter(ctx, p)
		if err != nil {
			return err
		}
		defer brief.Close()
		short = &window.Short{Probe: c.probe(brief), Memory: brief.about.Memory}
	}
	if c.Report, err = window.Certify(ctx, c.probe(mine), mine.about, short, c.jobs); err != nil {
		return err
	}
	c.Jobs = jobsfile.Judge(c.jobs, judged)
	if len(c.Lies) == 0 {
		c.advice = c.advise(ctx, p)
	}
	c.took = time.Since(begin)
	return nil
}

// lookAtService looks at the store of the service, if it is there and can be looked at
// without making it, and says why an instance can't start on it.
func (c *certification) lookAtService(ctx context.Context, p inspected) (cantStart, err error) {
	if !p.has("namespace") || !p.has("create") {
		return nil, nil
	}
	d, err := p.with("create", "false").describe(ctx)
	switch {
	case isNotThere(err):
		return nil, nil
	case ctx.Err() != nil, errors.Is(err, store.ErrInvalid):
		return nil, p.remedy(err, doesNotCreate)
	case err != nil:
		return err, nil // if nothing else can be opened either, that is told instead
	}
	c.inService = &d
	_, cantStart = p.describe(ctx) // it is there, so that an instance that starts makes nothing
	return cantStart, nil
}

func (c *certification) probe(o *opened) window.Probe {
	return window.Probe{
		Store: o, Prefix: c.own.prefix, Claimant: c.own.prefix,
		Progress: func(text string) { fmt.Fprintln(c.progress, text) },
		Fresh:    func(ctx context.Context) (window.Fresh, error) { return o.plugin.open(ctx) },
	}
}

func (c *certification) verdict() error {
	switch {
	case c.OK():
		return nil
	case len(c.Lies) > 0:
		return fmt.Errorf("not certified: no job is safe on this store: %s", cell(c.Lies[0], 100))
	}
	return refusedJobs("not certified: ", c.verdicts())
}

// verdicts are the judgements of the jobs, by the store's rules alone.
func (c *certification) verdicts() []jobVerdict {
	out := []jobVerdict{}
	for _, j := range c.Jobs {
		out = append(out, verdictOf(j))
	}
	return out
}
