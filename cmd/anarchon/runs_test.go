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

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestRuns(t *testing.T) {
	plugin, path := filled(t, time.Minute)
	code, out, _ := said(t, "runs", "-plugin", plugin, "-config", "path="+path, "-tz", "UTC", "n", "none")
	if code != cli.ExitOK {
		t.Errorf("exit code %d", code)
	}
	for _, want := range []string{
		"Unfinished runs (times in UTC):", `"host\x1b[31m"`, "n, newest first (times in UTC):", `"first line\nsecond"`, "running", "failed",
		"none: no run of it is known in this store and namespace; is the name right?",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if strings.Contains(out, "\x1b") {
		t.Error("an escape sequence came through")
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}

// TestRunsFit: the tables fit into 110 columns where instances are pods, and the end of a
// longer name, which tells it from its neighbours, is seen.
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
		o.printUnfinished(&out, []store.UnfinishedRun{{Job: "invoices/nightly", Slot: slot, Attempt: 2, Holder: pod, Open: true}}),
		o.printHistory(&out, "invoices/nightly", []store.Attempt{failed, early}))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 110 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	for _, want := range []string{pod + "  scheduled  handed over  +30.8s  2h5m\n    error: instance stops\n", "…", "x2k4q-1-72120f64  scheduled", "  -200ms  "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

// TestRunsOfNothing: where nothing ever ran and no job is named, that is told, but
// not to a program.
func TestRunsOfNothing(t *testing.T) {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"runs", "-plugin", plugin, "-config", "path=" + filepath.Join(t.TempDir(), "new.db"), "-config", "create=true"}
	const hint = "No job is known in this store and namespace."
	for _, c := range []struct {
		more []string
		want bool
	}{{nil, true}, {[]string{"n"}, false}, {[]string{"-json"}, false}} {
		code, out, errs := said(t, append(slices.Clone(args), c.more...)...)
		if code != cli.ExitOK || strings.Contains(out, hint) != c.want {
			t.Errorf("%q: exit code %d, %s%s", c.more, code, out, errs)
		}
	}
}

// TestRunsJSON: each line is an object; paging goes on until the number is reached.
func TestRunsJSON(t *testing.T) {
	plugin, path := filled(t, time.Minute)
	code, out, _ := said(t, "runs", "-json", "-n2", "-plugin", plugin, "-config", "path="+path, "n")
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

// TestRunsFollow: what is there is told oldest first; Ctrl-C ends it well.
func TestRunsFollow(t *testing.T) {
	plugin, path := filled(t, time.Minute)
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
		t.Errorf("followed %q", out.lines)
	}
}
