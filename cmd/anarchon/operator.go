package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/nearest"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// operator is a person who changes what a store says of jobs: who pauses, triggers or ends
// their runs.
type operator struct {
	cmd       *cobra.Command
	store     store.Store
	loc       *time.Location
	by, why   string
	all       bool // of all jobs, in place of names
	yes, json bool
}

// command makes cmd open the store, and lets do change the jobs named.
func (o *operator) command(cmd *cobra.Command, do func(ctx context.Context, jobs []string) error) *cobra.Command {
	var where storeFlags
	where.add(cmd)
	zoneFlag(cmd, &o.loc)
	f := cmd.Flags()
	f.StringVar(&o.by, "by", "", "who asks, as the store shall remember it; default: user@host")
	f.BoolVar(&o.yes, "yes", false, "don't ask first; without a terminal it never asks")
	f.BoolVar(&o.json, "json", false, "print a JSON object per line")
	cmd.RunE = func(cmd *cobra.Command, jobs []string) (err error) {
		if o.by, err = whoAsks(o.by); err != nil {
			return err
		}
		s, err := where.open(cmd.Context())
		if err != nil {
			return err
		}
		defer s.Close()
		if s.about.Kind != store.KindLease {
			return cli.Usagef("this backend (%s) has no leases: it can't pause jobs, nobody but its runner can end a run, and none is handed over", s.about.Product)
		}
		o.cmd, o.store = cmd, s.Client
		if err = do(cmd.Context(), jobs); errors.Is(err, store.ErrUnsupported) {
			return fmt.Errorf("this backend (%s), or this version of its plugin, can't %s jobs: %w", s.about.Product, cmd.Name(), err)
		}
		return err
	}
	return cmd
}

// tell prints what was done: the text or, with -json, the value under its key, if there is one.
func (o *operator) tell(text, key string, v any) error {
	if !o.json {
		fmt.Fprintln(o.cmd.OutOrStdout(), text)
	} else if v != nil {
		return printLine(o.cmd.OutOrStdout(), key, v)
	}
	return nil
}

func (o *operator) warn(format string, args ...any) {
	fmt.Fprintf(o.cmd.ErrOrStderr(), "anarchon: "+format+"\n", args...)
}

// whoAsks is the name given, or user@host. It leaves room for what a pause of all jobs adds.
func whoAsks(by string) (string, error) {
	if by == "" {
		name := "anarchon"
		if u, err := user.Current(); err == nil && u.Username != "" {
			name = u.Username
		}
		host, _ := os.Hostname()
		by = strings.ToValidUTF8(name+"@"+cmp.Or(host, "unknown"), "?")
	}
	return by, store.CheckName("by", by+strings.Repeat(" ", len(store.ForAll)))
}

// errNotAgreed ends a command to whose question the answer was no.
var errNotAgreed = errors.New("nothing was changed")

// agreed asks whoever sits at a terminal before something is changed.
func (o *operator) agreed(question string) error {
	if o.yes || !isTerminal(o.cmd.InOrStdin()) {
		return nil
	}
	return ask(o.cmd.Context(), o.cmd.InOrStdin(), o.cmd.ErrOrStderr(), question)
}

var isTerminal = func(in io.Reader) bool { // replaced in tests
	f, ok := in.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func ask(ctx context.Context, in io.Reader, out io.Writer, question string) error {
	fmt.Fprint(out, question, " [y/N] ")
	answer := make(chan string, 1)
	go func() { // which Ctrl-C does not wait for
		line, _ := bufio.NewReader(in).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(out)
		return errNotAgreed
	case a := <-answer:
		if a != "y" && a != "yes" {
			return errNotAgreed
		}
		return nil
	}
}

// someJobs takes the names of jobs, one at least, or -all in their place.
func (o *operator) someJobs(cmd *cobra.Command, names []string) error {
	switch {
	case o.all && len(names) > 0:
		return cli.Usagef("give names or -all, not both")
	case o.all || len(names) > 0:
		return jobNames(cmd, names)
	case cmd.Flags().Lookup("all") != nil:
		return cli.Usagef("name the jobs, or give -all; see: %s --help", cmd.CommandPath())
	}
	return cli.Usagef("name a job; see: %s --help", cmd.CommandPath())
}

// jobNames takes arguments that can be names of jobs.
func jobNames(_ *cobra.Command, names []string) error {
	for _, name := range names {
		if err := store.CheckName("job", name); err != nil {
			return cli.Usage(err)
		}
	}
	return nil
}

// jobList names jobs in a question or an answer.
func jobList(names []string) string {
	const most = 5
	var shown []string
	for i, name := range names {
		if i == most {
			return strings.Join(shown, ", ") + fmt.Sprintf(" and %d more", len(names)-most)
		}
		shown = append(shown, cell(name, 60))
	}
	return strings.Join(shown, ", ")
}

// doubt asks if the names of jobs are right that the store does not know. What looks like a
// slip is refused where nobody can answer: a script must not take the wrong job for paused.
func (o *operator) doubt(ctx context.Context, unknown []string) error {
	if len(unknown) == 0 {
		return nil
	}
	question, slip := "is that right?", false
	if all, _, err := overview.Jobs(ctx, o.store, nil); err == nil { // else there is nothing to compare with
		var known []string
		for _, job := range all {
			if job.Job != unknown[0] { // it may be paused, and never have run
				known = append(known, job.Job)
			}
		}
		if near := nearest.Word(unknown[0], known); near != "" {
			question, slip = "did you mean "+plain(near)+"?", true
		}
	}
	text := fmt.Sprintf("the store never saw a run of %s; %s", jobList(unknown), question)
	if slip && !o.yes && !isTerminal(o.cmd.InOrStdin()) {
		return cli.Usagef("%s If the name is right, add -yes", text)
	}
	o.warn("%s", text)
	return nil
}
