package kit

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/conformance/report"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func conformVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify CERTIFICATE|HISTORY …",
		Short: "Judge saved histories again, and hold a certificate to them",
		Long: `Reads certificates (conformance.json) and the histories that their checks saved beside
them, or histories alone, and judges each history again by the model of the rules. It
needs neither the plugin nor the store.

Exit code 0: every history follows the rules, and what a certificate says agrees; 1: not so.`,
		Example: "  anarchon conform verify report/conformance.json",
		Args:    files("certificates or histories"),
		PreRunE: allThere,
		RunE: func(cmd *cobra.Command, args []string) error {
			var faults []error
			for _, path := range args {
				if strings.HasSuffix(path, ".json") {
					faults = append(faults, verifyCertificate(cmd.OutOrStdout(), path))
				} else {
					faults = append(faults, verifyHistory(cmd.OutOrStdout(), path))
				}
			}
			return errors.Join(faults...)
		},
	}
}

func verifyCertificate(out io.Writer, path string) error {
	c, err := report.ReadCertificate(path)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%s\n  %s\n", path, c.Line)
	histories, faults := 0, []error{}
	for _, k := range c.Checks {
		for _, name := range k.Files {
			if !strings.HasSuffix(name, ".jsonl") { // no history
				continue
			}
			histories++
			err := verifyHistory(out, filepath.Join(filepath.Dir(path), filepath.Base(name)))
			switch {
			case errors.Is(err, errIllegal):
				if k.Outcome == "pass" {
					faults = append(faults, fmt.Errorf("%s: %s passed, and its history breaks the rules", path, k.ID))
				}
			case err != nil:
				faults = append(faults, err)
			case k.Outcome == "fail":
				fmt.Fprintf(out, "  %s failed, and its history follows the rules: it failed for another reason: %s\n", k.ID, k.Reason)
			}
		}
	}
	if histories == 0 {
		fmt.Fprintln(out, "  it has no saved histories: there is nothing to judge again")
	}
	if !c.Verdict.OK {
		faults = append(faults, fmt.Errorf("%s: the verdict is %s", path, c.Verdict.Word()))
	}
	return errors.Join(faults...)
}

var errIllegal = errors.New("the history breaks the rules")

func verifyHistory(out io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, j, err := history.JudgeFile(f)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	fmt.Fprintf(out, "  %s: %v, %d calls of %d jobs\n", path, j.Verdict, j.Ops, j.Jobs)
	switch j.Verdict {
	case history.Legal:
		return nil
	case history.Illegal:
		fmt.Fprintf(out, "%s\n%s", j.Reason, history.Ladder(j.Culprit))
		return fmt.Errorf("%s: %w", path, errIllegal)
	}
	return fmt.Errorf("%s: it can't be told if the history follows the rules: %s", path, j.Reason)
}

func conformCompareCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "compare CERTIFICATE …",
		Short:   "A page, in Markdown, that lays certificates side by side",
		Example: "  anarchon conform compare redis/conformance.json postgres/conformance.json > backends.md",
		Args:    files("certificates (conformance.json)"),
		PreRunE: allThere,
		RunE: func(cmd *cobra.Command, args []string) error {
			var all []report.Certificate
			for _, path := range args {
				c, err := report.ReadCertificate(path)
				if err != nil {
					return err
				}
				all = append(all, c)
			}
			return report.Compare(cmd.OutOrStdout(), all)
		},
	}
}

// files takes files as arguments: one at least.
func files(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, names []string) error {
		if len(names) == 0 {
			return cli.Usagef("no file; name %s", what)
		}
		return nil
	}
}

// allThere fails for a file that is named and is not there.
func allThere(_ *cobra.Command, files []string) error {
	for _, f := range files {
		if _, err := os.Stat(f); err != nil {
			return cli.Usage(err)
		}
	}
	return nil
}

// readyFor makes the directory that a flag names, if any, and fails if nothing can be
// written into it.
func readyFor(flag, dir string) error {
	if dir == "" {
		return nil
	}
	if err := report.Ready(dir); err != nil {
		return cli.Usagef("-%s: %w", flag, err)
	}
	return nil
}
