package schedulertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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
)

// late is a store whose Describe fails until the store becomes available.
type late struct {
	store.Store
	there  atomic.Bool // the store is available
	memory store.Memory
}

func (l *late) Describe(ctx context.Context) (store.Description, error) {
	if !l.there.Load() {
		return store.Description{}, fmt.Errorf("%w: connection refused", store.ErrUnavailable)
	}
	d, err := l.Store.Describe(ctx)
	d.Memory = l.memory
	return d, err
}

// TestStartsWhileStoreIsUnavailable checks that a scheduler starts while its store is down, reports
// that, and runs its jobs when the store is back, including a catch-up of the missed slot. Virtual
// time starts at midnight.
func TestStartsWhileStoreIsUnavailable(t *testing.T) {
	for name, memory := range map[string]store.Memory{"for ever": {Forever: true}, "short": {Window: 100 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec events
				var mu sync.Mutex
				var ran []string
				st := &late{Store: coretest.NewStore(store.KindLease), memory: memory}
				s, err := core.New(st, core.Options{OnEvent: rec.add, Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}

				add := func(name string, maxLate time.Duration) {
					t.Helper()
					record := func(_ context.Context, run core.Run) error {
						mu.Lock()
						defer mu.Unlock()
						ran = append(ran, fmt.Sprint(run.Job, " ", run.ScheduledAt.UTC().Format("15:04"), " ", run.Reason))
						return nil
					}
					err := s.Add(core.Job{Name: name, Schedule: core.Every(time.Hour), Timing: core.Timing{MaxLate: maxLate}, Handler: record})
					if err != nil {
						t.Fatal(err)
					}
				}
				add("a", 0)
				add("slow", 90*time.Second) // too long a MaxLate for the short memory window
				add("removed", 0)
				if err := s.Add(core.Job{Name: "b"}); err == nil {
					t.Error("Add accepted a job without a handler, although that check needs no store")
				}

				// The store is unavailable until after the slot of 01:00.
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- s.Run(ctx) }()
				time.Sleep(62 * time.Minute)
				if err := s.Healthy(); err == nil || !strings.Contains(err.Error(), "connection refused") {
					t.Errorf("Healthy while the store is unavailable: %v", err)
				}
				if err := s.Remove("removed"); err != nil {
					t.Error(err)
				}

				jobs := s.Jobs()
				if len(jobs) != 2 {
					t.Fatalf("jobs while the store is unavailable = %+v, want 2", jobs)
				}
				if jobs[0].Name != "a" || jobs[1].Name != "slow" {
					t.Errorf("the jobs are %q and %q, want a and slow", jobs[0].Name, jobs[1].Name)
				}
				if jobs[0].Schedule != "every 1h" {
					t.Errorf("Schedule = %q, want every 1h", jobs[0].Schedule)
				}
				if len(jobs[0].Next) != 3 {
					t.Errorf("Next = %v, want 3 slots", jobs[0].Next)
				}
				wantError(t, s.RunNow(ctx, "a", 0, kim), core.ErrRefused, "has not connected to the store yet")

				// The store is available from 01:02 on.
				st.there.Store(true)
				time.Sleep(time.Hour)
				if err := s.Healthy(); err != nil {
					t.Errorf("with the store there: %v", err)
				}

				cancel()
				if err := <-ended; err != nil {
					t.Error(err)
				}

				want := "a 01:00 catch-up,a 02:00 scheduled,slow 01:00 catch-up,slow 02:00 scheduled"
				if !memory.Forever {
					want = "a 01:00 catch-up,a 02:00 scheduled"
				}
				if got := sortedText(ran); got != want {
					t.Errorf("ran %s; want %s", got, want)
				}

				var outages, refusedJobs, recoveries int
				for _, e := range rec.all {
					switch e := e.(type) {
					case core.StoreFailed:
						var broken *core.RuleError
						switch {
						case e.During == "describe" && errors.Is(e.Err, store.ErrUnavailable):
							outages++
						case e.During == "add" && e.Job == "slow" && errors.As(e.Err, &broken):
							refusedJobs++
						default:
							t.Errorf("unexpected failure %+v", e)
						}
					case core.StoreBack:
						recoveries++
					}
				}
				if outages != 1 || recoveries != 1 {
					t.Errorf("%d StoreFailed and %d StoreBack events, want 1 of each", outages, recoveries)
				}
				if (refusedJobs == 1) == memory.Forever {
					t.Errorf("%d jobs refused, want 1 only if the memory window is short", refusedJobs)
				}
			})
		})
	}
}

// TestStopsWhileStoreIsUnavailable checks that a scheduler that is waiting for its store can be
// stopped.
func TestStopsWhileStoreIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := core.New(&late{}, core.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		begin := time.Now()
		if err := s.Run(ctx); err != nil || time.Since(begin) > time.Minute+time.Second {
			t.Errorf("Run returned %v after %v", err, time.Since(begin))
		}
	})
}

func sortedText(lines []string) string {
	lines = slices.Clone(lines)
	slices.Sort(lines)
	return strings.Join(lines, ",")
}
