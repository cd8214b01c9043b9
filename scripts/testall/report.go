package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// leaves are the failed tests without those that failed by their subtests only.
func (r *result) leaves() (tests []failure) {
	for _, f := range r.failed {
		below := func(other failure) bool { return other.pkg == f.pkg && strings.HasPrefix(other.test, f.test+"/") }
		if races(f.why) || !slices.ContainsFunc(r.failed, below) {
			tests = append(tests, f)
		}
	}
	return tests
}

// again is the command that runs what failed, and no more.
func (r *result) again() []string {
	if r.only == nil {
		return r.command
	}
	if slices.ContainsFunc(r.failed, func(f failure) bool { return f.unfinished }) {
		return r.only(nil)
	}
	var tests []string
	for _, f := range r.leaves() {
		switch {
		case r.server:
			tests = append(tests, f.test)
		case !slices.Contains(tests, top(f.test)):
			tests = append(tests, top(f.test))
		}
	}
	return r.only(tests)
}

// top is a test without its subtests.
func top(test string) string {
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
		failed += len(r.leaves()) + len(r.inconclusive)
		skipped += len(r.skipped)
		for _, record := range r.retried {
			fmt.Fprintf(out, "retried: %s %s: %s\n", r.name, record.Test, clip(record.Reason))
		}
		if r.lacks != nil {
			untested[r.lacks.Error()] = append(untested[r.lacks.Error()], r.name)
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
	for _, f := range r.leaves() {
		fmt.Fprintf(out, "FAILED: %s: %s\n", f.named, clip(f.why))
	}
	for _, cause := range r.causes {
		fmt.Fprintln(out, cause)
	}
	if len(r.failed)+len(r.inconclusive) > 0 {
		fmt.Fprintf(out, "  to repeat: %s\n", r.typed(r.again()))
	}
}

// printSkips lists the skipped tests of all tasks.
func printSkips(out io.Writer, results []result) {
	for _, r := range results {
		for _, line := range skips(r.skipped) {
			fmt.Fprintln(out, "skipped:", line)
		}
	}
}

// skips are the skipped tests of a task, a line for each reason.
func skips(all []skip) (lines []string) {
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

// clip keeps a line short.
func clip(s string) string {
	if runes := []rune(s); len(runes) > 300 {
		return string(runes[:300]) + " …"
	}
	return s
}
