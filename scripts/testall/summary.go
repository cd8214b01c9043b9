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
	ImportPath string // in build-output events, the package being built
	Test       string
	Output     string
	Key, Value string // of an attr
}

// summary collects the test results of one task. The zero value is ready to use.
type summary struct {
	passed  int
	failed  []failure
	skipped []skip
	causes  []string // one-line failure causes; see causeMark
	output  map[string][]string
	subject map[string]string // package -> the plugin variant under test, from the "subject" attribute
}

// failure is a test, or a package, that failed.
type failure struct {
	named      string // subject, package and test
	pkg        string
	test       string // with its subtests' names; empty: the package itself
	unfinished bool   // the test process ended early, so later tests did not run
	why        string // the test's output, joined into one line
}

// hasDataRace reports whether output contains a data race report from the race detector or the
// runtime.
func hasDataRace(output string) bool {
	return strings.Contains(output, "WARNING: DATA RACE") || strings.Contains(output, "fatal error: concurrent map")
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
			fmt.Fprintln(out, lines.Text()) // not a test event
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
		// The same package may run several times, each time for a different plugin variant, which
		// the attribute "subject" names.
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
	output := s.output[key]
	delete(s.output, key)
	if slices.ContainsFunc(output, hasDataRace) { // a race is attributed to the test that printed last, even if it passed
		e.Action = "fail"
	}
	if e.Test == "" {
		s.endPackage(e, output, out)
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
		s.failed = append(s.failed, failure{named: named, pkg: e.Package, test: e.Test, why: joinOutput(output)})
		fmt.Fprint(out, strings.Join(output, ""))
		s.causes = append(s.causes, extractCauses(output)...)
	case "skip":
		of, _ := strings.CutSuffix(named, " "+e.Test)
		s.skipped = append(s.skipped, skip{of: of, test: e.Test, why: filePosition.ReplaceAllString(joinOutput(output), "")})
	}
}

// endPackage prints the output of a package that failed. If no test failed, the package
// panicked, was killed or did not build, and its last output belongs to a test that never ended.
func (s *summary) endPackage(e event, output []string, out io.Writer) {
	for _, key := range slices.Sorted(maps.Keys(s.output)) {
		if !strings.HasPrefix(key, e.Package+" ") {
			continue
		}
		if e.Action == "fail" {
			fmt.Fprint(out, strings.Join(s.output[key], ""))
			s.failed = append(s.failed, failure{named: key + " (did not end)", pkg: e.Package, test: strings.TrimPrefix(key, e.Package+" "), unfinished: true, why: joinOutput(s.output[key])})
		}
		delete(s.output, key)
	}
	if e.Action == "fail" {
		fmt.Fprint(out, strings.Join(output, ""))
		if slices.ContainsFunc(output, hasDataRace) || !slices.ContainsFunc(s.failed, func(f failure) bool { return f.pkg == e.Package }) {
			s.failed = append(s.failed, failure{named: e.Package, pkg: e.Package, unfinished: true, why: joinOutput(output)})
		}
		// A test binary prints FAIL only after running all its tests. Without that line, the last
		// failed test panicked and the remaining tests did not run.
		if !slices.Contains(output, "FAIL\n") {
			s.failed[len(s.failed)-1].unfinished = true
		}
	}
}

// causeMark identifies a one-line failure summary in a test's output. These lines are repeated at
// the end of the log.
const causeMark = ": FAILED "

// extractCauses returns the lines in which causeMark follows the first word.
func extractCauses(output []string) []string {
	var lines []string
	for _, l := range output {
		l = strings.TrimSpace(l)
		if before, _, ok := strings.Cut(l, causeMark); ok && !strings.ContainsAny(before, " \t") {
			lines = append(lines, l)
		}
	}
	return lines
}

// joinOutput joins a test's output into one line, without the status lines of go test.
func joinOutput(output []string) string {
	var words []string
	for _, l := range output {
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

// filePosition matches the file:line prefix of a test's log message.
var filePosition = regexp.MustCompile(`^.*?\w+\.go:\d+: `)
