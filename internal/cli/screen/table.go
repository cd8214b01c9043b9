package screen

import (
	"math"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// gap separates the columns of a table, and indents it.
const gap = "  "

// Table prints rows of the same length, whose last cell is a verdict. If the table is too wide for
// the terminal, the text of the widest columns wraps. In a pipe, it has neither wrapping nor color.
func (s *Screen) Table(rows [][]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Out.wraps {
		s.Out.emit(formatTable(rows, s.Out.width(), true))
	} else {
		s.Out.emit(formatTable(rows, math.MaxInt, false))
	}
}

func formatTable(rows [][]string, limit int, hasColor bool) string {
	widths := fitColumns(rows, limit)
	last := len(widths) - 1

	var table strings.Builder
	for _, row := range rows {
		cells := make([][]string, len(row))
		height := 0
		for i, text := range row {
			cells[i] = textutil.Wrap(textutil.Sanitize(text), "", widths[i])
			height = max(height, len(cells[i]))
		}
		if hasColor {
			cells[last][0] = paint(cells[last][0])
		}

		for y := range height {
			line := ""
			for i, cell := range cells {
				text := ""
				if y < len(cell) {
					text = cell[y]
				}
				line += gap + text + strings.Repeat(" ", max(0, widths[i]-textutil.Columns(text)))
			}
			table.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	return table.String()
}

// fitColumns returns the width of each column. It narrows the column with the most room above its
// longest word, until the table fits into limit or no column has any room.
func fitColumns(rows [][]string, limit int) []int {
	widths := make([]int, len(rows[0]))
	room := make([]int, len(widths))
	total := 0
	for i := range widths {
		longestWord := 0
		for _, row := range rows {
			text := textutil.Sanitize(row[i])
			widths[i] = max(widths[i], textutil.Columns(text))
			for word := range strings.FieldsSeq(text) {
				longestWord = max(longestWord, textutil.Columns(word))
			}
		}
		room[i] = widths[i] - longestWord
		total += len(gap) + widths[i]
	}

	for ; total > limit && slices.Max(room) > 0; total-- {
		i := slices.Index(room, slices.Max(room))
		widths[i]--
		room[i]--
	}
	return widths
}

// Bar is a row of [Screen.Bars].
type Bar struct {
	Label   string
	Value   float64
	Figure  string // Value as text
	Verdict string // may be empty
}

// The parts of a bar.
const (
	full      = "█"
	empty     = "░"
	limitMark = "│"
)

// Bars prints a table that compares values with that of the first row, which must be positive.
func (s *Screen) Bars(bars []Bar) { s.Table(drawBars(bars, s.Out.width())) }

func drawBars(bars []Bar, width int) (rows [][]string) {
	const minSize, maxSize = 8, 30
	var greatest float64
	var label, figure, verdict int
	for _, b := range bars {
		greatest = max(greatest, b.Value)
		label = max(label, textutil.Columns(b.Label))
		figure = max(figure, textutil.Columns(b.Figure))
		verdict = max(verdict, textutil.Columns(b.Verdict))
	}
	room := width - 4*len(gap) - label - figure - verdict - textutil.Columns(limitMark)
	size := min(max(room, minSize), maxSize)

	// Rounding must neither hide a small value nor move a value to the other side of the limit.
	scale := func(value float64) int { return int(math.Ceil(value / greatest * float64(size))) }
	limit := bars[0].Value
	mark := scale(limit)
	if greatest > limit {
		mark = min(mark, size-1)
	}

	for _, b := range bars {
		below := min(scale(b.Value), mark)
		above := 0
		if b.Value > limit {
			above = max(1, scale(b.Value)-mark)
		}
		bar := strings.Repeat(full, below) + strings.Repeat(empty, mark-below) + limitMark + strings.Repeat(full, above)
		rows = append(rows, []string{b.Label, bar, b.Figure, b.Verdict})
	}
	return rows
}
