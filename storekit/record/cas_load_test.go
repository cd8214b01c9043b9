package record

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// traffic counts the use of a store. Each key of a Get is a request, as it is on NATS.
type traffic struct{ requests, writes, bytes int }

// diskCells is a server in virtual time that syncs one write at a time, and counts its traffic.
type diskCells struct {
	*cellMemory
	syncTime    time.Duration
	roundTrip   time.Duration
	reachableAt time.Time // earlier requests wait until then

	// guarded by cellMemory.mu
	busyUntil time.Time
	traffic   traffic
}

// receive waits for the network, counts requests, and advances the store's clock.
func (d *diskCells) receive(requests int) {
	time.Sleep(max(0, time.Until(d.reachableAt)) + d.roundTrip)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.traffic.requests += requests
	d.now = time.Now().UnixMilli()
}

func (d *diskCells) Now(ctx context.Context) (int64, error) {
	d.receive(1)
	return d.cellMemory.Now(ctx)
}

func (d *diskCells) Keys(ctx context.Context, prefix string) ([]string, error) {
	d.receive(1)
	return d.cellMemory.Keys(ctx, prefix)
}

func (d *diskCells) Unchanged(ctx context.Context, key string, rev uint64) error {
	d.receive(1)
	return d.cellMemory.Unchanged(ctx, key, rev)
}

func (d *diskCells) Get(ctx context.Context, keys []string) ([]Cell, error) {
	d.receive(len(keys))
	found, err := d.cellMemory.Get(ctx, keys)

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, cell := range found {
		d.traffic.bytes += len(cell.Data)
	}
	return found, err
}

// Set applies a write immediately, and responds when the disk has synced it.
func (d *diskCells) Set(ctx context.Context, r Record, rev uint64) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}

	d.receive(1)
	rev, err := d.cellMemory.Set(ctx, r, rev)
	if err != nil {
		return 0, err
	}

	d.mu.Lock()
	d.traffic.writes++
	d.traffic.bytes += len(r.Data)
	delay := max(0, time.Until(d.busyUntil)) + d.syncTime
	d.busyUntil = time.Now().Add(delay)
	d.mu.Unlock()

	select {
	case <-time.After(delay):
		return rev, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// fleet is three instances that compete for minutely jobs.
type fleet struct {
	*testing.T
	disk        *diskCells
	instances   []*backend
	jobs        []string
	historySize int
}

const fleetCallTimeout = 10 * time.Second

func newFleet(t *testing.T, jobs, historySize int) *fleet {
	f := &fleet{T: t, disk: &diskCells{cellMemory: newCells(0)}, historySize: historySize}
	f.startInstances()
	for n := range jobs {
		f.jobs = append(f.jobs, fmt.Sprint("job-", n))
	}
	return f
}

// startInstances replaces the instances with new ones.
func (f *fleet) startInstances() {
	f.instances = nil
	for range 3 {
		b := open(f.T, Steps(f.disk), "n")
		f.Cleanup(flushesOf(b).stop)
		f.instances = append(f.instances, b)
	}
}

func flushesOf(b *backend) *flushQueue { return b.store.(*casStore).flushes }

// claimSlot waits for the next minute, in which every instance claims every job once. It returns the
// finishes of the granted runs, by instance.
func (f *fleet) claimSlot() [][]store.FinishRequest {
	slot := time.Now().Truncate(time.Minute).Add(time.Minute)
	time.Sleep(time.Until(slot))

	finishes := make([][]store.FinishRequest, len(f.instances))
	f.onEveryInstance(func(ctx context.Context, i int) {
		time.Sleep(time.Duration(i) * time.Millisecond) // makes the counts repeatable
		claims := mapSlice(f.jobs, func(job string) store.ClaimRequest {
			q := newClaim(job, slot.UnixMilli())
			q.HistorySize = f.historySize
			return q
		})

		for n, r := range f.instances[i].ClaimBatch(ctx, claims) {
			if r.Answer.Verdict == store.VerdictWon {
				end := store.FinishRequest{Job: f.jobs[n], Slot: slot.UnixMilli(), Token: r.Answer.Token, Outcome: store.OutcomeSuccess}
				finishes[i] = append(finishes[i], end)
			}
		}
	})
	return finishes
}

// finish sends each finish once, and returns how many were recorded.
func (f *fleet) finish(finishes [][]store.FinishRequest) int {
	var recorded atomic.Int64
	f.onEveryInstance(func(ctx context.Context, i int) {
		if len(finishes[i]) == 0 {
			return
		}
		for _, r := range f.instances[i].FinishBatch(ctx, finishes[i]) {
			if r.Answer.Recorded {
				recorded.Add(1)
			}
		}
	})
	return int(recorded.Load())
}

func (f *fleet) onEveryInstance(call func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(f.Context(), fleetCallTimeout)
	defer cancel()

	var calls sync.WaitGroup
	for i := range f.instances {
		calls.Go(func() { call(ctx, i) })
	}
	calls.Wait()
}

// wantTraffic checks the traffic that do causes.
func (f *fleet) wantTraffic(name string, limit traffic, do func()) {
	f.Helper()
	f.disk.traffic = traffic{}
	do()

	got := f.disk.traffic
	if got.requests > limit.requests {
		f.Errorf("%s: %d requests, want at most %d", name, got.requests, limit.requests)
	}
	if got.writes > limit.writes {
		f.Errorf("%s: %d writes, want at most %d", name, got.writes, limit.writes)
	}
	if got.bytes > limit.bytes {
		f.Errorf("%s: %d bytes, want at most %d", name, got.bytes, limit.bytes)
	}
}

// The limits hold in every minute, not only on average, because jobs that run together peak together.
func TestTrafficOfMinutelyJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, 100)
		for range f.historySize + 2 {
			f.finish(f.claimSlot())
		}

		for range 12 {
			var finishes [][]store.FinishRequest
			f.wantTraffic("claims", traffic{requests: 15, writes: 2, bytes: 12_000}, func() { finishes = f.claimSlot() })
			f.wantTraffic("finish", traffic{requests: 9, writes: 4, bytes: 8_000}, func() { f.finish(finishes) })
			f.wantTraffic("sweeps of an idle minute", traffic{requests: 36, bytes: 40_000}, func() {
				for range 6 * len(f.instances) {
					if _, err := f.instances[0].Unfinished(t.Context(), store.UnfinishedRequest{Jobs: f.jobs}); err != nil {
						t.Fatal(err)
					}
				}
			})
		}
	})
}

// skipLargeFleetIfShort skips a test that times thousands of runs. The race detector runs with -short,
// and the tests of small fleets start the same goroutines.
func skipLargeFleetIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: times thousands of runs")
	}
}

func TestSlowStoreMissesNoSlot(t *testing.T) {
	skipLargeFleetIfShort(t)

	// To save CPU time, one job and one concurrent flush stand for this many, on a disk that is as much slower.
	const scale = 16

	for name, test := range map[string]struct {
		jobs, historySize   int
		syncTime, roundTrip time.Duration
		bufferedRuns        int // runs that each cell buffers at the start
		slots               int
	}{
		"busy disk":     {jobs: 1000, historySize: 3, syncTime: time.Millisecond, roundTrip: 2 * time.Millisecond, slots: 12},
		"slow disk":     {jobs: 300, historySize: 8, syncTime: 5 * time.Millisecond, roundTrip: 2 * time.Millisecond, slots: 30},
		"distant store": {jobs: 200, historySize: 3, roundTrip: 400 * time.Millisecond, slots: 14},
		"full buffers":  {jobs: 1000, historySize: 100, roundTrip: 50 * time.Millisecond, bufferedRuns: flushRecords / 2, slots: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, (test.jobs+scale-1)/scale, test.historySize)
				f.bufferRuns(test.bufferedRuns)

				f.limitFlushes(maxParallelFlushes / scale)
				f.disk.syncTime = scale * test.syncTime
				f.disk.roundTrip = test.roundTrip
				for slot := range test.slots {
					if got := f.finish(f.claimSlot()); got != len(f.jobs) {
						t.Errorf("slot %d: %d runs completed, want %d", slot, got, len(f.jobs))
					}
				}
			})
		})
	}
}

// bufferRuns runs n slots without optional flushes.
func (f *fleet) bufferRuns(n int) {
	f.limitFlushes(0) // makes every call a burst
	for _, b := range f.instances {
		flushesOf(b).stop()
	}

	for range n {
		f.finish(f.claimSlot())
	}
	f.startInstances()
}

// limitFlushes replaces maxParallelFlushes on every instance.
func (f *fleet) limitFlushes(limit int) {
	for _, b := range f.instances {
		flushesOf(b).limit = limit
	}
}
