package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// leafFailures returns the failed tests, except those that failed only because a subtest failed.
func (r *result) leafFailures() (tests []failure) {
	for _, f := range r.failed {
		below := func(other failure) bool { return other.pkg == f.pkg && strings.HasPrefix(other.test, f.test+"/") }
		if hasDataRace(f.why) || !slices.ContainsFunc(r.failed, below) {
			tests = append(tests, f)
		}
	}
	return tests
}

// rerunCommand returns the narrowest command that reruns all failures.
func (r *result) rerunCommand() []string {
	if r.only == nil {
		return r.command
	}
	if slices.ContainsFunc(r.failed, func(f failure) bool { return f.unfinished }) {
		return r.only(nil)
	}
	var tests []string
	for _, f := range r.leafFailures() {
		switch {
		case r.server:
			tests = append(tests, f.test)
		case !slices.Contains(tests, topLevelTest(f.test)):
			tests = append(tests, topLevelTest(f.test))
		}
	}
	return r.only(tests)
}

// topLevelTest strips the subtest names from a test name.
func topLevelTest(test string) string {
	test, _, _ = strings.Cut(test, "/")
	return test
}

// report writes the summary, with the most important lines last, and returns an error unless
// every task ran and passed.
func report(out io.Writer, results []result) error {
	var passed, failed, skipped int
	untested := map[string][]string{} // task names, by the reason why they could not run
	for _, r := range results {
		passed += r.passed
		failed += len(r.leafFailures()) + len(r.inconclusive)
		skipped += len(r.skipped)
		for _, record := range r.retried {
			fmt.Fprintf(out, "retried: %s %s: %s\n", r.name, record.Test, clip(record.Reason))
		}
		if r.notRun != nil {
			untested[r.notRun.Error()] = append(untested[r.notRun.Error()], r.name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(untested)) {
		failed += len(untested[why])
		fmt.Fprintf(out, "NOT TESTED: %s: %s\n", strings.Join(untested[why], ", "), why)
	}
	for _, r := range results {
		r.printFailures(out)
	}
	var err error
	switch {
	case failed > 0:
		err = fmt.Errorf("%d tests or tasks failed", failed)
	case passed == 0:
		err = errors.New("no test ran")
	}
	status := "PASS"
	if err != nil {
		status = "FAIL"
	}
	fmt.Fprintf(out, "%s: %d passed, %d failed, %d skipped\n", status, passed, failed, skipped)
	return err
}

// printFailures lists what failed or stayed inconclusive, and the command that repeats it.
func (r *result) printFailures(out io.Writer) {
	for _, record := range r.inconclusive {
		fmt.Fprintf(out, "INCONCLUSIVE: %s %s: %s\n", r.name, record.Test, clip(record.Reason))
	}
	for _, f := range r.leafFailures() {
		fmt.Fprintf(out, "FAILED: %s: %s\n", f.named, clip(f.why))
	}
	for _, cause := range r.causes {
		fmt.Fprintln(out, cause)
	}
	if len(r.failed)+len(r.inconclusive) > 0 {
		fmt.Fprintf(out, "  to repeat: %s\n", r.commandLine(r.rerunCommand()))
	}
}

// printSkips lists the skipped tests of all tasks.
func printSkips(out io.Writer, results []result) {
	for _, r := range results {
		for _, line := range formatSkips(r.skipped) {
			fmt.Fprintln(out, "skipped:", line)
		}
	}
}

// formatSkips returns one line per skip reason, listing the tests that were skipped for it.
func formatSkips(all []skip) (lines []string) {
	tests := map[skip][]string{}
	var order []skip
	for _, s := range all {
		reason := skip{of: s.of, why: s.why}
		if tests[reason] == nil {
			order = append(order, reason)
		}
		tests[reason] = append(tests[reason], s.test)
	}
	for _, reason := range order {
		named := tests[reason]
		more := ""
		if len(named) > 20 {
			named, more = named[:3], fmt.Sprintf(" and %d more", len(named)-3)
		}
		lines = append(lines, fmt.Sprintf("%s %s%s: %s", reason.of, strings.Join(named, " "), more, clip(reason.why)))
	}
	return lines
}

// clip shortens s to its first 300 and its last 600 characters. The end matters more, because a
// test usually logs its progress before the failure.
func clip(s string) string {
	if runes := []rune(s); len(runes) > 900 {
		return string(runes[:300]) + " … " + string(runes[len(runes)-600:])
	}
	return s
}
