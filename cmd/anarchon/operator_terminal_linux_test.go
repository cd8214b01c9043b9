package main

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

const (
	wideJob      = "reports/nightly-for-the-finance-team"
	wideSchedule = "30 2 * * * Europe/Athens"
	podName      = "invoices-6f7d8c9b5d-x2k4q-1-72120f64"
)

// wideStore returns the flags of a store in which wideJob has failed, and another job is running.
func wideStore(t *testing.T) (flags []string) {
	t.Helper()
	plugin, path := populatedStore(t, time.Hour)
	c := open(t, plugin, path)

	var record control.Versioned[control.Job]
	record.Value.Definition = &control.Definition{Schedule: wideSchedule, Overlap: "skip"}
	put := store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey(wideJob))}}
	if _, err := c.PutControl(t.Context(), put); err != nil {
		testerr.Fatal(t, err)
	}

	slot := time.Now().Add(-time.Second).Truncate(time.Second).UnixMilli()
	for _, job := range []string{wideJob, "invoices/monthly"} {
		won, err := c.Claim(t.Context(), store.ClaimRequest{
			Job: job, Slot: slot, ID: store.NewClaimID(), Instance: podName, Reason: store.ReasonScheduled, Schedule: wideSchedule,
			Lease: time.Hour, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
		})
		if err != nil {
			testerr.Fatal(t, err)
		}
		if job != wideJob {
			continue
		}

		cause := "the report was not uploaded, because the bucket of the finance team has no space left for another file"
		finish := store.FinishRequest{Job: job, Slot: slot, Token: won.Token, Outcome: store.OutcomeFailed, Error: cause}
		if _, err := c.Finish(t.Context(), finish); err != nil {
			testerr.Fatal(t, err)
		}
	}
	return []string{"-plugin", plugin, "-config", "path=" + path}
}

// wantFit waits for a command, and checks its exit code and that only a word or a command to copy is
// wider than the terminal. It returns the screen with every run of white space as one space.
func wantFit(t *testing.T, term *cmdtest.Terminal, columns, code int) (text string, lines []string) {
	t.Helper()
	got, lines := term.Wait()
	screen := strings.Join(lines, "\n")
	t.Log("\n" + screen)
	wantExitCode(t, got, code, screen)

	for _, line := range lines {
		line = strings.TrimPrefix(line, "^C") // the terminal's echo
		mustNotWrap := len(strings.Fields(line)) == 1 || strings.HasPrefix(strings.TrimSpace(line), "anarchon trigger -")
		if utf8.RuneCountInString(line) > columns && !mustNotWrap {
			t.Errorf("this line is wider than %d columns: %s", columns, line)
		}
	}
	return strings.Join(strings.Fields(screen), " "), lines
}

func TestRunsOnTerminal(t *testing.T) {
	t.Parallel()
	flags := wideStore(t)
	runs := func(columns int, args ...string) *cmdtest.Terminal {
		return cmdtest.StartOnTerminal(t, columns, terminalCommand(t, anarchon, slices.Concat([]string{"runs"}, flags, args)...))
	}

	for _, columns := range []int{80, 50} {
		text, _ := wantFit(t, runs(columns), columns, cli.ExitOK)
		wantText(t, text, "holder: "+podName, "schedule: "+wideSchedule, "no space left for another file")

		text, _ = wantFit(t, runs(columns, wideJob), columns, cli.ExitOK)
		wantText(t, text, "instance: "+podName, "no space left for another file")
	}

	text, _ := wantFit(t, runs(160, wideJob), 160, cli.ExitOK)
	wantText(t, text, "slot attempt instance reason status started took")

	_, lines := wantFit(t, runs(80, "-check", wideJob), 80, cli.ExitFailed)
	isWholeCommand := func(line string) bool {
		return strings.Contains(line, "anarchon trigger") && strings.HasSuffix(line, wideJob)
	}
	if !slices.ContainsFunc(lines, isWholeCommand) {
		t.Error("the command that repeats the slot is not on one line")
	}

	_, lines = runs(80, "-overview", "-json").Wait()
	if len(lines) != 3 {
		t.Errorf("-json printed %d lines, want one for each of the 3 jobs", len(lines))
	}

	var out strings.Builder
	cmd := terminalCommand(t, anarchon, append([]string{"runs", "-overview"}, flags...)...)
	cmd.Stdout = &out
	cmdtest.StartOnTerminal(t, 80, cmd).Wait()
	if _, want, _ := runCommand(t, cmd.Args[1:]...); out.String() != want {
		t.Errorf("the pipe received:\n%s\nwant:\n%s", &out, want)
	}
}

func TestOperatorCommandsOnTerminal(t *testing.T) {
	t.Parallel()
	flags := wideStore(t)
	start := func(args ...string) *cmdtest.Terminal {
		return cmdtest.StartOnTerminal(t, 80, terminalCommand(t, anarchon, slices.Concat(args, flags)...))
	}
	const why = "the bucket of the finance team is full, and the storage team will enlarge it tomorrow"

	text, _ := wantFit(t, start("pause", "-yes", "-why", why, wideJob), 80, cli.ExitOK)
	wantText(t, text, why)

	// The question has no line break at its end, and must appear before the command reads the answer.
	term := start("pause", "-for", "1h", "-why", why, "*")
	term.Await("[y/N] ")
	term.Type("no\n")
	text, _ = wantFit(t, term, 80, cli.ExitFailed)
	wantText(t, text, "[y/N] no anarchon: nothing was changed")

	term = start("trigger", "-yes", "-why", why, wideJob)
	term.Await("paused")
	term.Interrupt()
	wantFit(t, term, 80, cli.ExitFailed)

	for _, command := range []string{"runs", "pause", "resume", "trigger", "stop", "close", "forget", "prune"} {
		text, _ := wantFit(t, start(command, "-tz", "a zone that is not in the database of this machine"), 80, cli.ExitUsage)
		wantText(t, text, "see: anarchon "+command+" --help")
	}
}
