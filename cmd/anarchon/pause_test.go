package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/storekit"
)

// step is a command line and its expected output.
type step struct {
	line      string // arguments; quote those that contain spaces
	code      int
	out, errs string
}

// runSteps runs the steps in order. Times and instances in the output are replaced by T and ID.
func runSteps(t *testing.T, plugin, path string, steps []step) {
	t.Helper()
	quoted := regexp.MustCompile(`"[^"]*"|\S+`)
	for _, s := range steps {
		var args []string
		for _, w := range quoted.FindAllString(s.line, -1) {
			args = append(args, strings.Trim(w, `"`))
		}
		args = append(args, "-plugin", plugin, "-config", "path="+path, "-tz", "UTC")
		code, out, errs := runCommand(t, args...)
		if out, errs = untimed(out), untimed(errs); code != s.code || out != s.out || errs != s.errs {
			t.Errorf("%s: exit code %d, want %d\n%s%swant\n%s%s", s.line, code, s.code, out, errs, s.out, s.errs)
		}
	}
}

var times = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?Z?`)

func untimed(s string) string { return times.ReplaceAllString(s, "T") }

// open opens the SQLite store of a test.
func open(t *testing.T, plugin, path string) *storekit.Client {
	t.Helper()
	c, err := storekit.Open(t.Context(), storekit.Plugin{Path: plugin, Config: map[string]any{"path": path}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// due returns a claim for a slot that is due now.
func due(job string) store.ClaimRequest {
	return store.ClaimRequest{
		Job: job, Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "host-b", Reason: store.ReasonScheduled, Lease: time.Minute,
		MaxEarly: time.Minute, MaxLate: time.Minute, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 100, Schedule: "every 1m",
	}
}

func TestPause(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute) // the job n
	const old = "anarchon: plugins of version 0.1 ignore pauses, and these instances may be using one: \"host\\x1b[31m\". Update them.\n"
	const seenBy = "anarchon: every instance will have seen the pause by T\n"
	runSteps(t, plugin, path, []step{
		{`pause mail -by kim -why "the relay is down" -allow-unknown`, 0, "mail: paused by kim: the relay is down (indefinitely)\n",
			"anarchon: the namespace \"default\" has no job mail yet\n"},
		{`pause -all -by lee -why moving -for 2d -no-wait`, 0,
			"n: paused by lee, all jobs: moving (until T)\nAll jobs: paused by lee, all jobs: moving (until T)\n", old + seenBy},
		{`pause -all -by lee -why again -for 47h -no-wait -json`, 0, "",
			"anarchon: all jobs: paused by lee, all jobs: moving (until T)\nanarchon: all jobs were already paused for longer; to shorten the pause, run anarchon resume -all first\n" + seenBy},
	})
	s := open(t, plugin, path)
	if ans, err := s.Claim(t.Context(), due("n")); err != nil || !ans.Paused {
		t.Errorf("a paused job: %+v, %v", ans, err)
	}
	runSteps(t, plugin, path, []step{
		{`resume -all -by lee`, 0, "n: resumed\nAll jobs: resumed\n", "anarchon: not resumed, because they were paused by name: mail\n"},
		{`resume -all`, 0, "Nothing to resume: no pause of all jobs is active.\n", "anarchon: not resumed, because they were paused by name: mail\n"},
		{`resume mail n -by lee -json`, 0,
			`{"pause":{"job":"mail","paused":false,"pause":{"from":"T","until":"T","by":"","why":"paused by kim: the relay is down; ended by lee"}}}` + "\n", ""},
		{`resume mail`, 0, "Nothing to resume: mail is not paused.\n", ""},
	})
	if ans, err := s.Claim(t.Context(), due("n")); err != nil || ans.Verdict != store.VerdictWon {
		t.Errorf("claim of a resumed job: %+v, %v", ans, err)
	}
	const (
		typo   = `anarchon: the namespace "default" has no job mial (did you mean mail?)`
		empty  = `anarchon: the namespace "prdo" has no jobs; check -config for a typo`
		remedy = "; if the job is not deployed yet, add -allow-unknown\n"
	)
	// The last run came from a plugin that supports pauses.
	runSteps(t, plugin, path, []step{
		{`pause mial -by kim -why w`, 2, "", typo + remedy},
		{`resume mial`, 2, "", typo + remedy},
		{`trigger mial`, 2, "", typo + remedy},
		{`stop mial`, 1, "", typo + "\n"},
		{`resume n -config namespace=prdo`, 2, "", empty + remedy},
		{`pause -all -why w -yes -config namespace=prdo`, 2, "", empty + "; if no job is deployed yet, add -allow-unknown\n"},
		{`pause x/* -why w -allow-unknown`, 2, "", "anarchon: no job in the namespace \"default\" matches x/*; see: anarchon runs -overview\n"},
		{`forget *`, 1, "", "anarchon: nothing was forgotten, because a run of n is unfinished; to end it: anarchon stop, or anarchon close\n"},
		{`forget m* -json`, 0, `{"forgotten":{"job":"mail"}}` + "\n", ""},
		// No job has a definition, so the store cannot know whether the name is right.
		{`pause mial -by kim -why w -yes`, 0, "mial: paused by kim: w (indefinitely)\n", "anarchon: the namespace \"default\" has no job mial yet\n"},
	})
	runSteps(t, plugin, path, []step{{`pause n n -by kim -why w -json`, 0,
		`{"pause":{"job":"n","paused":true,"pause":{"from":"T","until":null,"by":"kim","why":"w"}}}` + "\n", ""}})
}

// Jobs that have only a definition can be selected, and -yes does not confirm a typo.
func TestPauseRegisteredJobs(t *testing.T) {
	o, out, _ := newTestOperator(t, storeWithDefinitions(t, "invoices/a", "invoices/b", "mail"))
	o.yes = true
	o.allowUnknownFlag(o.cmd)
	if err := o.pause(t.Context(), []string{"mail", "mial"}, 0); cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), "did you mean mail?") {
		t.Errorf("typo: %v", err)
	}
	const want = "invoices/a: paused by kim (indefinitely)\ninvoices/b: paused by kim (indefinitely)\n"
	if err := o.pause(t.Context(), []string{"invoices/*", "invoices/a"}, 0); err != nil || out.String() != want {
		t.Errorf("pattern: %v\n%s", err, out)
	}
}

func TestPauseAllWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _, _ := newTestOperator(t, storeWithDefinitions(t, "n"))
		start := time.Now()
		if err := o.pauseAll(t.Context(), 0, operator.PauseAllOptions{}); err != nil || time.Since(start) != control.PauseDelay {
			t.Errorf("%v after %v", err, time.Since(start))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := o.pauseAll(ctx, 0, operator.PauseAllOptions{}); err == nil || !strings.Contains(err.Error(), "the pause is stored") {
			t.Errorf("interrupted: %v", err)
		}
	})
}

func TestDaysDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{ // 0 for an error
		"90m": 90 * time.Minute, "3d": 72 * time.Hour, "1d12h": 36 * time.Hour, "0.5d": 12 * time.Hour,
		"d": 0, "1d-1h": 0, "1h2d": 0, "-1d": 0, "1d1d": 0, "200000d": 0, "": 0,
	} {
		var got daysDuration
		if err := got.Set(text); time.Duration(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %v, %v; want %v", text, time.Duration(got), err, want)
		}
	}
}

func TestPauseBadInput(t *testing.T) {
	for line, want := range map[string]string{
		"pause":                          "name the jobs, or give -all",
		"pause n":                        `--why is required`,
		"pause n -all -why w":            "give names or -all, not both",
		"pause n -why w -for 10ms":       "-for is 10ms; it must be at least 1s",
		"pause n -why w -for -2h":        "-for is -2h0m0s; it must be at least 1s",
		"pause n -why w -no-wait":        "apply only to -all",
		"pause n -why w -for 1w":         "it must be a duration",
		"resume":                         "name the jobs, or give -all",
		"resume n -tz Nowhere":           "-tz: ",
		"resume " + tooLong:              "1 to 200 bytes",
		"pause n -why w -by " + tooLong:  "by is ",
		"resume n -by " + tooLong[:195]:  "by is ",
		"pause n -why w -config path":    "not key=value",
		"resume n -plugin no-such-thing": "no-such-thing",
	} {
		if code, out, errs := runCommand(t, strings.Fields(line)...); code == cli.ExitOK || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, %s%s", line, code, out, errs)
		}
	}
}

var tooLong = strings.Repeat("x", 201)

// A backend that cannot pause reports that once.
func TestPauseUnsupported(t *testing.T) {
	o, _, _ := newTestOperator(t, firstRelease{newHistoryFixture(t).Store})
	err := o.pause(t.Context(), []string{"a", "b"}, 0)
	if err == nil || strings.Count(err.Error(), "not supported") != 1 {
		t.Error(err)
	}
}

// On a terminal, nothing changes without confirmation, and Ctrl-C declines.
func TestConfirmationPrompt(t *testing.T) {
	before := isTerminal
	defer func() { isTerminal = before }()
	for _, c := range []struct {
		terminal, yes    bool
		answer           string
		agreed, prompted bool
	}{
		{true, false, "y\n", true, true}, {true, false, " YES \n", true, true}, {true, false, "\n", false, true}, {true, false, "no\n", false, true},
		{true, false, "", false, true}, {true, true, "", true, false}, {false, false, "", true, false},
	} {
		isTerminal = func(io.Reader) bool { return c.terminal }
		cmd := resumeCommand()
		cmd.SetContext(t.Context())
		var errs strings.Builder
		cmd.SetErr(&errs)
		cmd.SetIn(strings.NewReader(c.answer))
		err := (&invocation{cmd: cmd, yes: c.yes}).confirm("Sure?")
		if (err == nil) != c.agreed || (errs.String() == "Sure? [y/N] ") != c.prompted {
			t.Errorf("%+v: %v, %q", c, err, &errs)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	never, w := io.Pipe()
	defer w.Close()
	if err := promptYesNo(ctx, never, io.Discard, "Sure?"); err == nil {
		t.Error("an interrupt was treated as confirmation")
	}
}

func TestJobList(t *testing.T) {
	var names []string
	for i := range 7 {
		names = append(names, fmt.Sprint("j", i))
	}
	if got := jobList(names); got != "j0, j1, j2, j3, j4 and 2 more" || jobList(slices.Clone(names[:1])) != "j0" {
		t.Error(got)
	}
}
