package main

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/cli/clitest"
)

func TestHelp(t *testing.T) { clitest.Help(t, rootCommand) }

func TestShownCommandsParse(t *testing.T) {
	n := clitest.ShownCommandsParse(t, "../../..", rootCommand, func(words []string) bool {
		return len(words) > 0 && (words[0] == "conform" || words[0] == "scenarios")
	})
	if n < 10 {
		t.Errorf("%d command lines were found: are the blocks marked sh?", n)
	}
}

func TestCommandReferenceIsCurrent(t *testing.T) {
	clitest.WantReference(t, "../../../docs/reference/command-line.md", "./conformance/cmd/anarchon-kit", clitest.Sections(rootCommand()))
}

// An interrupted run prints the checks that have finished, and does not count as a pass.
func TestConformInterrupted(t *testing.T) {
	const plugin = "../../../plugins/sqlite"
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	errs := writerFunc(func(line []byte) {
		if bytes.Contains(line, []byte(" describe/")) { // the first result
			interrupt()
		}
	})

	var out strings.Builder
	config := "path=" + filepath.Join(t.TempDir(), "jobs.db")
	code := cli.Run(ctx, rootCommand(), []string{"conform", plugin, "-config", config, "-run", "^(describe|lease)/"}, &out, errs)
	if code != cli.ExitFailed {
		t.Errorf("exit code %d, want %d", code, cli.ExitFailed)
	}
	for _, want := range []string{": 1 passed, 0 failed, ", "the run was stopped early"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}
