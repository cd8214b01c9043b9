package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// table aligns cells, two spaces apart.
type table struct {
	rows  []string
	notes []string // text to print below each row
}

// newTable returns a table whose first row is cells.
func newTable(cells ...any) *table {
	t := &table{}
	t.row(cells...)
	return t
}

func (t *table) row(cells ...any) {
	// A cell may have several lines.
	for line := range strings.Lines(fmt.Sprintf(strings.Repeat("%v\t", len(cells)-1)+"%v\n", cells...)) {
		t.rows, t.notes = append(t.rows, line), append(t.notes, "")
	}
}

// note adds a line below the last row, for text that is too wide for a column.
func (t *table) note(format string, args ...any) {
	t.notes[len(t.notes)-1] += "    " + fmt.Sprintf(format, args...) + "\n"
}

// print writes the table without trailing spaces, which would wrap on a narrow terminal.
func (t *table) print(out io.Writer) {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, strings.Join(t.rows, ""))
	w.Flush()
	for i, line := range strings.SplitN(text.String(), "\n", len(t.rows)) {
		fmt.Fprint(out, strings.TrimRight(line, " \n"), "\n", t.notes[i])
	}
}

// report is the printable result of a command.
type report interface{ print(io.Writer) }

// withReport makes cmd print the report that find returns, as text or, with -json, as JSON. find
// may return both a report and an error, such as a failed check.
func withReport(cmd *cobra.Command, find func(ctx context.Context, args []string) (report, error)) *cobra.Command {
	asJSON := cmd.Flags().Bool("json", false, "print JSON")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r, err := find(cmd.Context(), args)
		switch {
		case r == nil:
		case *asJSON:
			return errors.Join(printJSON(cmd.OutOrStdout(), r), err)
		default:
			r.print(cmd.OutOrStdout())
		}
		return err
	}
	return cmd
}

func printJSON(out io.Writer, v any) error {
	e := json.NewEncoder(out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// printLine writes one line of JSON: an object that holds v under key.
func printLine(out io.Writer, key string, v any) error {
	return json.NewEncoder(out).Encode(map[string]any{key: v})
}

// printLines calls printLine for each item.
func printLines[T, J any](out io.Writer, key string, items []T, asJSON func(T) J) error {
	for _, item := range items {
		if err := printLine(out, key, asJSON(item)); err != nil {
			return err
		}
	}
	return nil
}

// sanitize makes untrusted text safe for a terminal and a table cell by quoting it if it contains
// unprintable characters.
func sanitize(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return s
	}
	return strconv.QuoteToGraphic(s)
}

// cell truncates s to maxLen characters and sanitizes it.
func cell(s string, maxLen int) string { return sanitize(overview.Clip(s, maxLen)) }

// instanceCell formats an instance name for a table. It shortens a long name in the middle, because
// the end is what distinguishes replicas.
func instanceCell(name string) string {
	return middleCell(name, 36) // fits a pod name, process ID and start time
}

// middleCell is like cell, but shortens the text in the middle. maxLen must be even.
func middleCell(name string, maxLen int) string {
	r := []rune(name)
	if len(r) <= maxLen {
		return sanitize(name)
	}
	return sanitize(string(r[:maxLen/2]) + "…" + string(r[len(r)-maxLen/2+1:]))
}

// formatTime formats a time in Unix milliseconds, or returns "" for 0. It shows milliseconds only
// if they are not zero.
func formatTime(ms int64, loc *time.Location) string {
	switch {
	case ms == 0:
		return ""
	case ms%1000 != 0:
		return time.UnixMilli(ms).In(loc).Format("2006-01-02 15:04:05.000")
	}
	return time.UnixMilli(ms).In(loc).Format(time.DateTime)
}

// zoneFlag adds the flag -tz, which selects the time zone for output.
func zoneFlag(cmd *cobra.Command, loc **time.Location) {
	*loc = time.Local
	cmd.Flags().Func("tz", "the time `zone` in which times are shown, e.g. Europe/Athens or UTC; default: this machine's", func(name string) (err error) {
		if name == "" {
			*loc = time.Local
		} else if *loc, err = jobsfile.Zone(name); err != nil {
			return fmt.Errorf("-tz: %w", err)
		}
		return nil
	})
}

// zoneName returns the name of loc, or the current abbreviation for the local zone.
func zoneName(loc *time.Location) string {
	if loc == time.Local {
		name, _ := time.Now().Zone()
		return name
	}
	return loc.String()
}

func tenths(d time.Duration) string { return store.FormatDuration(d.Round(100 * time.Millisecond)) }

func seconds(s float64) string {
	return store.FormatDuration(time.Duration(s * float64(time.Second)).Round(10 * time.Millisecond))
}
