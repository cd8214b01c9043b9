package schedulertest

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Each instance divides the jobs of a slot into batches of its own. Common batches would save store
// calls, but one instance would often run a whole slot, and a locked job would block its batch everywhere.

// sharingLink is a link with batches, whose claims and reads take a round trip.
type sharingLink struct {
	*link
	roundTrip time.Duration
	lockedJob string // a batch that claims this job times out
}

func (l *sharingLink) Batches() store.Batches {
	return store.Batches{Of: l, Claim: func(ctx context.Context, reqs []store.ClaimRequest) claimResults {
		if slices.ContainsFunc(reqs, func(q store.ClaimRequest) bool { return q.Job == l.lockedJob }) {
			<-ctx.Done()
			return slices.Repeat(claimResults{{Err: ctx.Err()}}, len(reqs))
		}

		time.Sleep(l.roundTrip)
		return batchThrough(l.link, "claim", l.Store.Claim)(ctx, reqs)
	}}
}

func (l *sharingLink) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	time.Sleep(l.roundTrip)
	return l.link.Jobs(ctx, q)
}

// sharingFleet is a service whose jobs are due together, and have the default jitter.
type sharingFleet struct {
	instances, jobs, slots int
	interval               time.Duration
	link                   sharingLink
}

// run runs the fleet, and returns for each slot how many runs each instance has started.
func (f sharingFleet) run(w *world) map[int64]map[int]int {
	runs := map[int64]map[int]int{}
	ctx, stop := context.WithCancel(w.t.Context())

	for i := range f.instances {
		l := f.link
		l.link = &link{Store: w.st, over: w.over}
		s, err := core.New(&l, core.Options{Logger: discard, Timing: core.Timing{CatchUp: core.Disabled}})
		if err != nil {
			w.t.Fatal(err)
		}

		count := func(_ context.Context, run core.Run) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			if runs[run.Slot] == nil {
				runs[run.Slot] = map[int]int{}
			}
			runs[run.Slot][i]++
			return nil
		}
		for _, job := range copiesOf(core.Job{Name: "job", Schedule: core.Every(f.interval), Handler: count}, f.jobs) {
			ok(w.t, s.Add(job))
		}
		w.wg.Go(func() { s.Run(ctx) })
	}

	time.Sleep(time.Duration(f.slots+1)*f.interval - time.Millisecond)
	stop()
	w.wg.Wait()
	return runs
}

// medianBusiestShare returns the part of a typical slot's runs that its busiest instance has started.
func (f sharingFleet) medianBusiestShare(w *world) float64 {
	var shares []float64
	for _, byInstance := range f.run(w) {
		busiest := slices.Max(slices.Collect(maps.Values(byInstance)))
		shares = append(shares, float64(busiest)/float64(f.jobs))
	}

	slices.Sort(shares)
	return shares[len(shares)/2]
}

func TestFleetSharesEachSlot(t *testing.T) {
	for name, c := range map[string]struct {
		fleet    sharingFleet
		maxShare float64
	}{
		"2 instances":  {sharingFleet{instances: 2, jobs: 60, slots: 21, interval: time.Minute}, 0.65},
		"3 instances":  {sharingFleet{instances: 3, jobs: 60, slots: 21, interval: time.Minute}, 0.5},
		"5 instances":  {sharingFleet{instances: 5, jobs: 60, slots: 21, interval: time.Minute}, 0.38},
		"20 instances": {sharingFleet{instances: 20, jobs: 60, slots: 21, interval: time.Minute}, 0.39},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				if got := c.fleet.medianBusiestShare(w); got > c.maxShare {
					t.Errorf("the busiest instance starts %.2f of a typical slot, want at most %.2f", got, c.maxShare)
				}
			})
		})
	}
}

// In about one of 500 such fleets, two instances lose the first slots and start to read before they claim.
// The read takes most of the jitter, so they keep losing. The test therefore uses the median of three fleets.
func TestFleetSharesEachSlotOnDistantStore(t *testing.T) {
	const maxShare = 0.7
	fleet := sharingFleet{instances: 3, jobs: 60, slots: 41, interval: time.Second, link: sharingLink{roundTrip: 150 * time.Millisecond}}

	shares := make([]float64, 3)
	for i := range shares {
		inWorld(t, func(_ *testing.T, w *world) { shares[i] = fleet.medianBusiestShare(w) })
	}

	slices.Sort(shares)
	if got := shares[1]; got > maxShare {
		t.Errorf("the busiest instance starts %.2f of a typical slot, want at most %.2f", got, maxShare)
	}
}

func TestLockedJobRarelyCostsOtherJobsARun(t *testing.T) {
	const maxLost = 4 // by chance, a job can stay in the locked job's batch on every instance

	inWorld(t, func(t *testing.T, w *world) {
		f := sharingFleet{instances: 3, jobs: 24, slots: 20, interval: 15 * time.Second, link: sharingLink{lockedJob: "job0"}}
		lost := (f.jobs - 1) * f.slots
		for _, byInstance := range f.run(w) {
			for _, n := range byInstance {
				lost -= n
			}
		}
		if lost > maxLost {
			t.Errorf("%d runs of the other jobs were lost, want at most %d", lost, maxLost)
		}
	})
}
