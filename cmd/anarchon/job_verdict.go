package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// aJobsFile shows, in the help of the commands that judge jobs, how a file of jobs looks.
const aJobsFile = `
A job of the file may set lease, heartbeat, jitter, max-late, catch-up, overlap,
max-attempts, history-size and stop-timeout as well, as core.Timing has them:

  jobs:
    - name: invoices/nightly
      schedule: 30 2 * * *   # or: every 5m
      zone: Europe/Athens    # default: UTC
`

// judgeFlags are those of the commands that judge a store, and jobs by it.
type judgeFlags struct {
	storeFlags
	jobs []jobsfile.Job
}

func (j *judgeFlags) add(cmd *cobra.Command) {
	j.storeFlags.add(cmd)
	path := cmd.Flags().String("jobs", "", "a YAML file with jobs to judge")
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		if *path == "" {
			return nil
		}
		if j.jobs, err = jobsfile.ReadFile(*path); err != nil {
			return cli.Usage(err)
		}
		return nil
	}
}

// noAnswer marks an error that is no judgement of the store. That no store is there is one.
func noAnswer(err error) error {
	if isNotThere(err) {
		return err
	}
	return cli.Silent{Err: err}
}

// jobVerdict is the judgement of one job, as doctor and certify tell it.
type jobVerdict struct {
	Name     string   `json:"name"`
	Schedule string   `json:"schedule"`
	Gap      float64  `json:"smallestGapSeconds"`
	Need     float64  `json:"mustBeRememberedSeconds"`
	OK       bool     `json:"ok"`
	Faults   []string `json:"faults"`
	Warnings []string `json:"warnings"`

	// GapText and NeedText are Gap and Need in the first release's format, such as "1m22s".
	GapText  string `json:"smallestGap"`
	NeedText string `json:"mustBeRemembered"`

	rules []*core.RuleError // the first of the faults, as core names them
}

func verdictOf(j jobsfile.Judgement) jobVerdict {
	v := jobVerdict{
		Name: j.Job.Name, Schedule: j.Job.Schedule.String(), Gap: j.Gap.Seconds(), Need: j.Need.Seconds(),
		OK: j.OK(), Faults: []string{}, Warnings: append([]string{}, j.Warnings...), rules: j.Faults,
		GapText: store.FormatDuration(j.Gap), NeedText: store.FormatDuration(j.Need),
	}
	for _, f := range j.Faults {
		v.Faults = append(v.Faults, f.Error())
	}
	return v
}

// word is the verdict for a table; good is that of a job that may run.
func (v jobVerdict) word(good string) string {
	switch {
	case !v.OK:
		return "REFUSED"
	case len(v.Warnings) > 0:
		return good + ", with a warning"
	}
	return good
}

// printFindings prints a line for each fault and warning. If help is not nil, it names
// the plugin's options that a broken rule is about and that the fault does not name.
func (v jobVerdict) printFindings(out io.Writer, help func(*core.RuleError) []string) {
	for i, f := range v.Faults {
		fmt.Fprintf(out, "%s: %s\n", plain(v.Name), f)
		if help == nil || i >= len(v.rules) {
			continue
		}
		_, told, _ := strings.Cut(f, "the plugin's options") // by core, if the plugin says which they are
		known := func(option string) bool { return strings.Contains(told, option) }
		if options := slices.DeleteFunc(slices.Clone(help(v.rules[i])), known); len(options) > 0 {
			fmt.Fprintf(out, "  the option of the plugin: %s\n", strings.Join(options, ", "))
		}
	}
	for _, w := range v.Warnings {
		fmt.Fprintf(out, "%s: warning: %s\n", plain(v.Name), w)
	}
}

// refusedJobs is nil if every job may run; else it names those that may not, after the
// words.
func refusedJobs(words string, jobs []jobVerdict) error {
	var bad []string
	for _, j := range jobs {
		if !j.OK {
			bad = append(bad, plain(j.Name))
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return fmt.Errorf("%s%d of %d jobs can't run on this store: %s", words, len(bad), len(jobs), strings.Join(bad, ", "))
}
