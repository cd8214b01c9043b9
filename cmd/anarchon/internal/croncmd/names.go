package croncmd

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
)

// This file decides which generated name each line gets. It does no I/O.
//
// A line that sets no name is named after its program, and numbered if there are several: php, php:2.
// A job's history and pause belong to its name, so a line must keep its number when the file is edited.
// The store therefore remembers recent versions of each program's lines, with their numbers, and a
// new file is matched against them. It holds only digests, because a command may contain secrets.

const (
	// digestLength is the number of base64 characters in a digest. One in 4,096 wrong guesses at a
	// secret matches its 12 bits too. Unequal lines can therefore have equal digests.
	digestLength = 2
	// maxVersions is how many versions of a program's lines are remembered.
	maxVersions = 8
	// maxRememberedLines bounds the lines of all versions, so that they fit in a control record.
	maxRememberedLines = 3000
)

// lineDigests identifies a line without revealing its text.
type lineDigests struct{ command, schedule, variables string }

// namedLine is a line together with the number in its name; see [crontab.NumberedName].
type namedLine struct {
	lineDigests
	number int
	file   string // the digest of the name of the line's file in a directory, or else empty
}

// nameMemory is what the store remembers about the jobs that are named after one program.
type nameMemory struct {
	// versions holds the lines of each recently loaded file in file order. The file that was loaded
	// last comes first. Several files are in use during a rollout.
	versions [][]namedLine
	// highest is the highest number ever used. A line that is added gets a higher one. A line that
	// replaces another inherits its number, history and pause, even if that job was forgotten.
	highest int
}

// nameGroup holds the lines of a file that are named after one program.
type nameGroup struct {
	lines  []namedLine // in file order, with the parser's numbers
	jobs   []int       // the index in the file of each line
	pinned []bool      // whether the file sets the name of each line
	// named holds the command and schedule digests of the program's lines that have any name in the file.
	named map[string]bool
	// skipped holds the digests of the directory's skipped files. A skipped file counts as unchanged,
	// so its remembered lines keep their numbers.
	skipped map[string]bool
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:digestLength]
}

func commandDigest(job crontab.Job) string { return digest(job.User + "\x00" + job.Command) }

func fileDigest(path string) string {
	if path == "" {
		return ""
	}
	return digest(filepath.Base(path)) // hosts may have the directory at different paths
}

// skippedDigests returns the digests of the skipped files. It omits a digest that a file with jobs
// has too, because those jobs would otherwise lose their numbers.
func skippedDigests(file crontab.File) map[string]bool {
	skipped := map[string]bool{}
	for _, s := range file.Skipped {
		skipped[fileDigest(s.Path)] = true
	}
	for _, job := range file.Jobs {
		delete(skipped, fileDigest(job.File))
	}
	return skipped
}

// groupByProgram returns the groups whose names the store can remember. A group must be small enough
// for the old and the new version of a rollout.
func groupByProgram(file crontab.File) map[string]*nameGroup {
	jobs := file.Jobs
	skipped := skippedDigests(file)
	groups := map[string]*nameGroup{}
	programs := make([]string, len(jobs))
	for i, job := range jobs {
		programs[i] = job.Program()
		if prefix, _ := crontab.SplitName(job.Name); prefix == programs[i] {
			groups[prefix] = &nameGroup{named: map[string]bool{}, skipped: skipped}
		}
	}

	for i, job := range jobs {
		prefix, number := crontab.SplitName(job.Name)
		line := namedLine{
			lineDigests: lineDigests{
				command:   commandDigest(job),
				schedule:  digest(job.Schedule.String()),
				variables: digest(fmt.Sprintf("%q", job.Env)),
			},
			number: number,
			file:   fileDigest(job.File),
		}

		if g := groups[prefix]; g != nil {
			g.lines = append(g.lines, line)
			g.jobs = append(g.jobs, i)
			g.pinned = append(g.pinned, !job.HasGeneratedName)
		}
		if g := groups[programs[i]]; g != nil && !job.HasGeneratedName {
			g.named[line.command+line.schedule] = true
		}
	}

	for program, g := range groups {
		if len(g.lines) > maxRememberedLines/2 {
			delete(groups, program)
		}
	}
	return groups
}

// decideNames returns the jobs of a file under their stable names, and what the store must then
// remember about each of the file's programs. It modifies neither argument.
//
// isLoading is true if the file was just read, which makes it the version that the next edit is
// compared with. It is false for a daemon that only verifies its names.
func decideNames(file crontab.File, remembered map[string]nameMemory, isLoading bool) ([]crontab.Job, map[string]nameMemory) {
	named := slices.Clone(file.Jobs)
	next := map[string]nameMemory{}
	for program, g := range groupByProgram(file) {
		memory := remembered[program]
		lines := g.findVersion(memory)
		if lines == nil || isLoading {
			last, reserved := g.splitLast(memory)
			takesReserved := len(withoutNumbersOf(reserved, lines)) < len(reserved)
			if lines == nil || !keepsNumbers(lines, last) || takesReserved {
				lines = g.deriveVersion(memory)
			}
			memory = memory.with(slices.Concat(lines, withoutNumbersOf(reserved, lines)))
		}

		next[program] = memory
		for i, line := range lines {
			named[g.jobs[i]].Name = crontab.NumberedName(program, line.number)
		}
	}
	return named, next
}

// split divides a version into the lines of the files that were read and those of skipped files.
func (g *nameGroup) split(version []namedLine) (read, reserved []namedLine) {
	for _, line := range version {
		if g.skipped[line.file] {
			reserved = append(reserved, line)
		} else {
			read = append(read, line)
		}
	}
	return read, reserved
}

// splitLast splits the version that was loaded last, if there is one.
func (g *nameGroup) splitLast(m nameMemory) (read, reserved []namedLine) {
	if len(m.versions) == 0 {
		return nil, nil
	}
	return g.split(m.versions[0])
}

// withoutNumbersOf returns the lines whose numbers do not occur in others.
func withoutNumbersOf(lines, others []namedLine) []namedLine {
	return slices.DeleteFunc(slices.Clone(lines), func(line namedLine) bool {
		return slices.ContainsFunc(others, func(other namedLine) bool { return other.number == line.number })
	})
}

// findVersion returns the group's lines with the numbers of the remembered version that has exactly
// these lines outside of skipped files, or nil. Reusing a version makes hosts with the same file agree
// even about lines that digests cannot tell apart.
func (g *nameGroup) findVersion(m nameMemory) []namedLine {
	for _, version := range m.versions {
		version, _ = g.split(version)
		matches := haveSameDigests(version, g.lines)
		for i := 0; matches && i < len(version); i++ {
			matches = !g.pinned[i] || version[i].number == g.lines[i].number
		}
		if matches {
			for i, line := range g.lines {
				version[i].file = line.file // the line may have moved
			}
			return version
		}
	}
	return nil
}

func haveSameDigests(a, b []namedLine) bool {
	return slices.EqualFunc(a, b, func(a, b namedLine) bool { return a.lineDigests == b.lineDigests })
}

// with returns the memory after a file with the given lines was loaded.
func (m nameMemory) with(lines []namedLine) nameMemory {
	next := nameMemory{versions: [][]namedLine{lines}, highest: m.highest}
	size := len(lines)
	for _, line := range lines {
		next.highest = max(next.highest, line.number)
	}

	for _, version := range m.versions {
		fits := len(next.versions) < maxVersions && size+len(version) <= maxRememberedLines
		if fits && !haveSameDigests(version, lines) {
			next.versions = append(next.versions, version)
			size += len(version)
		}
	}
	return next
}

// lineKey returns a text that is equal for two lines that count as the same line.
type lineKey func(lines []namedLine, i int) string

// byContext also compares the command of the preceding line, to tell identical lines apart.
func byContext(l []namedLine, i int) string {
	if i == 0 {
		return byAllDigests(l, i)
	}
	return byAllDigests(l, i) + l[i-1].command
}

func byAllDigests(l []namedLine, i int) string          { return l[i].command + l[i].schedule + l[i].variables }
func byCommandAndSchedule(l []namedLine, i int) string  { return l[i].command + l[i].schedule }
func byCommandAndVariables(l []namedLine, i int) string { return l[i].command + l[i].variables }
func byCommand(l []namedLine, i int) string             { return l[i].command }
func bySchedule(l []namedLine, i int) string            { return l[i].schedule }
func byOrder([]namedLine, int) string                   { return "" }

// keepsNumbers reports whether the lines that two versions have in common have the same numbers.
func keepsNumbers(a, b []namedLine) bool {
	for _, key := range []lineKey{byAllDigests, byCommandAndSchedule, byCommand} {
		keyOfNumber := map[int]string{}
		unmatched := map[string]int{}
		for i, line := range a {
			keyOfNumber[line.number] = key(a, i)
			unmatched[key(a, i)]++
		}

		var others []string // the keys of b's lines that a does not have under the same number
		for i, line := range b {
			if k := key(b, i); keyOfNumber[line.number] == k {
				unmatched[k]--
			} else {
				others = append(others, k)
			}
		}

		hasOtherNumber := func(k string) bool { return unmatched[k] > 0 }
		if slices.ContainsFunc(others, hasOtherNumber) {
			return false
		}
	}
	return true
}

// deriveVersion numbers the lines of a file by the first of these rules that applies:
//
//  1. A name that the file sets stays, and so do the parser's names if nothing is remembered.
//  2. A remembered command keeps its number, from the newest version in which that number is free.
//     The number of a line in a skipped file is free only for an exact copy of that line.
//  3. An unknown command is an edit of a command that only the last version has, preferably of one
//     with the same schedule, and never of one in a skipped file.
//  4. The line is new, and gets a number that was never used.
func (g *nameGroup) deriveVersion(m nameMemory) []namedLine {
	if len(m.versions) == 0 {
		return g.lines
	}

	// Rule 1.
	n := numbering{lines: slices.Clone(g.lines), taken: map[int]bool{}}
	for i, line := range g.lines {
		if g.pinned[i] {
			n.taken[line.number] = true
		} else {
			n.lines[i].number = 0
		}
	}

	// Rule 2, from the most exact match to the least.
	last, reserved := g.splitLast(m)
	for _, version := range m.versions {
		read, _ := g.split(version)
		n.inherit(withoutNumbersOf(read, reserved), byContext, byAllDigests, byCommandAndSchedule, byCommandAndVariables, byCommand)
		n.inherit(reserved, byAllDigests)
	}

	// Rule 3. A command that received a name of its own has not been edited into another.
	editable := slices.DeleteFunc(last, func(old namedLine) bool { return g.named[old.command+old.schedule] })
	n.inherit(editable, bySchedule, byOrder)

	// Rule 4.
	unused := m.highest + 1
	for i := range n.lines {
		for ; n.lines[i].number == 0; unused++ {
			if !n.taken[unused] {
				n.lines[i].number = unused
			}
		}
	}
	return n.lines
}

// numbering is a version whose numbers are being assigned.
type numbering struct {
	lines []namedLine // the number is 0 until it is assigned
	taken map[int]bool
}

// inherit tries each key in turn, and gives the lines without a number the free numbers of the old
// lines with the same key, in file order.
// Lines with equal commands can therefore swap names if their schedules and order both change.
func (n numbering) inherit(old []namedLine, keys ...lineKey) {
	for _, key := range keys {
		free := map[string][]int{}
		for i, line := range old {
			if !n.taken[line.number] {
				free[key(old, i)] = append(free[key(old, i)], line.number)
			}
		}

		for i := range n.lines {
			if k := key(n.lines, i); n.lines[i].number == 0 && len(free[k]) > 0 {
				n.lines[i].number = free[k][0]
				free[k] = free[k][1:]
				n.taken[n.lines[i].number] = true
			}
		}
	}
}
