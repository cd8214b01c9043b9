package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json, see go doc test2json.
type event struct {
	Action     string
	Package    string
	ImportPath string // of a package that is built, in build-output
	Test       string
	Output     string
	Key, Value string // of an attr
}

// summary is what the tests of one task said. The zero value is ready to use.
type summary struct {
	passed  int
	failed  []failure
	skipped []skip
	causes  []string // what failing tests said about why
	output  map[string][]string
	subject map[string]string // by package: what its tests judge, if they say so; see add
}

// failure is a test, or a package, that failed.
type failure struct {
	named      string // subject, package and test
	pkg        string
	test       string // with its subtests' names; empty: the package itself
	unfinished bool   // it did not end, or ended the process: those after it did not run
	why        string // all that it said, in one line
}

// races reports whether the race detector or the runtime tell of a data race.
func races(said string) bool {
	return strings.Contains(said, "WARNING: DATA RACE") || strings.Contains(said, "fatal error: concurrent map")
}

// skip is a test that was skipped.
type skip struct{ of, test, why string }

func (s *summary) read(in io.Reader, out io.Writer) error {
	s.output, s.subject = map[string][]string{}, map[string]string{}
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 64<<20) // one event can hold a long line of a test
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil || e.Action == "" {
			fmt.Fprintln(out, lines.Text()) // another program's
			continue
		}
		s.add(e, out)
	}
	return lines.Err()
}

func (s *summary) add(e event, out io.Writer) {
	key := e.Package + " " + e.Test
	switch e.Action {
	case "output":
		s.output[key] = append(s.output[key], e.Output)
		return
	case "attr":
		// The same package may run several times, on different subjects.
		if e.Key == "subject" {
			s.subject[e.Package] = e.Value
		}
		return
	case "build-output":
		fmt.Fprint(out, e.Output)
		return
	case "pass", "fail", "skip":
	default:
		return
	}
	said := s.output[key]
	delete(s.output, key)
	if slices.ContainsFunc(said, races) { // it is booked to the test that spoke last, which may pass
		e.Action = "fail"
	}
	if e.Test == "" {
		s.endPackage(e, said, out)
		delete(s.subject, e.Package)
		return
	}
	named := key
	if subject := s.subject[e.Package]; subject != "" {
		named = subject + ": " + key
	}
	switch e.Action {
	case "pass":
		s.passed++
	case "fail":
		s.failed = append(s.failed, failure{named: named, pkg: e.Package, test: e.Test, why: reason(said)})
		fmt.Fprint(out, strings.Join(said, ""))
		s.causes = append(s.causes, causes(said)...)
	case "skip":
		of, _ := strings.CutSuffix(named, " "+e.Test)
		s.skipped = append(s.skipped, skip{of: of, test: e.Test, why: place.ReplaceAllString(reason(said), "")})
	}
}

// endPackage prints the output of a package that failed. If no test failed, the package
// panicked, was killed or did not build, and its last output belongs to a test that never ended.
func (s *summary) endPackage(e event, said []string, out io.Writer) {
	for _, key := range slices.Sorted(maps.Keys(s.output)) {
		if !strings.HasPrefix(key, e.Package+" ") {
			continue
		}
		if e.Action == "fail" {
			fmt.Fprint(out, strings.Join(s.output[key], ""))
			s.failed = append(s.failed, failure{named: key + " (did not end)", pkg: e.Package, test: strings.TrimPrefix(key, e.Package+" "), unfinished: true, why: reason(s.output[key])})
		}
		delete(s.output, key)
	}
	if e.Action == "fail" {
		fmt.Fprint(out, strings.Join(said, ""))
		if slices.ContainsFunc(said, races) || !slices.ContainsFunc(s.failed, func(f failure) bool { return f.pkg == e.Package }) {
			s.failed = append(s.failed, failure{named: e.Package, pkg: e.Package, unfinished: true, why: reason(said)})
		}
		// Who ran all its tests says so. A test that panics has failed, and takes the rest along.
		if !slices.Contains(said, "FAIL\n") {
			s.failed[len(s.failed)-1].unfinished = true
		}
	}
}

// causeMark begins what a test says to be read at the end of a log: what failed
// where, and why, in one line.
const causeMark = ": FAILED "

// causes are the lines of that kind in what a test said.
func causes(said []string) []string {
	var lines []string
	for _, l := range said {
		l = strings.TrimSpace(l)
		if before, _, ok := strings.Cut(l, causeMark); ok && !strings.ContainsAny(before, " \t") {
			lines = append(lines, l)
		}
	}
	return lines
}

// reason is what a test said besides its own name.
func reason(said []string) string {
	var words []string
	for _, l := range said {
		l = strings.TrimSpace(l)
		if l != "" && !strings.HasPrefix(l, "=== ") && !strings.HasPrefix(l, "--- ") {
			words = append(words, l)
		}
	}
	if len(words) == 0 {
		return "no reason given"
	}
	return strings.Join(words, " ")
}

// place is a line of a source file before what a test says there.
var place = regexp.MustCompile(`^.*?\w+\.go:\d+: `)
