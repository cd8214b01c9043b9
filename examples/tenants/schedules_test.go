package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

const day = 24 * time.Hour

var discard = slog.New(slog.DiscardHandler)

// memoryTable is a table in memory that counts the messages of each row.
type memoryTable struct {
	mu   sync.Mutex
	rows map[int64]row
	sent map[int64]int
}

func newMemoryTable(rows ...row) *memoryTable {
	m := &memoryTable{sent: map[int64]int{}}
	m.replace(rows...)
	return m
}

// replace replaces all rows, and returns the messages since the previous call.
func (m *memoryTable) replace(rows ...row) (sent map[int64]int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	sent = m.sent
	m.sent = map[int64]int{}
	m.rows = map[int64]row{}
	for _, r := range rows {
		m.rows[r.ID] = r
	}
	return sent
}

func (m *memoryTable) loadRows(context.Context) ([]row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.rows), func(a, b row) int { return cmp.Compare(a.ID, b.ID) }), nil
}

func (m *memoryTable) loadRow(_ context.Context, id int64) (row, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, found := m.rows[id]
	return r, found, nil
}

func (m *memoryTable) send(_ context.Context, _ string, sent message) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sent[sent.ID]++
	return nil
}

func newRow(id int64, schedule string) row {
	return row{message: message{ID: id}, Schedule: schedule, StartsAt: time.Now()}
}

// yearly returns a row whose next slot is after the given whole number of minutes.
func yearly(id int64, in time.Duration) row {
	at := time.Now().Add(in).UTC()
	return newRow(id, fmt.Sprintf("%d %d %d %d *", at.Minute(), at.Hour(), at.Day(), at.Month()))
}

// startReplica runs a replica until stop is called or the test ends.
func startReplica(t *testing.T, st store.Store, tab table, interval time.Duration, log *slog.Logger) (stop func()) {
	s, err := core.New(st, core.Options{Timing: timing, Logger: discard})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { poll(ctx, s, tab, interval, log) })
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})

	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// storedJobs returns the number of jobs of which the store holds a state or a record.
func storedJobs(t *testing.T, st store.Store) int {
	inv, err := operator.ReadInventory(t.Context(), st)
	if err != nil {
		t.Fatal(err)
	}

	n := len(inv.States)
	for job := range inv.Records.Jobs {
		if _, counted := inv.States[job]; !counted {
			n++
		}
	}
	return n
}

func TestLaggingReplicaSendsOnlyWhatTheTableHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const deleted, later, unchanged, rescheduled = 1, 2, 3, 4
		tab := newMemoryTable(yearly(deleted, time.Minute), yearly(later, time.Minute),
			yearly(unchanged, time.Minute), newRow(rescheduled, "1,2,3 0 * * *"))
		startReplica(t, coretest.NewStore(store.KindLease), tab, 10*time.Minute, discard)
		synctest.Wait()

		rows := []row{yearly(later, 20*time.Minute), yearly(unchanged, time.Minute),
			newRow(rescheduled, "3 0 * * *")}
		tab.replace(rows...)
		time.Sleep(time.Hour)

		if got, want := tab.replace(), (map[int64]int{later: 1, unchanged: 1, rescheduled: 1}); !maps.Equal(got, want) {
			t.Errorf("messages by row = %v, want %v", got, want)
		}
	})
}

// failingTable fails the first send, and then replaces the rows.
type failingTable struct {
	*memoryTable
	afterwards []row
	failed     atomic.Bool
}

func (f *failingTable) send(ctx context.Context, key string, m message) error {
	if !f.failed.Swap(true) {
		f.replace(f.afterwards...)
		return errors.New("the receiver is unavailable")
	}
	return f.memoryTable.send(ctx, key, m)
}

func TestMessageIsRetriedUnlessCancelled(t *testing.T) {
	for remaining := range 2 {
		synctest.Test(t, func(t *testing.T) {
			rows := []row{yearly(1, time.Minute)}
			tab := &failingTable{memoryTable: newMemoryTable(rows...), afterwards: rows[:remaining]}
			startReplica(t, coretest.NewStore(store.KindLease), tab, time.Hour, discard)
			time.Sleep(2 * time.Minute)
			if sent := tab.replace()[1]; sent != remaining {
				t.Errorf("%d messages were sent for %d remaining rows", sent, remaining)
			}
		})
	}
}

func TestBadRowIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		rows := []row{newRow(7, "sometimes"), newRow(8, "every 1ms")}
		tab := newMemoryTable(rows...)
		stop := startReplica(t, coretest.NewStore(store.KindLease), tab, time.Second, slog.New(slog.NewTextHandler(&log, nil)))

		time.Sleep(time.Minute)
		tab.replace(append(rows, newRow(9, "sometimes"))...)
		time.Sleep(time.Minute)
		stop()

		got := log.String()
		if strings.Count(got, "\n") != 2 {
			t.Errorf("want one line for each state of the table, got:\n%s", got)
		}
		for _, want := range []string{"row 7", "row 8", "row 9"} {
			if !strings.Contains(got, want) {
				t.Errorf("the log does not name %s:\n%s", want, got)
			}
		}
	})
}

func TestJobsThatLeftTheTableAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := coretest.NewStore(store.KindLease)
		rows := []row{yearly(1, time.Minute), yearly(2, 100*day), newRow(3, "every 1h")}
		tab := newMemoryTable(rows...)
		stop := startReplica(t, st, tab, time.Hour, discard)
		time.Sleep(time.Hour)
		stop()

		tab.replace() // while no replica runs
		startReplica(t, st, tab, time.Hour, discard)
		time.Sleep(day)

		stop = startReplica(t, st, newMemoryTable(rows...), time.Hour, discard) // registers the forgotten jobs again
		time.Sleep(time.Hour)
		stop()
		if n := storedJobs(t, st); n != 4 {
			t.Fatalf("the store holds %d jobs before the prune, want the 3 rows and the cleanup job", n)
		}

		time.Sleep(2 * day)
		if n := storedJobs(t, st); n != 1 {
			t.Errorf("the store holds %d jobs, want only the cleanup job", n)
		}
	})
}

// JobNeedsAttention fires for a cause that has lasted 12 minutes. The job of a new row is forgotten
// last, because ForgetRemoved skips it at first.
func TestDeletedRowFiresNoAlert(t *testing.T) {
	for offset := range 5 {
		synctest.Test(t, func(t *testing.T) {
			st, tab := coretest.NewStore(store.KindLease), newMemoryTable()
			startReplica(t, st, tab, 5*time.Second, discard)
			time.Sleep(time.Duration(offset) * time.Minute)
			tab.replace(newRow(1, "* * * * *"))
			time.Sleep(90 * time.Second)
			if sent := tab.replace()[1]; sent == 0 {
				t.Fatal("the row's job did not run")
			}

			time.Sleep(12 * time.Minute)
			report, err := overview.Check(t.Context(), st, overview.CheckOptions{})
			if err != nil || len(report.Findings) > 0 {
				t.Errorf("12 minutes after the deletion, the check reports %+v, %v", report, err)
			}
		})
	}
}

func TestStoreThatCannotPruneStillSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refusePrune := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, prunes := request.(store.PruneRequest); prunes {
				return nil, store.ErrUnsupported
			}
			return call(ctx)
		}
		st := &wrap.Store{To: coretest.NewStore(store.KindLease), By: refusePrune}
		tab := newMemoryTable()
		startReplica(t, st, tab, time.Hour, discard)

		for id := range int64(4) {
			tab.replace(yearly(id, 2*time.Hour))
			time.Sleep(day)
			if sent := tab.replace(); sent[id] != 1 {
				t.Errorf("day %d: messages by row = %v", id, sent)
			}
		}

		s, err := core.New(st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}
		// The request reaches the store only if the replica has forgotten a job.
		if _, err := s.Prune(t.Context(), prefix, 0); !errors.Is(err, store.ErrUnsupported) {
			t.Errorf("Prune: %v, want ErrUnsupported", err)
		}
	})
}

// The table's rows are replaced every hour, and every tenth is deleted before it is due.
func TestStoreAndHeapStayFlat(t *testing.T) {
	const replicas, perHour, days = 2, 50, 7
	const warmUpDays, maxBytesPerRow = 2, 24 // a job's name and a reference to it take more
	synctest.Test(t, func(t *testing.T) {
		st, tab := coretest.NewStore(store.KindLease), newMemoryTable()
		for range replicas {
			startReplica(t, st, tab, 5*time.Minute, discard)
		}
		time.Sleep(time.Minute)

		var id int64
		var jobs, heap, dailyGrowth []int
		for hour := 1; hour <= days*24; hour++ {
			if hour%24 == 1 {
				// The cleanup takes most of the test's time, so it runs only at the end of each day.
				pause := store.PauseRequest{Job: prefix + "cleanup", Until: time.Now().Add(day - 15*time.Minute).UnixMilli(), By: "test"}
				if _, err := store.SetPause(t.Context(), st, pause); err != nil {
					t.Fatal(err)
				}
			}

			rows := make([]row, perHour)
			for i := range rows {
				id++
				rows[i] = yearly(id, 5*time.Minute)
				if i%10 == 0 {
					rows[i] = yearly(id, day)
				}
			}

			tab.replace(rows...)
			time.Sleep(8 * time.Minute)
			sent := tab.replace()
			if want := perHour * 9 / 10; len(sent) != want || slices.Max(slices.Collect(maps.Values(sent))) != 1 {
				t.Fatalf("hour %d: messages by row = %v, want one for each of %d rows", hour, sent, want)
			}

			time.Sleep(52 * time.Minute)
			if hour%24 == 0 && hour >= warmUpDays*24 {
				jobs = append(jobs, storedJobs(t, st))
				heap = append(heap, liveHeap())
				t.Logf("day %d, %d schedules: %d stored jobs, heap %d bytes", hour/24, id, jobs[len(jobs)-1], heap[len(heap)-1])
			}
		}

		for i := range heap[1:] {
			dailyGrowth = append(dailyGrowth, heap[i+1]-heap[i])
		}
		slices.Sort(dailyGrowth) // a leak shows on every day, whereas a map grows in a few steps
		if median, limit := dailyGrowth[len(dailyGrowth)/2], maxBytesPerRow*perHour*24; median > limit {
			t.Errorf("the heap grows by %d bytes on a median day, want at most %d", median, limit)
		}
		if slices.Max(jobs) > jobs[0] {
			t.Errorf("the number of stored jobs grows: %v", jobs)
		}
	})
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}
