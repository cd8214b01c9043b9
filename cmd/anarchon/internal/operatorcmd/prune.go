package operatorcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// PruneCommand returns the command prune.
func PruneCommand() *cobra.Command {
	var call invocation
	var olderThan cli.DaysDuration
	cmd := &cobra.Command{
		Use:   "prune -older-than DURATION JOB …",
		Short: "Delete jobs that were forgotten long ago",
		Long: `Permanently deletes jobs, with their history, that anarchon forget hid more than
-older-than ago (lease stores only). It first shows which jobs it will delete, and why
it keeps the others. It can be interrupted and repeated.

JOB is a name, or a pattern in which * matches any text. A job is kept until its CatchUp
and MaxLate have passed too, so that no slot runs again if the job returns. It is also
kept while it has an unfinished run, a pause or an open trigger request.

With -json each job is a line: {"pruned":{"job":…}} or {"kept":{"job":…,"reason":…}}.`,
		Example: `  anarchon prune -store sqlite:jobs.db -older-than 30d 'tenants/*'`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := call.requireJobs(cmd, args); err != nil {
				return err
			}
			if !cmd.Flags().Changed("older-than") || olderThan < 0 {
				return cli.Usagef("-older-than is required and must not be negative: give the time since the jobs were forgotten, such as 30d")
			}
			return nil
		},
	}

	call.command(cmd, func(ctx context.Context, args []string) error { return call.prune(ctx, args, time.Duration(olderThan)) })
	cmd.Flags().Var(&olderThan, "older-than", "minimum time since a job was forgotten, such as 30d or 12h; required")
	return cmd
}

// prune makes two passes over the jobs: a preview for the user to confirm, and the deletion.
func (call *invocation) prune(ctx context.Context, patterns []string, olderThan time.Duration) error {
	opts := operator.PruneOptions{Jobs: selectionOf(patterns), OlderThan: olderThan, Preview: true}
	plan, res, err := call.runPrune(ctx, opts, pruneOutput{})
	switch {
	case err != nil:
		return fmt.Errorf("nothing was deleted: %w", err)
	case len(plan) == 0: // not an error, because that is the state after a complete prune
		call.warn("no job in %s matches %s", call.namespace.Phrase(), jobList(patterns))
	case res.Pruned > 0:
		plan.print(call.cmd.ErrOrStderr(), "Will delete", "Will keep")
		question := fmt.Sprintf("Permanently delete %s from %s?", jobCount(res.Pruned), call.namespace.Phrase())
		if err := call.confirm(question); err != nil {
			return err
		}
		opts.Preview = false
	}

	// Even with nothing to delete, -json needs the second pass to print a line for each kept job.
	opts.AsOf = res.AsOf
	outcome := plan
	if !opts.Preview || call.json {
		outcome, _, err = call.runPrune(ctx, opts, pruneOutput{planned: res.Pruned, printsJSON: call.json})
	}

	if !call.json {
		if err == nil && outcome[notKept].count == 0 {
			fmt.Fprintln(call.cmd.OutOrStdout(), "Nothing was deleted.")
		}
		outcome.print(call.cmd.OutOrStdout(), "Deleted", "Kept")
	}

	return err
}

// pruneOutput selects what a pass prints while it runs.
type pruneOutput struct {
	planned    int  // the number of jobs that the preview would delete, for the progress
	printsJSON bool // print a line for each job
}

// runPrune makes one pass over the jobs.
func (call *invocation) runPrune(
	ctx context.Context, opts operator.PruneOptions, out pruneOutput,
) (summary pruneSummary, res operator.PruneResult, err error) {
	summary = pruneSummary{}
	err = call.withProgress(ctx, func(ctx context.Context, op operator.Operator) (err error) {
		opts.OnJob = func(job string, keep operator.KeepReason) error {
			summary.add(job, keep)
			if !opts.Preview {
				done := summary[notKept].count
				op.OnProgress(done, max(done, out.planned))
			}

			switch {
			case !out.printsJSON:
				return nil
			case keep != notKept:
				return output.PrintLine(call.cmd.OutOrStdout(), "kept", map[string]string{"job": job, "reason": string(keep)})
			case !opts.Preview:
				return output.PrintLine(call.cmd.OutOrStdout(), "pruned", map[string]string{"job": job})
			}
			return nil
		}

		res, err = op.Prune(ctx, opts)
		return err
	})
	return summary, res, err
}

// selectionOf selects the jobs that match one of the patterns. The store lists only the records with
// the patterns' common prefix, and lists nothing if all patterns are plain names.
func selectionOf(patterns []string) operator.Selection {
	if !slices.ContainsFunc(patterns, overview.IsPattern) {
		return operator.Selection{Names: patterns}
	}

	prefix, _, _ := strings.Cut(patterns[0], "*")
	for _, pattern := range patterns {
		for !strings.HasPrefix(pattern, prefix) {
			_, size := utf8.DecodeLastRuneInString(prefix)
			prefix = prefix[:len(prefix)-size]
		}
	}

	matchesAny := func(job string) bool {
		for _, pattern := range patterns {
			if len(overview.Match(pattern, []string{job})) > 0 {
				return true
			}
		}
		return false
	}
	return operator.Selection{Prefix: prefix, Match: matchesAny}
}

// keepTexts explains each reason and gives its remedy, if there is one.
var keepTexts = map[operator.KeepReason]string{
	operator.KeepUnreadable:        "the store cannot read the job; anarchon runs -overview JOB shows the error",
	operator.KeepDamaged:           "damaged record; anarchon forget replaces it",
	operator.KeepNotForgotten:      "not forgotten",
	operator.KeepRanSinceForgotten: "ran after anarchon forget",
	operator.KeepForgottenRecently: "forgotten within -older-than",
	operator.KeepWithinCatchUp:     "forgotten within CatchUp or MaxLate, so a slot could run again",
	operator.KeepUnknownCatchUp:    "forgotten within 7 days, and CatchUp is not stored",
	operator.KeepUnfinished:        "unfinished run; see anarchon close",
	operator.KeepPaused:            "paused; see anarchon resume",
	operator.KeepRequested:         "open trigger request; see anarchon stop",
	operator.KeepRecentSlot:        "a recent or future slot was granted",
	operator.KeepChanged:           "changed during the prune",
}

// notKept is the KeepReason of a job that is deleted.
const notKept operator.KeepReason = ""

// pruneSummary groups jobs by the reason to keep them.
type pruneSummary map[operator.KeepReason]jobSample

// jobSample holds the number of a group's jobs and the first few names.
type jobSample struct {
	count int
	names []string
}

func (s pruneSummary) add(job string, keep operator.KeepReason) {
	const maxNames = 5
	group := s[keep]
	group.count++
	if group.count <= maxNames {
		group.names = append(group.names, job)
	}
	s[keep] = group
}

func (s pruneSummary) print(w io.Writer, deleteVerb, keepVerb string) {
	for _, keep := range slices.Sorted(maps.Keys(s)) {
		group := s[keep]
		names := jobList(group.names)
		if more := group.count - len(group.names); more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}

		if keep == notKept {
			fmt.Fprintf(w, "%s %s: %s\n", deleteVerb, jobCount(group.count), names)
		} else {
			fmt.Fprintf(w, "%s %s (%s): %s\n", keepVerb, jobCount(group.count), keepTexts[keep], names)
		}
	}
}

func jobCount(n int) string {
	if n == 1 {
		return "1 job"
	}
	return fmt.Sprintf("%d jobs", n)
}
