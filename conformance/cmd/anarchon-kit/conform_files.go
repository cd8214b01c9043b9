package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

func conformVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify CERTIFICATE|HISTORY …",
		Short: "Verify saved histories, and that a certificate agrees with them",
		Long: `Verifies histories against the reference model of the rules. Each argument is a history
or a certificate (conformance.json), whose histories are read from the same directory.
Neither the plugin nor the store is needed.

Exit codes: 0 if every history follows the rules and agrees with its certificate; 1 if not.`,
		Example: "  anarchon conform verify report/conformance.json",
		Args:    requireFiles("certificates or histories"),
		PreRunE: checkFilesExist,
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

	fmt.Fprintf(out, "%s\n  %s\n", path, c.Headline())
	for _, line := range c.Answers() {
		fmt.Fprintf(out, "  %s\n", line)
	}

	histories := 0
	faults := []error{}
	for _, check := range c.Checks {
		for _, name := range check.Files {
			if !strings.HasSuffix(name, ".jsonl") { // not a history
				continue
			}

			histories++
			err := verifyHistory(out, filepath.Join(filepath.Dir(path), filepath.Base(name)))
			switch {
			case errors.Is(err, errIllegal):
				if check.Outcome == "pass" {
					faults = append(faults, fmt.Errorf("%s: %s passed, but its history breaks the rules", path, check.ID))
				}
			case err != nil:
				faults = append(faults, err)
			case check.Outcome == "fail":
				fmt.Fprintf(out, "  %s failed although its history follows the rules; the reason was: %s\n", check.ID, check.Reason)
			}
		}
	}

	if histories == 0 {
		fmt.Fprintln(out, "  the certificate has no saved histories to verify")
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

	_, judgement, err := history.JudgeFile(f)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	fmt.Fprintf(out, "  %s: %v, %d calls of %d jobs\n", path, judgement.Verdict, judgement.Ops, judgement.Jobs)
	switch judgement.Verdict {
	case history.Legal:
		return nil
	case history.Illegal:
		fmt.Fprintf(out, "%s\n%s", judgement.Reason, history.Ladder(judgement.Culprit))
		return fmt.Errorf("%s: %w", path, errIllegal)
	}
	return fmt.Errorf("%s: cannot determine whether the history follows the rules: %s", path, judgement.Reason)
}

func conformCompareCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "compare CERTIFICATE …",
		Short: "Print a Markdown page that compares certificates",
		Example: `  anarchon conform compare redis/conformance.json postgres/conformance.json \
    > backends.md`,
		Args:    requireFiles("certificates (conformance.json)"),
		PreRunE: checkFilesExist,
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

// requireFiles requires at least one argument; what describes the expected files.
func requireFiles(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, names []string) error {
		if len(names) == 0 {
			return cli.Usagef("no file given; name %s", what)
		}
		return nil
	}
}

// checkFilesExist returns a usage error if one of the files does not exist.
func checkFilesExist(_ *cobra.Command, files []string) error {
	for _, f := range files {
		if _, err := os.Stat(f); err != nil {
			return cli.Usage(err)
		}
	}
	return nil
}

// prepareOutputDir creates the directory given by a flag, if any, and checks that it is writable.
func prepareOutputDir(flag, dir string) error {
	if dir == "" {
		return nil
	}
	if err := report.Ready(dir); err != nil {
		return cli.Usagef("-%s: %w", flag, err)
	}
	return nil
}
