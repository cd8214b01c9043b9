package runscmd

import (
	"context"
	"sync"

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
