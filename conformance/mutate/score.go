package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// parseHarmless returns the keys in the list of harmless survivors. The list consists of
// paragraphs, each of which is a reason, in lines that start with "#", and then one key per line.
func parseHarmless(text string) (map[string]bool, error) {
	keys, hasReason := map[string]bool{}, false
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
			hasReason = line != ""
		case !hasReason:
			return nil, fmt.Errorf("%s:%d: the entry has no reason; start its paragraph with a comment", harmlessFile, i+1)
		default:
			keys[line] = true
		}
	}
	return keys, nil
}

// fate classifies a mutant in the score.
type fate int

const (
	killedBySuite fate = iota
	killedByTests
	harmless
	survived
	undecided
	fates
)

func fateOf(m mutant, r result, listed bool) fate {
	switch {
	case r.Killed && strings.HasSuffix(r.Tester, ":"+ownTests):
		return killedByTests
	case r.Killed:
		return killedBySuite
	case listed:
		return harmless
	}
	for _, g := range groups {
		for _, spec := range g.testers {
			if g.runs(spec, m) && !slices.Contains(r.Passed, spec.String()) {
				return undecided
			}
		}
	}
	return survived
}

// writeScore prints the unlisted survivors, the stale entries of the list and the score. It reports
// whether every selected mutant was killed or is harmless, and no entry is stale.
func writeScore(w io.Writer, all, selected []mutant, results map[string]result, listed map[string]bool) (ok bool) {
	ok = true
	counts := map[string]*[fates]int{}
	for _, m := range selected {
		r := results[m.key]
		f := fateOf(m, r, listed[m.key])
		if counts[m.target] == nil {
			counts[m.target] = new([fates]int)
		}
		counts[m.target][f]++
		switch {
		case f == survived && len(r.Tried) > 0:
			fmt.Fprintf(w, "survived, line %d: %s\n", m.line, m.key)
		case f == survived:
			fmt.Fprintf(w, "not reached, line %d: %s\n", m.line, m.key)
		case r.Killed && listed[m.key]:
			fmt.Fprintf(w, "listed as harmless, but killed by %s: %s\n", r.Check, m.key)
		case f != undecided:
			continue
		}
		ok = false
	}
	for _, key := range slices.Sorted(maps.Keys(listed)) {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.key == key }) {
			fmt.Fprintf(w, "listed as harmless, but no longer exists: %s\n", key)
			ok = false
		}
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "target\tselected\tkilled by the suite\tby its own tests\tharmless\tsurvived\tundecided")
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		row, total := "", 0
		for _, n := range counts[name] {
			row, total = fmt.Sprintf("%s\t%d", row, n), total+n
		}
		fmt.Fprintf(table, "%s\t%d%s\n", name, total, row)
	}
	table.Flush()
	return ok
}
