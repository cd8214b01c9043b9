package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// blamedFirst moves the basic check that the first failure blames to the front. If a basic check then
// leads, note names any error of the store that has ended other checks.
func (r *Report) blamedFirst(failures []kit.Result) (_ []kit.Result, note string) {
	if len(failures) == 0 {
		return nil, ""
	}

	isBlamed := func(res kit.Result) bool {
		causeWords := strings.FieldsFunc(failures[0].Cause, func(r rune) bool { return r == ' ' || r == ',' })
		return res.Check.Basic && slices.Contains(causeWords, res.Check.ID)
	}
	if i := slices.IndexFunc(failures, isBlamed); i > 0 {
		failures = slices.Concat(failures[i:i+1], failures[:i], failures[i+1:])
	}
	first := failures[0]
	if !first.Check.Basic {
		return failures, ""
	}

	if message, n := r.commonStoreError(); n > 1 && message != rootMessage(first.StoreError) {
		note = fmt.Sprintf("%d checks ended with this error: %s", n, message)
	}

	// The basic check may look like a timeout, which must not hide a violation.
	var violations []string
	for _, res := range failures[1:] {
		if res.Outcome == kit.Fail && !res.Inconclusive && len(res.Rules()) > 0 {
			violations = append(violations, res.Check.ID)
		}
	}
	if first.Inconclusive && len(violations) > 0 {
		failures[0].Inconclusive = false
		failures[0].Cause = "a bug in the backend, because a slow machine cannot explain that these checks found a broken rule: " +
			strings.Join(abridge(violations, maxOtherFailures, "and %d more"), ", ")
	}
	return failures, note
}

// commonStoreError returns the store's error that has ended the most checks, and their number.
func (r *Report) commonStoreError() (message string, n int) {
	counts := map[string]int{}
	for _, res := range r.failures() {
		if res.StoreError == "" {
			continue
		}

		text := rootMessage(res.StoreError)
		counts[text]++
		if counts[text] > n {
			message, n = text, counts[text]
		}
	}
	return message, n
}
