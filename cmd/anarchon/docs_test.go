package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/checkcmd"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/conformance/jobsfile"
)

// snippet is a fenced block of a document, or the examples in a command's help.
// info is the block's language, such as sh.
type snippet struct{ where, info, text string }

// allSnippets collects the fenced blocks of all documents and every command's Example.
func allSnippets(t *testing.T) (all []snippet) {
	t.Helper()
	const root = "../.."
	fence := regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || filepath.Ext(path) != ".md" {
			return err
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range fence.FindAllStringSubmatch(string(b), -1) {
			all = append(all, snippet{where: path, info: m[1], text: m[2]})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Example != "" {
			all = append(all, snippet{where: c.CommandPath() + " --help", info: "sh", text: c.Example})
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand())
	return all
}

// Every anarchon command line in the docs and the help uses an existing command with valid flags
// and arguments.
func TestShownCommandsParse(t *testing.T) {
	n := 0
	for _, s := range allSnippets(t) {
		if s.info != "sh" {
			continue
		}
		for line := range strings.Lines(strings.ReplaceAll(s.text, "\\\n", " ")) {
			words, ok := commandWords(line)
			if !ok {
				continue
			}

			n++
			if err := parses(words); err != nil {
				t.Errorf("%s: cannot parse %s: %v", s.where, strings.TrimSpace(line), err)
			}
		}
	}

	if n < 15 {
		t.Errorf("%d command lines were found: are the blocks marked sh?", n)
	}
}

// commandWords returns what comes after "anarchon" in a shell line that runs it, up to
// a pipe or a comment.
func commandWords(line string) ([]string, bool) {
	word := regexp.MustCompile(`'[^']*'|(?:"[^"]*"|[^\s"'])+`)
	words := word.FindAllString(strings.TrimSpace(line), -1)
	for len(words) > 0 && regexp.MustCompile(`^[A-Z_]+=`).MatchString(words[0]) {
		words = words[1:]
	}

	isGoRun := len(words) > 2 && words[0] == "go" && words[1] == "run"
	switch {
	case len(words) > 0 && slices.Contains([]string{"anarchon", "bin/anarchon", "./bin/anarchon"}, words[0]):
		words = words[1:]
	case isGoRun && strings.HasSuffix(words[2], "/cmd/anarchon"):
		words = words[3:]
	default:
		return nil, false
	}

	var out []string
	for _, w := range words {
		isOperator := slices.Contains([]string{"|", ">", "&", "&&"}, w)
		if isOperator || strings.HasPrefix(w, "#") {
			break
		}
		out = append(out, strings.Trim(w, `"'`))
	}
	return out, true
}

func parses(words []string) error {
	if len(words) > 0 && words[0] == "completion" {
		return nil // built into cobra
	}
	if len(words) == 1 && words[0] == "--help" {
		return nil // only flags of the root command
	}

	c, rest, err := rootCommand().Find(cli.LongFlags(words))
	if err != nil {
		return err
	}
	if !c.Runnable() {
		return fmt.Errorf("%q is not a command that runs", c.CommandPath())
	}
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	return c.ValidateArgs(c.Flags().Args())
}

// Every jobs file shown in the docs is valid.
func TestShownJobsAreRead(t *testing.T) {
	n := 0
	for _, s := range allSnippets(t) {
		hasJobs := strings.Contains(s.text, "\njobs:\n") || strings.HasPrefix(s.text, "jobs:\n")
		if s.info != "yaml" || !hasJobs {
			continue
		}

		n++
		if _, err := jobsfile.Read(strings.NewReader(s.text)); err != nil {
			t.Errorf("%s: invalid jobs file: %v\n%s", s.where, err, s.text)
		}
	}

	if n == 0 {
		t.Error("no document shows a file of jobs")
	}

	_, inHelp, _ := strings.Cut(checkcmd.JobsFileHelp, "\n\n")
	if jobs, err := jobsfile.Read(strings.NewReader(inHelp)); err != nil || len(jobs) != 1 {
		t.Errorf("the help: %d jobs, %v\n%s", len(jobs), err, inHelp)
	}
}

// Every crontab shown in the docs passes "anarchon cron -check" without a warning.
func TestShownCrontabsAreValid(t *testing.T) {
	n := 0
	for _, s := range allSnippets(t) {
		if s.info != "crontab" {
			continue
		}

		n++
		file := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), s.text)
		var out, errs strings.Builder
		if code := cli.Run(t.Context(), rootCommand(), []string{"cron", "-check", file}, &out, &errs); code != cli.ExitOK || errs.Len() > 0 {
			t.Errorf("%s: exit code %d\n%s%s", s.where, code, &errs, s.text)
		}
	}

	if n == 0 {
		t.Error("no crontab was found: are the blocks marked crontab?")
	}
}

// TestShownCommandsRun runs the documented command lines that need no server, in a directory with
// jobs.db and jobs.yaml. The other command lines are covered by the tests of their commands.
func TestShownCommandsRun(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	all := allSnippets(t) // before the directory changes
	t.Setenv("ANARCHON_PLUGIN_DIR", filepath.Dir(plugin))
	t.Chdir(filepath.Dir(path))

	if err := os.WriteFile("jobs.yaml", []byte("jobs:\n- {name: n, schedule: every 5m}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	s := open(t, plugin, path)
	if _, err := s.Claim(t.Context(), cmdtest.Due("invoices/nightly")); err != nil { // an attempt for runs -follow to print
		t.Fatal(err)
	}
	s.Close()

	db, err := os.ReadFile("jobs.db") // the store was closed, so the file is complete
	if err == nil {
		err = os.WriteFile("quickstart.db", db, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}

	ran := 0
	for _, s := range all {
		if s.info != "sh" {
			continue
		}
		for line := range strings.Lines(strings.ReplaceAll(s.text, "\\\n", " ")) {
			words, ok := commandWords(line)
			if !ok || !needsNoServer(words) {
				continue
			}
			ran++
			if words[0] == "pause" && slices.Contains(words, "-all") {
				words = append(words, "-no-wait") // TestPauseAllWaits covers the wait on a fake clock
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			out := lineWriter{each: func(string, int) {
				if slices.Contains(words, "-follow") {
					cancel() // the command runs until it is canceled
				}
			}}

			var errs strings.Builder
			code := cli.Run(ctx, rootCommand(), words, &out, &errs)
			cancel()
			if code != cli.ExitOK {
				t.Errorf("%s: %s: exit code %d\n%s%s", s.where, strings.TrimSpace(line), code, out.lines, &errs)
			}
		}
	}

	if ran < 8 {
		t.Errorf("only %d command lines were run", ran)
	}
}

// needsNoServer reports whether a command needs only jobs.db and jobs.yaml.
func needsNoServer(words []string) bool {
	switch words[0] {
	case "next", "completion":
		return !strings.Contains(strings.Join(words, " "), "|")
	case "conform":
		return slices.Contains(words, "-explain")
	case "runs", "doctor", "pause", "resume":
		return slices.ContainsFunc(words, func(word string) bool {
			return slices.Contains([]string{"path=jobs.db", "path=quickstart.db", "sqlite:jobs.db", "sqlite:quickstart.db"}, word)
		})
	case "plugin":
		return len(words) == 3 && words[1] == "info" && words[2] == "sqlite"
	}
	return false
}
