package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

func TestRuns(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	code, out, _ := runCommand(t, "runs", "-plugin", plugin, "-config", "path="+path, "-tz", "UTC", "n", "none")
	if code != cli.ExitOK {
		t.Errorf("exit code %d", code)
	}
	for _, want := range []string{
		"Unfinished runs (times in UTC):", `"host\x1b[31m"`, "n, newest first (times in UTC):", `"first line\nsecond"`, "running", "failed",
		"none: no runs found in this store and namespace; is the name right?",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if strings.Contains(out, "\x1b") {
		t.Error("an escape sequence was not quoted")
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}

// The tables fit into 110 columns with pod names as instances, and the distinguishing end of a
// longer name stays visible.
func TestRunsFit(t *testing.T) {
	const pod = "invoices-6f7d8c9b5d-x2k4q-1-72120f64"
	slot := time.Date(2027, 3, 1, 2, 30, 0, 0, time.UTC).UnixMilli()
	failed := store.Attempt{
		Slot: slot, Attempt: 2, Instance: pod, Reason: store.ReasonScheduled, Status: store.StatusInterrupted, HandedOver: true,
		StartedAt: slot + 30_800, EndedAt: slot + 7_530_800, Error: "instance stops",
	}
	early := failed
	early.Instance, early.StartedAt, early.Error = "a-long-name-of-a-cluster."+pod, slot-200, ""
	var out bytes.Buffer
	o := runsOptions{loc: time.UTC}
	err := errors.Join(
		o.printUnfinished(&out, []store.UnfinishedRun{{Job: "invoices/nightly", Slot: slot, Attempt: 2, Holder: pod, Open: true}}, nil),
		o.printHistory(&out, &overview.Job{JobState: store.JobState{Job: "invoices/nightly"}}, []store.Attempt{failed, early}))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 110 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	for _, want := range []string{pod + "  scheduled  handed over  +30.8s   2h5m\n    error: instance stops\n", "…", "x2k4q-1-72120f64  scheduled", "  -200ms  "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

// An empty store produces a message in text output, but nothing in JSON output.
func TestRunsOnEmptyStore(t *testing.T) {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"runs", "-plugin", plugin, "-config", "path=" + filepath.Join(t.TempDir(), "new.db"), "-config", "create=true"}
	const hint = "No jobs found in this store and namespace."
	for _, c := range []struct {
		more []string
		want bool
	}{{nil, true}, {[]string{"n"}, false}, {[]string{"-json"}, false}} {
		code, out, errs := runCommand(t, append(slices.Clone(args), c.more...)...)
		if code != cli.ExitOK || strings.Contains(out, hint) != c.want {
			t.Errorf("%q: exit code %d, %s%s", c.more, code, out, errs)
		}
	}
}

// Each line is a JSON object, and paging continues until the limit is reached.
func TestRunsJSON(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	code, out, _ := runCommand(t, "runs", "-json", "-n2", "-plugin", plugin, "-config", "path="+path, "n")
	var kinds []string
	for line := range strings.Lines(out) {
		var o map[string]map[string]any
		if err := json.Unmarshal([]byte(line), &o); err != nil || len(o) != 1 {
			t.Fatalf("%q: %v", line, err)
		}
		for kind, fields := range o {
			kinds = append(kinds, kind)
			if fields["job"] != "n" {
				t.Errorf("%q has the job %v", line, fields["job"])
			}
		}
	}
	if code != cli.ExitOK || strings.Join(kinds, " ") != "unfinished attempt attempt" {
		t.Errorf("exit code %d, lines %q", code, kinds)
	}
}

// Existing attempts are printed oldest first, and Ctrl-C exits successfully.
func TestRunsFollow(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out lineWriter
	out.each = func(line string, n int) {
		if n == 3 {
			cancel()
		}
	}
	var errs bytes.Buffer
	if code := cli.Run(ctx, rootCommand(), []string{"runs", "-follow", "-every", "100ms", "-plugin", plugin, "-config", "path=" + path}, &out, &errs); code != cli.ExitOK {
		t.Errorf("exit code %d: %s", code, errs.String())
	}
	if len(out.lines) != 3 || !strings.Contains(out.lines[0], "failed after") || !strings.Contains(out.lines[2], "running") {
		t.Errorf("runs -follow printed %q", out.lines)
	}
}
