package output

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// noteIndent starts a note.
const noteIndent = "    "

// Table aligns cells, two spaces apart.
type Table struct {
	rows  [][]string
	notes []string // text to print below each row
}

// NewTable returns a table whose first row is cells.
func NewTable(cells ...any) *Table {
	t := &Table{}
	t.Row(cells...)
	return t
}

// Row adds a row.
func (t *Table) Row(cells ...any) {
	format := strings.Repeat("%v\t", len(cells)-1) + "%v"
	// A cell may have several lines.
	for line := range strings.SplitSeq(fmt.Sprintf(format, cells...), "\n") {
		t.rows = append(t.rows, strings.Split(line, "\t"))
		t.notes = append(t.notes, "")
	}
}

// ParagraphRow adds a row with the first line of a [Paragraph], and puts the other lines below the row.
func (t *Table) ParagraphRow(label, text string) {
	first, rest, _ := strings.Cut(Paragraph(text), "\n")
	t.Row(label, first)
	for line := range strings.Lines(rest) {
		line = strings.TrimSuffix(line, "\n")
		if isCommand := strings.HasPrefix(line, "\t"); !isCommand {
			line = "  " + line // deeper than a label
		}
		t.Line(line)
	}
}

// Line adds a line that takes the place of a row, but is not divided into columns.
func (t *Table) Line(text string) { t.notes[len(t.notes)-1] += text + "\n" }

// Note adds a line below the last row, for text that is too wide for a column.
func (t *Table) Note(format string, args ...any) { t.Line(noteIndent + fmt.Sprintf(format, args...)) }

// NoteLines adds untrusted text below the last row, in full. The first line follows label, and the
// other lines are aligned with it, so that none of them can be mistaken for a row or another note.
func (t *Table) NoteLines(label, text string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		line = strings.ReplaceAll(line, "\t", "    ")
		t.Note("%s%s", label, textutil.Sanitize(line))
		label = strings.Repeat(" ", len(label))
	}
}

// Narrow turns the columns with the given headings into notes, one column after another, until every
// row fits. No text is lost. Every row must have a cell for each heading.
func (t *Table) Narrow(fits func(row string) bool, headings ...string) {
	isTooWide := func(row string) bool { return !fits(row) }
	for _, heading := range headings {
		if !slices.ContainsFunc(t.align(), isTooWide) {
			return
		}

		column := slices.Index(t.rows[0], heading)
		for i, row := range t.rows {
			if i > 0 && row[column] != "" {
				t.notes[i] = noteIndent + heading + ": " + row[column] + "\n" + t.notes[i]
			}
			t.rows[i] = slices.Delete(row, column, column+1)
		}
	}
}

// Print writes the table.
func (t *Table) Print(out io.Writer) {
	for i, row := range t.align() {
		fmt.Fprint(out, row, "\n", t.notes[i])
	}
}

// align returns the text of each row without trailing spaces, which would wrap on a narrow terminal.
func (t *Table) align() []string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range t.rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	w.Flush()

	rows := strings.SplitN(text.String(), "\n", len(t.rows))
	for i, row := range rows {
		rows[i] = strings.TrimRight(row, " \n")
	}
	return rows
}
