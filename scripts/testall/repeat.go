package main

import (
	"context"
	"fmt"
	"slices"
)

// repeat runs what failed again, alone, a few times at most: these tests kill, freeze and
// cut off real servers, and a busy machine can be too slow for them. A task runs whole,
// since what failed may hang together with what went before. It returns what failed at first
// and passed then.
func (r *runner) repeat(ctx context.Context, results []result, times int) (repeated []string) {
	for i := range results {
		first := &results[i]
		for n := 0; n < times && first.mayPassAlone() && ctx.Err() == nil; n++ {
			fmt.Fprintf(r.out, "%s again, alone: %s\n", r.clock(), first.name)
			again := execute(ctx, first.task)
			r.tell(again, fmt.Sprintf("repeat %d", n+1))
			if len(again.failed) > 0 || slices.ContainsFunc(first.failed, again.skips) {
				first.failed = alsoFailed(first.failed, again.failed)
				continue
			}
			for _, f := range first.leaves() {
				repeated = append(repeated, fmt.Sprintf("%s: passed alone, at try %d; before: %s", f.named, n+2, f.why))
			}
			*first = again
		}
	}
	return repeated
}

// mayPassAlone reports whether a task failed in a way that a busy machine can explain.
func (r *result) mayPassAlone() bool {
	return len(r.failed) > 0 && !r.unbuilt && !slices.ContainsFunc(r.failed, failure.proven)
}

// skips reports whether a test that had failed was skipped, which mends nothing.
func (r *result) skips(f failure) bool {
	return slices.ContainsFunc(r.skipped, func(s skip) bool { return s.of+" "+s.test == f.named })
}

// alsoFailed adds what a later try found: a test that had not run, or a proof.
func alsoFailed(before, later []failure) []failure {
	for _, f := range later {
		if f.proven() || !slices.ContainsFunc(before, func(b failure) bool { return b.named == f.named }) {
			before = append(before, f)
		}
	}
	return before
}
