package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
)

// retryInconclusive reruns each task that was inconclusive and had no failure, with nothing
// else running, and replaces its result. The whole task is rerun because a test can depend on
// the tests before it.
func (r *runner) retryInconclusive(ctx context.Context, results []result) {
	for i := range results {
		current := &results[i]
		for n := 1; n <= r.retries && len(current.inconclusive) > 0 && len(current.failed) == 0 && ctx.Err() == nil; n++ {
			fmt.Fprintf(r.out, "%s retrying alone: %s\n", r.clock(), current.name)
			next := r.execute(ctx, current.task)
			r.printResult(next, fmt.Sprintf("retry %d", n))
			next.retried = append(append(current.retried, current.inconclusive...), next.retried...)
			for _, before := range current.inconclusive {
				if next.wasSkipped(before.Test) {
					next.failed = append(next.failed, failure{named: next.name + " " + before.Test, test: before.Test, why: "inconclusive, and skipped in the retry"})
				}
			}
			*current = next
		}
	}
}

// wasSkipped reports whether a test was skipped for a reason other than an inconclusive result.
func (r *result) wasSkipped(test string) bool {
	return slices.ContainsFunc(r.skipped, func(s skip) bool { return s.test == test }) &&
		!slices.ContainsFunc(r.inconclusive, func(record inconclusive.Record) bool { return record.Test == test })
}

// readRecords reads what the tests of a task recorded through package inconclusive.
func (r *result) readRecords(file *os.File) error {
	for records := json.NewDecoder(file); records.More(); {
		var record inconclusive.Record
		if err := records.Decode(&record); err != nil {
			return fmt.Errorf("reading inconclusive results: %w", err)
		}
		if record.Retried {
			r.retried = append(r.retried, record)
		} else {
			r.inconclusive = append(r.inconclusive, record)
		}
	}
	return nil
}
