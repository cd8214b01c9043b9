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
	notes []string // of each row
}

// newTable begins a table with its first row.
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

// note writes below the last row what would, as a column, make all wide.
func (t *table) note(format string, args ...any) {
	t.notes[len(t.notes)-1] += "    " + fmt.Sprintf(format, args...) + "\n"
}

// print lets no line end in spaces, which would wrap on a narrow terminal.
func (t *table) print(out io.Writer) {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, strings.Join(t.rows, ""))
	w.Flush()
	for i, line := range strings.SplitN(text.String(), "\n", len(t.rows)) {
		fmt.Fprint(out, strings.TrimRight(line, " \n"), "\n", t.notes[i])
	}
}

// report is what a command found.
type report interface{ print(io.Writer) }

// reporting makes a command print what it finds, in words or with -json as JSON. A report
// may come with an error: its verdict.
func reporting(cmd *cobra.Command, find func(ctx context.Context, args []string) (report, error)) *cobra.Command {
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

// printLine writes a line of JSON: an object whose one key says what it holds.
func printLine(out io.Writer, key string, v any) error {
	return json.NewEncoder(out).Encode(map[string]any{key: v})
}

// printLines writes such a line for each item.
func printLines[T, J any](out io.Writer, key string, items []T, asJSON func(T) J) error {
	for _, item := range items {
		if err := printLine(out, key, asJSON(item)); err != nil {
			return err
		}
	}
	return nil
}

// plain makes a text that somebody else wrote fit for a terminal and for one cell of
// a table: what can't be printed as it is gets quoted.
func plain(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return s
	}
	return strconv.QuoteToGraphic(s)
}

// cell is plain, shortened.
func cell(s string, most int) string { return plain(overview.Clip(s, most)) }

// instanceCell is an instance's name for a table. Of a long one the middle is left out:
// it ends in what tells it from its neighbours.
func instanceCell(name string) string {
	const most = 36 // a pod's name, the process and the start fit
	r := []rune(name)
	if len(r) <= most {
		return plain(name)
	}
	return plain(string(r[:most/2]) + "…" + string(r[len(r)-most/2+1:]))
}

// when shows a time of the store, Unix milliseconds, 0 for none. Milliseconds are
// shown where there are some.
func when(ms int64, loc *time.Location) string {
	switch {
	case ms == 0:
		return ""
	case ms%1000 != 0:
		return time.UnixMilli(ms).In(loc).Format("2006-01-02 15:04:05.000")
	}
	return time.UnixMilli(ms).In(loc).Format(time.DateTime)
}

// zoneFlag makes the flag -tz, for the time zone in which times are shown.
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

// zoneName is a zone's name, for this machine's what it is called now.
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
