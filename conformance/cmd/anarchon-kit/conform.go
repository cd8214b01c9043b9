package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/rerun"
	"github.com/anarchon-go/anarchon/conformance/internal/session"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
)

// conformOptions are the argument and flags of the conform command.
type conformOptions struct {
	path    string
	variant string
	config  cli.Config
	url     cli.Store
	report  string
	only    string
	seed    uint64
	observe time.Duration
	explain string
}

func conformCommand() *cobra.Command {
	o := conformOptions{url: cli.Store{IgnoreEnv: true}}
	cmd := &cobra.Command{
		Use:   "conform PLUGIN",
		Short: "Check that a plugin conforms to the protocol",
		Long: `Runs the conformance suite on a plugin. PLUGIN is a directory with a Go main package
(which is built first), an executable in any language, or a name such as sqlite. The
conformance.yaml next to the plugin defines its variants and the servers they need.
-config overrides options. If -store or -config gives a server's address, no container is
started. With -store, PLUGIN can be omitted: the URL's scheme selects it.

This is the same suite as go test ./conformance -plugin=PLUGIN, but does not need Go.
A terminal shows the findings and the verdict; -v or a pipe adds counts and timings.

Exit codes: 0 if no check failed (with -run, the verdict is PARTIAL and covers only the
selected checks); 1 if the plugin does not conform or could not be tested.`,
		Example: `  # Build the plugin in a directory, and run every check
  anarchon conform ./mybackend

  # Run some of the checks, and write a report
  anarchon conform ./mybackend -report report -run '^(claim|retry)/'

  # Test against a server that is already running, and clean up afterwards
  anarchon conform ./plugins/redis -store redis://localhost:6379

  # Explain a promise that a failure has named
  anarchon conform -explain R-CLAIM-7`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 && o.isPluginOptional() {
				return nil
			}
			if len(args) != 1 {
				return cli.Usagef("got %d arguments; name one plugin by its directory, file or name", len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.explain != "" {
				return explain(cmd.OutOrStdout(), o.explain)
			}

			var err error
			if o.path, o.config, err = o.url.ResolveArgument(args, o.config); err != nil {
				return err
			}
			return o.run(cmd.Context(), screen.ForReport(cmd))
		},
	}

	f := cmd.Flags()
	f.StringVar(&o.variant, "variant", "", "the variant of the plugin's conformance.yaml; default: the only one, or \"default\"")
	o.url.Add(cmd)
	o.config.Add(cmd)
	f.StringVar(&o.report, "report", "", "write the certificate, an HTML page and JUnit into this directory")
	f.StringVar(&o.only, "run", "", "run only the checks that match this regular expression, e.g. '^lease/'; the verdict is then partial")
	f.Uint64Var(&o.seed, "seed", 0, "random seed, to reproduce an earlier run; 0 picks a new seed")
	f.DurationVar(&o.observe, "observe", observation.Default, observation.FlagUsage)
	f.StringVar(&o.explain, "explain", "", "explain a promise (R-CLAIM-7) or a check (claim/follows) instead of running the suite")
	screen.AddVerboseFlag(cmd)
	cmd.AddCommand(conformVerifyCommand(), conformCompareCommand())
	return cli.CancelOnHangup(cmd)
}

// isPluginOptional reports whether the command can run without an argument that names the plugin.
func (o conformOptions) isPluginOptional() bool { return o.explain != "" || o.url.HasURL() }

func (o conformOptions) run(ctx context.Context, s *screen.Screen) error {
	s.SetVerdict("NO RESULT: no check has run")
	s.SetProgress(screen.Progress{Text: "building and opening the plugin"})

	only, err := regexp.Compile(o.only)
	if err != nil {
		return cli.Usagef("-run: %w", err)
	}
	if err := observation.Validate(o.observe); err != nil {
		return cli.Usagef("-observe: %w", err)
	}
	if strings.Contains(o.path, "://") {
		return cli.Usagef("the argument must be a plugin; give a store's URL with -store")
	}

	if !cli.Exists(o.path) {
		if o.path, err = cli.PluginSource(ctx, o.path); err != nil {
			return err
		}
	}
	if err := prepareOutputDir("report", o.report); err != nil {
		return err
	}

	if o.seed == 0 {
		o.seed = rand.Uint64()
	}
	began := time.Now()
	s.Logf("conformance of %s, seed %d: finding, building and opening the plugin", o.path, o.seed)
	console, warnings := watchWarnings(s)

	logTail := &textutil.TailBuffer{Keep: 16 << 10}
	options := subject.Options{
		Path:    o.path,
		Variant: o.variant,
		Config:  o.config,
		Logger:  slog.New(slog.NewTextHandler(logTail, &slog.HandlerOptions{Level: slog.LevelWarn})),
		Console: console,
	}

	plugin, err := subject.Load(ctx, options)
	if err != nil {
		return asUsageError(err)
	}
	defer plugin.Close()

	suite, err := session.Open(ctx, &kit.Suite{Subject: plugin, Seed: o.seed, Age: o.observe}, plugin.Kind())
	if err != nil {
		return err
	}
	s.Logf("built and opened after %.1f s", time.Since(began).Seconds())

	selected := func(c kit.Check) bool { return only.MatchString(c.ID) }
	if !slices.ContainsFunc(suite.Checks(), selected) {
		_, err := suite.Close()
		return errors.Join(cli.Usagef("-run %q matches no check that applies to this plugin; "+
			"docs/internals/conformance-matrix.md (in a release archive, or from make matrix) lists the names, such as %q",
			o.only, suite.Checks()[0].ID), err)
	}

	progress := newCheckProgress(s, suite.Checks(), selected)
	suite.OnObserve = progress.observeUntil

	var interrupted []string // checks that failed after the interrupt, which may be the cause
	suite.RunAll(ctx, session.AtOnce(), selected, func(res kit.Result) {
		if ctx.Err() != nil && res.Outcome.Bad() {
			interrupted = append(interrupted, res.Check.ID)
			return
		}

		progress.add(res)
		if line := suite.BriefProgress(res); line != "" {
			s.Logf("%s", line)
		}
	})

	s.SetProgress(screen.Progress{Text: "cleaning up"})
	r, err := suite.Close()
	r.Log = logTail.String()
	r.Again = rerun.Run{
		Plugin:  o.path,
		Variant: o.variant,
		Config:  o.config,
		Schema:  plugin.Schema(),
		Seed:    o.seed,
		Observe: o.observe,
	}.Conform

	// An interrupted run has a verdict only if a check had already failed.
	if ctx.Err() != nil {
		problems, markErr := r.MarkInterrupted(interrupted)
		for _, p := range problems {
			err = errors.Join(err, errors.New(p))
		}
		if markErr != nil {
			return errors.Join(err, markErr, errNoVerdict)
		}
		if r.Verdict.OK {
			printInterrupted(s, r)
			return errors.Join(err, errNoVerdict)
		}
	}

	dir, saveErr := r.Save(o.report)
	err = errors.Join(err, saveErr)
	s.SetVerdict(verdictLine(r, warnings.hasAny.Load(), err))

	switch {
	case s.IsShort():
		summarize(s, r, dir)
	case r.Verdict.OK:
		fmt.Fprint(s.Out, r.Table())
	default:
		s.Printf("%s\n%s", strings.Join(r.Certificate().Answers(), "\n"), r.Line())
	}
	if r.Verdict.OK {
		return err
	}

	// The conclusion is part of the error, because the error is printed last.
	return errors.Join(err, errors.New("the plugin did not pass the suite\n"+formatConclusion(s.IsShort(), r, dir, r.Again)))
}

var errNoVerdict = errors.New("stopped before the verdict")

// printInterrupted prints the results of a run that was interrupted before any check failed.
func printInterrupted(s *screen.Screen, r *report.Report) {
	hasRun := func(res kit.Result) bool { return res.Outcome != kit.Disabled }
	if !slices.ContainsFunc(r.Results, hasRun) {
		return
	}

	if s.IsShort() {
		printHeading(s, r.Certificate())
	} else {
		fmt.Fprint(s.Out, r.Table())
	}
	s.SetVerdict("NO RESULT: stopped early; " + r.Certificate().Tally())
}

// explain prints a promise with the checks that verify it, or a check with its promises.
func explain(out io.Writer, what string) error {
	all := checks.All()
	if p, ok := promise.Get(strings.ToUpper(what)); ok {
		backends := map[promise.Applies]string{
			promise.All:       "every backend",
			promise.Lease:     "lease backends",
			promise.ClaimOnly: "claim-only backends",
		}
		fmt.Fprintf(out, "%s (%s): %s\n", p.ID, backends[p.Applies], p.Sentence)
		for _, c := range all {
			if slices.Contains(promise.Cited(c.Promises...), p) {
				fmt.Fprintln(out)
				explainCheck(out, c)
			}
		}
		return nil
	}

	var known []string
	for _, c := range all {
		known = append(known, c.ID)
		if c.ID == what {
			explainCheck(out, c)
			for _, p := range promise.Cited(c.Promises...) {
				fmt.Fprintf(out, "\n%s: %s\n", p.ID, p.Sentence)
			}
			return nil
		}
	}

	for _, p := range promise.List() {
		known = append(known, p.ID)
	}
	if near := textutil.NearestWord(what, known); near != "" {
		return cli.Usagef("%q is neither a promise nor a check; did you mean %s?", what, near)
	}
	return cli.Usagef("%q is neither a promise, such as R-CLAIM-1, nor a check, such as claim/one-winner; "+
		"docs/internals/conformance-matrix.md (in a release archive, or from make matrix) lists them all", what)
}

func explainCheck(out io.Writer, c kit.Check) {
	fmt.Fprintf(out, "%s\n  %s\n", c.ID, c.Says)
	if c.Causes != "" {
		fmt.Fprintf(out, "  usual causes of a failure: %s\n", c.Causes)
	}
}
