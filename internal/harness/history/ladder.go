package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Ladder renders a history as a text table with one row per call, in call order, and one column per
// process. Each row has a mark in the caller's column, followed by the request and its answer. The
// first line is a legend of the marks. Times are milliseconds since the first call.
func Ladder(h *History) string {
	ops := h.inOrder()
	if len(ops) == 0 {
		return "no calls\n"
	}

	columns := processes(ops)
	begin := ops[0].Call

	var b strings.Builder
	b.WriteString(legend(ops))
	if len(columns) > 1 {
		b.WriteString("; · a call of another process")
	}

	fmt.Fprintf(&b, "\n%10s %10s  ", "called", "returned")
	for _, c := range columns {
		fmt.Fprintf(&b, "%-*s ", width(c), c)
	}
	b.WriteByte('\n')

	for _, o := range ops {
		fmt.Fprintf(&b, "%10.2f %10s  ", millis(o.Call-begin), o.returned(begin))
		for _, c := range columns {
			mark := "·"
			if c == o.Process {
				mark = o.mark()
			}
			fmt.Fprintf(&b, "%-*s ", width(c), mark)
		}
		fmt.Fprintf(&b, " %s -> %s\n", o.Request(), o.Answer())
	}
	return b.String()
}

func (o *Op) returned(begin time.Duration) string {
	if isPending(o) {
		return "-"
	}
	return fmt.Sprintf("%.2f", millis(o.Return-begin))
}

// processes returns the callers' names, sorted by length and then alphabetically, so that p2
// precedes p10.
func processes(ops []*Op) []string {
	names := mapSlice(ops, func(o *Op) string { return o.Process })
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return slices.Compact(names)
}

func width(column string) int { return max(2, utf8.RuneCountInString(column)) }

// mark returns the call's symbol in the ladder; see [legend].
func (o *Op) mark() string {
	verb := "R"
	switch {
	case o.Claim != nil:
		verb = "C"
	case o.Heartbeat != nil:
		verb = "H"
	case o.Finish != nil:
		verb = "F"
	}

	switch {
	case isPending(o):
		return verb + "?"
	case o.won(), o.Heartbeat != nil && o.Beaten.Renewed, o.Finish != nil && o.Finished.Recorded:
		return verb + "+"
	}
	return verb
}

// legend explains the marks that occur in ops.
func legend(ops []*Op) string {
	type symbol struct{ mark, meaning string }
	explain := func(symbols []symbol) string {
		var entries []string
		for _, s := range symbols {
			hasMark := func(o *Op) bool { return strings.Contains(o.mark(), s.mark) }
			if slices.ContainsFunc(ops, hasMark) {
				entries = append(entries, s.mark+" "+s.meaning)
			}
		}
		return strings.Join(entries, ", ")
	}

	text := explain([]symbol{{"C", "claim"}, {"H", "heartbeat"}, {"F", "finish"}, {"R", "recall"}})
	signs := explain([]symbol{{"+", "it changed the store"}, {"?", "it may have changed it"}})
	if signs != "" {
		text += "; " + signs
	}
	return text
}
