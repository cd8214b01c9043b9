package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/wrap"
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
	sent, m.sent, m.rows = m.sent, map[int64]int{}, map[int64]row{}
	for _, r := range rows {
		m.rows[r.ID] = r
	}
	return sent
}

func (m *memoryTable) loadRows(context.Context) ([]row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.rows)), nil
}

func (m *memoryTable) loadRow(_ context.Context, id int64) (row, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, found := m.rows[id]
	return r, found, nil
}

func (m *memoryTable) send(_ context.Context, r row, _ time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sent[r.ID]++
	return nil
}

func reminder(id int64, in time.Duration) row { return row{ID: id, RemindAt: new(time.Now().Add(in))} }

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
	stop = func() { cancel(); running.Wait() }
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
		const deleted, later, earlier, unchanged, rescheduled = 1, 2, 3, 4, 5
		tab := newMemoryTable(reminder(deleted, time.Minute), reminder(later, time.Minute), reminder(earlier, 2*time.Minute),
			reminder(unchanged, time.Minute), row{ID: rescheduled, Schedule: "1,2,3 0 * * *", StartsAt: time.Now()})
		startReplica(t, coretest.NewStore(store.KindLease), tab, 10*time.Minute, discard)
		synctest.Wait()
		rows := []row{reminder(later, 20*time.Minute), reminder(earlier, time.Minute), reminder(unchanged, time.Minute),
			{ID: rescheduled, Schedule: "3 0 * * *", StartsAt: time.Now()}}
		tab.replace(rows...)
		time.Sleep(time.Hour)
		if got, want := tab.replace(), (map[int64]int{later: 1, earlier: 1, unchanged: 1, rescheduled: 1}); !maps.Equal(got, want) {
			t.Errorf("messages by row = %v, want %v", got, want)
		}
	})
}

// failingTable fails loadRow and send until the given times.
type failingTable struct {
	*memoryTable
	loadsFrom, sendsFrom time.Time
}

func (f failingTable) loadRow(ctx context.Context, id int64) (row, bool, error) {
	if time.Now().Before(f.loadsFrom) {
		return row{}, false, errors.New("the database is unavailable")
	}
	return f.memoryTable.loadRow(ctx, id)
}

func (f failingTable) send(ctx context.Context, r row, slot time.Time) error {
	if time.Now().Before(f.sendsFrom) {
		return errors.New("the receiver is unavailable")
	}
	return f.memoryTable.send(ctx, r, slot)
}

func TestReminderIsSentAfterAnOutageUnlessCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const kept, cancelled = 1, 2
		rows := []row{reminder(kept, time.Minute), reminder(cancelled, time.Minute)}
		tab := failingTable{newMemoryTable(rows...), time.Now().Add(5 * time.Minute), time.Now().Add(25 * time.Minute)}
		startReplica(t, coretest.NewStore(store.KindLease), tab, time.Minute, discard)
		time.Sleep(15 * time.Minute) // both handlers have read their rows, and failed to send
		tab.replace(rows[0])
		time.Sleep(2 * time.Hour)
		if got, want := tab.replace(), (map[int64]int{kept: 1}); !maps.Equal(got, want) {
			t.Errorf("messages by row = %v, want %v", got, want)
		}
	})
}

func TestBadRowIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		rows := []row{{ID: 7, Schedule: "sometimes"}, {ID: 8, Schedule: "every 1ms"}, {ID: 6, Schedule: "every 1h", Err: errors.New("unreadable")}}
		tab := newMemoryTable(rows...)
		stop := startReplica(t, coretest.NewStore(store.KindLease), tab, time.Second, slog.New(slog.NewTextHandler(&log, nil)))
		time.Sleep(time.Minute)
		tab.replace(append(rows, row{ID: 9, Schedule: "sometimes"})...)
		time.Sleep(time.Minute)
		stop()
		if got := log.String(); strings.Count(got, "\n") != 4 || !strings.Contains(got, "row 6: unreadable") || !strings.Contains(got, "row 7") || !strings.Contains(got, "row 9") {
			t.Errorf("want one line for each of four rows, got:\n%s", got)
		}
	})
}

func TestJobsThatLeftTheTableAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := coretest.NewStore(store.KindLease)
		rows := []row{reminder(1, time.Minute), reminder(2, 100*day), {ID: 3, Schedule: "every 1h"}}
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
			t.Fatalf("the store holds %d jobs before the prune, want 4", n)
		}
		time.Sleep(2 * day)
		if n := storedJobs(t, st); n != 1 {
			t.Errorf("the store holds %d jobs, want only the cleanup job", n)
		}
	})
}

func TestStoreThatCannotPruneStillSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := &wrap.Store{To: coretest.NewStore(store.KindLease), By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, prunes := request.(store.PruneRequest); prunes {
				return nil, store.ErrUnsupported
			}
			return call(ctx)
		}}
		tab := newMemoryTable()
		startReplica(t, st, tab, time.Hour, discard)
		for id := range int64(4) {
			tab.replace(reminder(id, 2*time.Hour))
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
		if _, err := s.Prune(t.Context(), prefix, 0); !errors.Is(err, store.ErrUnsupported) || !strings.Contains(err.Error(), "schema") {
			t.Errorf("Prune: %v, want an error that says what to update", err)
		}
	})
}

func TestStoreAndHeapStayFlat(t *testing.T) { passReminders(t, 2, 50, 9) }

func TestBudgetMillionReminders(t *testing.T) {
	budget.Only(t)
	growth := passReminders(t, 1, 250, 167)
	budget.Row(t, "tenants", "a million reminders: growth of the heap, including the store", growth/(1<<20), "MB", budget.AtMost(8), "from day 2 to day 167, in virtual time")
}

// passReminders replaces the table's reminders every hour, and cancels every tenth before it is due.
// It returns the growth of the heap in bytes since the second day.
func passReminders(t *testing.T, replicas, perHour, days int) (growth float64) {
	const warmUpDays, maxBytesPerReminder = 2, 24 // a job's name and a reference to it take more
	synctest.Test(t, func(t *testing.T) {
		st, tab := coretest.NewStore(store.KindLease), newMemoryTable()
		for range replicas {
			startReplica(t, st, tab, 5*time.Minute, discard)
		}
		time.Sleep(time.Minute)
		var id int64
		var jobs, heap, dailyGrowth []int
		for hour := 1; hour <= days*24; hour++ {
			rows := make([]row, perHour)
			for i := range rows {
				id++
				rows[i] = reminder(id, 5*time.Minute)
				if i%10 == 0 {
					rows[i] = reminder(id, day)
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
				jobs, heap = append(jobs, storedJobs(t, st)), append(heap, liveHeap())
				t.Logf("day %d, %d reminders: %d stored jobs, heap %d bytes", hour/24, id, jobs[len(jobs)-1], heap[len(heap)-1])
			}
		}
		growth = float64(heap[len(heap)-1] - heap[0])
		for i := range heap[1:] {
			dailyGrowth = append(dailyGrowth, heap[i+1]-heap[i])
		}
		slices.Sort(dailyGrowth) // a leak shows on every day, whereas a map grows in a few steps
		if median, limit := dailyGrowth[len(dailyGrowth)/2], maxBytesPerReminder*perHour*24; median > limit {
			t.Errorf("the heap grows by %d bytes on a median day, want at most %d", median, limit)
		}
		if slices.Max(jobs) > jobs[0] {
			t.Errorf("the number of stored jobs grows: %v", jobs)
		}
	})
	return growth
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}
