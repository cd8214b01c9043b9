package main

import (
	"bytes"
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestRuns(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	code, out, errs := runCommand(t, "runs", "-plugin", plugin, "-config", "path="+path, "-tz", "UTC", "n", "none")
	wantExitCode(t, code, cli.ExitOK, errs)

	for _, want := range []string{
		`Unfinished runs in the namespace "default" (times in UTC):`, `"host\x1b[31m"`,
		`n in the namespace "default", newest first (times in UTC):`,
		"error: first line\n           second\n", "running", "failed",
		`none: no runs found in the namespace "default"; is the name right?`,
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

// An empty store produces a message in text output, but nothing in JSON output.
func TestRunsOnEmptyStore(t *testing.T) {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}

	args := []string{"runs", "-plugin", plugin, "-config", "path=" + filepath.Join(t.TempDir(), "new.db"), "-config", "create=true"}
	const hint = "has no jobs; give the namespace of your jobs with -namespace"
	for _, c := range []struct {
		more []string
		want bool
	}{{nil, true}, {[]string{"n"}, false}, {[]string{"-json"}, false}} {
		code, out, errs := runCommand(t, append(slices.Clone(args), c.more...)...)
		if code != cli.ExitOK || strings.Contains(out, hint) != c.want {
			t.Errorf("%q: exit code %d; want success, and the hint: %t\n%s%s", c.more, code, c.want, out, errs)
		}
	}
}

// Each line is a JSON object, and paging continues until the limit is reached.
func TestRunsJSON(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	code, out, errs := runCommand(t, "runs", "-json", "-n2", "-plugin", plugin, "-config", "path="+path, "n")
	wantExitCode(t, code, cli.ExitOK, errs)

	var kinds []string
	for line := range strings.Lines(out) {
		var o map[string]map[string]any
		if err := json.Unmarshal([]byte(line), &o); err != nil || len(o) != 1 {
			t.Fatalf("line %q: %v; want a JSON object with one key", line, err)
		}
		for kind, fields := range o {
			kinds = append(kinds, kind)
			if fields["job"] != "n" {
				t.Errorf("%q has the job %v", line, fields["job"])
			}
		}
	}

	if want := []string{"unfinished", "attempt", "attempt"}; !slices.Equal(kinds, want) {
		t.Errorf("the keys of the lines are %q, want %q", kinds, want)
	}
}

func TestRunsCheck(t *testing.T) {
	plugin, path := populatedStore(t, time.Hour)
	for _, c := range []struct {
		args []string
		code int
		out  string
	}{
		{[]string{"-config", "path=" + path}, cli.ExitFailed, `last run on "host\x1b[31m": first line | second`},
		{[]string{"-config", "path=" + filepath.Join(t.TempDir(), "absent.db")}, cli.ExitNoResult, ""},
		{[]string{"-config", "path=" + path, "-follow"}, cli.ExitUsage, ""},
		{[]string{"-config", "path=" + path, "-max-pause", "0"}, cli.ExitUsage, ""},
		{[]string{"-config", "path=" + path, "-max-pause", "24h", "-check=false"}, cli.ExitUsage, ""},
	} {
		code, out, errs := runCommand(t, append([]string{"runs", "-check", "-plugin", plugin}, c.args...)...)
		if code != c.code {
			t.Errorf("%q: exit code %d, want %d: %s", c.args, code, c.code, errs)
		}
		isUnwanted := c.out == "" && out != ""
		if isUnwanted || !strings.Contains(out, c.out) {
			t.Errorf("%q: output %q, want %q", c.args, out, c.out)
		}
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
	args := []string{"runs", "-follow", "-every", "100ms", "-plugin", plugin, "-config", "path=" + path}
	if code := cli.Run(ctx, rootCommand(), args, &out, &errs); code != cli.ExitOK {
		t.Errorf("exit code %d: %s", code, errs.String())
	}
	if len(out.lines) != 3 || !strings.Contains(out.lines[0], "failed after") || !strings.Contains(out.lines[2], "running") {
		t.Errorf("runs -follow printed %q, want three attempts, the first failed and the last running", out.lines)
	}
}
