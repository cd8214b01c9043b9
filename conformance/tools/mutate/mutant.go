package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// change is what a mutant does to its piece of source text.
type change string

const (
	forceTrue  change = "true"
	forceFalse change = "false"
	dropStmt   change = "drop"
	dropError  change = "nil"
)

// mutant is one change to one place in the source.
type mutant struct {
	id     int // selects the mutant in the instrumented build; 0 is the unmutated code
	target string
	path   string
	line   int
	key    string // identifies the mutant across edits to other lines
}

// source collects the mutants of one file, and the insertions that switch them on at run time.
type source struct {
	path, text string
	comment    string // starts a comment
	firstID    int
	mutants    []mutant
	insertions []insertion
	seen       map[string]int // how often each key has occurred
}

type insertion struct {
	offset, order int
	text          string
}

// add registers a mutant of text[from:to] and returns its id. scope is the enclosing function, if
// that is known.
func (s *source) add(scope string, from, to int, c change) int {
	start := strings.LastIndexByte(s.text[:from], '\n') + 1
	after, _, _ := strings.Cut(s.text[to:], "\n")
	after, _, _ = strings.Cut(after, " "+s.comment)
	before := s.text[start:from]

	// The key has the form "path scope before[[subject => change]]after".
	const context, limit = 24, 64 // bytes
	subject := strings.Join(strings.Fields(s.text[from:to]), " ")
	key := fmt.Sprintf("%s %s %s[[%s => %s]]%s", s.path, scope,
		before[max(0, len(before)-context):], subject[:min(len(subject), limit)], c, after[:min(len(after), context)])
	key = strings.Join(strings.Fields(strings.ToValidUTF8(key, "")), " ")

	if s.seen == nil {
		s.seen = map[string]int{}
	}
	s.seen[key]++
	if s.seen[key] > 1 {
		key += fmt.Sprintf(" #%d", s.seen[key])
	}

	id := s.firstID + len(s.mutants)
	s.mutants = append(s.mutants, mutant{id: id, path: s.path, line: 1 + strings.Count(s.text[:from], "\n"), key: key})
	return id
}

// addCondition registers the mutants that force one operand of a condition. previous and next are
// the operators beside the operand. The later operands of a conjunction are not forced to false,
// nor those of a disjunction to true, because the first operand's mutant has the same effect.
func (s *source) addCondition(scope string, from, to int, previous, next junction) {
	const noMutant = -1
	ifTrue, ifFalse := noMutant, noMutant
	if previous != or || next == and {
		ifTrue = s.add(scope, from, to, forceTrue)
	}
	if previous != and {
		ifFalse = s.add(scope, from, to, forceFalse)
	}
	s.wrap(from, to, fmt.Sprintf("mutantCond(%d, %d, ", ifTrue, ifFalse), ")")
}

// junction is a logical operator.
type junction int

const (
	noJunction junction = iota
	and
	or
)

// wrap surrounds text[from:to]. An enclosing piece must be wrapped before the pieces inside it.
func (s *source) wrap(from, to int, prefix, suffix string) {
	// At the same offset, suffixes precede prefixes, and the pieces nest in the order of their wrapping.
	n := len(s.insertions) + 1
	s.insertions = append(s.insertions, insertion{offset: from, order: n, text: prefix}, insertion{offset: to, order: -n, text: suffix})
}

// instrumented returns the text with all insertions.
func (s *source) instrumented() string {
	slices.SortFunc(s.insertions, func(a, b insertion) int { return cmp.Or(a.offset-b.offset, a.order-b.order) })

	var b strings.Builder
	done := 0
	for _, in := range s.insertions {
		b.WriteString(s.text[done:in.offset] + in.text)
		done = in.offset
	}
	return b.String() + s.text[done:]
}
