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
		if f.proven() || !slices.ContainsFunc(r.failed, below) {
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

// report writes what a reader wants to know at the end, the most important last, and
// returns an error if not all is well. On CI what could not be tested has failed.
func report(out io.Writer, results []result, repeated []string, ci bool) error {
	var passed, failed, skipped, packages int
	for _, r := range results {
		passed, failed, skipped, packages = passed+r.passed, failed+len(r.leaves()), skipped+len(r.skipped), packages+len(r.lines)
		for _, l := range r.lines {
			fmt.Fprintln(out, l)
		}
	}
	lacking := map[string][]string{} // tasks, by what they lack
	for _, r := range results {
		for _, l := range skips(r.skipped) {
			fmt.Fprintln(out, "skipped:", l)
		}
		if r.lacks != nil {
			lacking[r.lacks.Error()] = append(lacking[r.lacks.Error()], r.name)
		}
	}
	for _, r := range repeated {
		fmt.Fprintln(out, "repeated:", r)
	}
	untested := 0
	for _, why := range slices.Sorted(maps.Keys(lacking)) {
		untested += len(lacking[why])
		fmt.Fprintf(out, "not tested: %s: %s\n", strings.Join(lacking[why], ", "), why)
	}
	for _, r := range results {
		if len(r.failed) == 0 {
			continue
		}
		for _, f := range r.leaves() {
			fmt.Fprintf(out, "FAILED: %s: %s\n", f.named, clip(f.why))
		}
		for _, l := range r.causes {
			fmt.Fprintln(out, l)
		}
		fmt.Fprintf(out, "  run just that: %s\n", r.typed(r.again()))
	}
	var err error
	switch {
	case failed > 0:
		err = fmt.Errorf("%d tests or packages failed", failed)
	case untested > 0 && ci:
		err = fmt.Errorf("%d variants or packages could not be tested", untested)
	case passed == 0 && packages == 0:
		err = errors.New("no test passed: did any run?")
	}
	word := "PASS"
	if err != nil {
		word = "FAIL"
	}
	fmt.Fprintf(out, "%s: %d passed, %d failed, %d repeated, %d skipped (tests and subtests), in %d packages; %d not tested\n",
		word, passed, failed, len(repeated), skipped, packages, untested)
	return err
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
