package runscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// numberedHistories has one attempt for each job whose name is a number, with that number as its slot.
// A read takes up to a second, and that of a higher number is faster.
type numberedHistories struct {
	store.Store
	reads atomic.Int64
}

func (s *numberedHistories) History(_ context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	s.reads.Add(1)
	n, err := strconv.ParseInt(q.Job, 10, 64)
	time.Sleep(time.Second - time.Duration(n)*time.Millisecond)
	return store.HistoryAnswer{Attempts: []store.Attempt{{Slot: n}}}, err
}

func TestHistoriesAreReadAheadAndVisitedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const readable = 4 * cli.MaxCalls
		var jobs []string
		for i := range 2 * readable {
			jobs = append(jobs, fmt.Sprint(i))
		}
		jobs = slices.Insert(jobs, readable, "unreadable")

		s := &numberedHistories{}
		start := time.Now()
		visited := 0
		err := visitHistories(t.Context(), s, jobs, 20, func(i int, attempts []store.Attempt) error {
			if i != visited || attempts[0].Slot != int64(i) {
				t.Errorf("visit %d is for job %d, with the history of job %d", visited, i, attempts[0].Slot)
			}
			if ahead := int(s.reads.Load()) - visited; ahead > cli.MaxCalls {
				t.Errorf("%d histories are in memory, want at most %d", ahead, cli.MaxCalls)
			}
			visited++
			return nil
		})

		if !errors.Is(err, strconv.ErrSyntax) {
			t.Errorf("the error is %v, want that of the unreadable job", err)
		}
		if visited != readable {
			t.Errorf("visited %d jobs, want the %d before the unreadable one", visited, readable)
		}
		if took := time.Since(start); took > 6*time.Second {
			t.Errorf("the reads took %v on the fake clock, want at most five round trips and one repeated read", took)
		}
	})
}

// twoConnections serves two reads at a time. A read fails if it has to wait for half a second.
type twoConnections struct {
	numberedHistories
	inUse chan struct{}
}

func (s *twoConnections) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	select {
	case s.inUse <- struct{}{}:
	case <-time.After(500 * time.Millisecond):
		return store.HistoryAnswer{}, errors.New("no response in time")
	}
	defer func() { <-s.inUse }()
	return s.numberedHistories.History(ctx, q)
}

func TestHistoriesAreReadFromBackendWithFewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs []string
		for i := range 2 * cli.MaxCalls {
			jobs = append(jobs, fmt.Sprint(i))
		}

		var visited []string
		s := &twoConnections{inUse: make(chan struct{}, 2)}
		err := visitHistories(t.Context(), s, jobs, 20, func(_ int, attempts []store.Attempt) error {
			visited = append(visited, fmt.Sprint(attempts[0].Slot))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(visited, jobs) {
			t.Errorf("visited %v, want %v", visited, jobs)
		}
	})
}
