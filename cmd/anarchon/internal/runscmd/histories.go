package runscmd

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// visitHistories calls visit with the last limit attempts of each job, in the order of jobs, until a
// read or visit fails. It reads the next few histories concurrently, and holds only those in memory.
func visitHistories(ctx context.Context, s store.Store, jobs []string, limit int, visit func(i int, attempts []store.Attempt) error) error {
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	window := cli.MaxCalls
	if limit > overview.MaxSlots { // such long reads are not joined, and more would only wait for a connection
		window = 2
	}

	var pending []chan store.Result[[]store.Attempt] // for jobs[i], jobs[i+1] and so on
	for i := range jobs {
		for _, job := range jobs[i+len(pending) : min(i+window, len(jobs))] {
			result := make(chan store.Result[[]store.Attempt], 1)
			pending = append(pending, result)
			readers.Go(func() {
				attempts, err := operator.History(ctx, s, job, limit)
				result <- store.Result[[]store.Attempt]{Answer: attempts, Err: err}
			})
		}

		result := <-pending[0]
		pending = pending[1:]
		if result.Err != nil && window > 1 {
			// On a distant store whose backend does not join the reads, a read can spend its whole
			// timeout waiting for a connection. Continue with one read at a time.
			readers.Wait()
			pending = nil
			window = 1
			result.Answer, result.Err = operator.History(ctx, s, jobs[i], limit)
		}
		if result.Err != nil {
			return result.Err
		}
		if err := visit(i, result.Answer); err != nil {
			return err
		}
	}
	return nil
}

// The plugin joins concurrent reads, so more of them cost fewer round trips and less CPU time. But the wait
// for a connection counts towards a read's timeout, so only a store that has proved to be fast gets more.
const (
	fastCalls    = 4 * cli.MaxCalls
	groupSize    = 4 * fastCalls
	fastGroup    = 2 * time.Second // at this rate, fastCalls reads take half a second
	shortHistory = 100             // the default HistorySize
)

// forEachListed calls read for each job concurrently, in groups of groupSize, until a call fails. A group of
// short histories has fastCalls in flight if the previous group took less than fastGroup.
func forEachListed(jobs []*listedJob, read func(*listedJob) error) error {
	isFast := false
	for group := range slices.Chunk(jobs, groupSize) {
		calls, failed := errgroup.WithContext(context.Background()) // calls in flight are not canceled
		calls.SetLimit(cli.MaxCalls)
		hasLongHistory := slices.ContainsFunc(group, func(j *listedJob) bool { return j.HistorySize > shortHistory })
		if isFast && !hasLongHistory {
			calls.SetLimit(fastCalls)
		}

		began := time.Now()
		for i := 0; i < len(group) && failed.Err() == nil; i++ {
			calls.Go(func() error { return read(group[i]) })
		}
		if err := calls.Wait(); err != nil {
			return err
		}
		isFast = time.Since(began) < fastGroup
	}
	return nil
}
