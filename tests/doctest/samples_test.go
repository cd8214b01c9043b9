//go:build linux || darwin

package doctest

import (
	"context"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestSamplesHaveRealHeadings checks that the commands still print the titles, column headings and
// row labels of the manual's samples. It runs each command on SQLite, whatever store the sample shows.
func TestSamplesHaveRealHeadings(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: builds the command and a plugin")
	}

	bin := t.TempDir()
	for name, folder := range map[string]string{"anarchon": "cmd/anarchon", "anarchon-plugin-sqlite": "plugins/sqlite"} {
		program := proc.Program{Package: at(folder), Flags: []string{"-ldflags=-w"}}
		if err := program.BuildAt(filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}

	s := newSite(t, bin, "docs/start/getting-started.md")
	s.env = []string{"ANARCHON_STORE=sqlite:reports.db", "ANARCHON_NAMESPACE=reports", "TZ=UTC"}
	runReportOnce(s)

	tests := []struct {
		page    string
		command string
		absent  []string // prefixes of the sample's lines that a healthy SQLite store does not cause
	}{
		{"docs/start/getting-started.md", "anarchon runs", nil},
		{"docs/start/getting-started.md", "anarchon runs report", []string{"error: "}},
		{"docs/operations/monitoring.md", "anarchon runs report", []string{"Slots that", "claimed the", "the schedule"}},
		{"docs/operations/monitoring.md", "anarchon runs -overview report", []string{"not run: ", "Slots that", "claimed the", "the schedule"}},
	}

	for _, tt := range tests {
		t.Run(tt.command, func(t *testing.T) {
			out, err := s.shell(tt.command).CombinedOutput()
			if err != nil {
				t.Fatalf("the command failed: %v\n%s", err, out)
			}

			printed := headings(string(out))
			for _, heading := range headings(sampleOf(t, tt.page, tt.command)) {
				isAbsent := slices.ContainsFunc(tt.absent, func(prefix string) bool { return strings.HasPrefix(heading, prefix) })
				if !isAbsent && !slices.Contains(printed, heading) {
					t.Errorf("%s shows %q, but the command prints:\n%s", tt.page, heading, out)
				}
			}
		})
	}
}

// runReportOnce registers the job of the getting-started page in the site's store, and lets it succeed.
func runReportOnce(s *site) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()

	plugin, err := storekit.Open(ctx, storekit.Plugin{
		Path:      filepath.Join(s.bin, "anarchon-plugin-sqlite"),
		URL:       "sqlite:" + filepath.Join(s.dir, "reports.db"),
		Namespace: "reports",
	})
	if err != nil {
		s.t.Fatal(err)
	}
	defer plugin.Close()

	scheduler, err := core.New(plugin, core.Options{Grace: time.Minute, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		s.t.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "report",
		Schedule: core.Every(20 * time.Second),
		Timing:   core.Timing{Jitter: core.Disabled},
		Handler: func(context.Context, core.Run) error {
			cancel()
			return nil
		},
	})
	if err != nil {
		s.t.Fatal(err)
	}

	if err := scheduler.Run(ctx); err != nil {
		s.t.Fatal(err)
	}
}

var storeFlagPattern = regexp.MustCompile(` -(store|namespace) \S+`)

// sampleOf returns the text block that follows the shell block that ends with command. The page
// may add -store and -namespace to the command.
func sampleOf(t *testing.T, page, command string) string {
	t.Helper()
	blocks := parse(page, readPage(t, page)).blocks
	for i := 1; i < len(blocks); i++ {
		script := storeFlagPattern.ReplaceAllString(blocks[i-1].text, "")
		if blocks[i].info == "text" && strings.HasSuffix(script, command+"\n") {
			return blocks[i].text
		}
	}

	t.Fatalf("%s has no sample of %q", page, command)
	return ""
}

var cellSeparator = regexp.MustCompile(` {2,}`)

// headings returns the part of each line of output that does not depend on the run. A line without
// digits is a title or a table's heading, and is kept, unless it is a label with a value. Any other
// line is reduced to its first cell, up to the first digit.
func headings(output string) (found []string) {
	for line := range strings.Lines(output) {
		cells := cellSeparator.Split(strings.TrimSpace(line), -1)
		isLabelAndValue := len(cells) == 2
		if isLabelAndValue || strings.ContainsFunc(line, unicode.IsDigit) {
			cells = cells[:1]
		}

		heading := strings.Join(cells, " | ")
		if i := strings.IndexFunc(heading, unicode.IsDigit); i >= 0 {
			heading = heading[:i]
		}
		if heading != "" {
			found = append(found, heading)
		}
	}
	return found
}
