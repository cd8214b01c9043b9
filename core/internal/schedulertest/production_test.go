package schedulertest

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// These tests take a fleet that looks like production through an outage of the store. It has the
// default timing, instances that start together, and so many minutely jobs that the instances take
// paths which smaller tests never reach.

const (
	// busySlot is the slot whose runs the outage endangers. The runs of all other slots take a second.
	busySlot = time.Hour
	// warmUpSlot is the first slot. It shows the instances that they compete.
	warmUpSlot = busySlot - time.Minute
	// finalSlot is owed by every job, even if the outage has delayed the job's run of busySlot.
	finalSlot = busySlot + 3*time.Minute

	// defaultJitter is the default of Timing.Jitter.
	defaultJitter = 2 * time.Second
	// recoveryTime is how long after an outage an owed slot may start. It allows for a call that hangs
	// for 10 s, the wait of 12.5 s for a holder, and the delays between retries.
	recoveryTime = 30 * time.Second
)

// busyRunTimes are the durations of the runs of busySlot, which the jobs use in turn. In a typical
// trial, these runs end before the outage, during it, and after the next slot.
var busyRunTimes = []time.Duration{500 * time.Millisecond, 45 * time.Second, 100 * time.Second}

func TestProductionFleetSurvivesAnOutage(t *testing.T) {
	// An instance reads before it claims a batch of 100 jobs, and splits a batch at 256 claims. Above
	// 1,000 jobs it sweeps the whole namespace, and it has at most 1,024 claims in flight.
	fleet := productionFleet{instances: 3, jobs: 1100, sweepPhase: 7 * time.Second}

	outages := []storeOutage{
		{fault: cut, from: 3 * time.Second, until: 60500 * time.Millisecond},
		{fault: cut, from: 3 * time.Second, until: 59900 * time.Millisecond},
		{fault: cut, from: time.Second, until: 20 * time.Second},
		{fault: cut, from: -time.Second, until: 61 * time.Second},
		{fault: hung, from: 3 * time.Second, until: 61 * time.Second},
		{fault: hung, from: 40 * time.Second, until: 80 * time.Second},
	}
	for _, outage := range outages[:repetitions(len(outages))] {
		fleet.testOutage(t, outage)
	}
}

func TestProductionFleetsSurviveOutagesAcrossASlot(t *testing.T) {
	tier.Nightly(t, "repeats TestProductionFleetSurvivesAnOutage with more fleets and outages")
	skipStatisticsIfReduced(t)

	fleets := []productionFleet{
		{instances: 2, jobs: 1000, sweepPhase: 7 * time.Second},
		{instances: 3, jobs: 1000, sweepPhase: 7 * time.Second},
		{instances: 3, jobs: 1000, sweepPhase: 0}, // sweeps during the jitter
		{instances: 8, jobs: 1000, sweepPhase: 7 * time.Second},
	}

	// An outage starts before the jitter, during it, before the next sweep, or after that sweep.
	starts := []time.Duration{-time.Second, time.Second, 3 * time.Second, 20 * time.Second}
	// It ends before, during or after the jitter of the next slot.
	ends := []time.Duration{55 * time.Second, 60500 * time.Millisecond, 65 * time.Second}

	for _, fleet := range fleets {
		for _, from := range starts {
			for _, until := range ends {
				fleet.testOutage(t, storeOutage{fault: cut, from: from, until: until})
				fleet.testOutage(t, storeOutage{fault: hung, from: from, until: until})
			}
		}
	}
}

// storeOutage is a period in which no instance reaches the store.
type storeOutage struct {
	fault       fault         // cut or hung
	from, until time.Duration // relative to busySlot
}

func (o storeOutage) start() time.Duration { return busySlot + o.from }
func (o storeOutage) end() time.Duration   { return busySlot + o.until }

// mayCost reports whether the outage can delay the slot until the next slot supersedes it.
func (o storeOutage) mayCost(slot time.Duration) bool {
	return o.start() <= slot+defaultJitter && o.end()+recoveryTime > slot+time.Minute
}

// mayHideRuns reports whether an instance can reach the next slot without having seen a run of busySlot,
// because the outage started between the grant and the instance's own claim. The instance then closes
// the run, which is an exception that docs/reference/guarantees.md lists.
func (o storeOutage) mayHideRuns() bool { return o.from > 0 && o.mayCost(busySlot) }

func (o storeOutage) String() string {
	calls := "fail"
	if o.fault == hung {
		calls = "hang"
	}
	return fmt.Sprintf("calls %s from %v until %v", calls, o.from, o.until)
}

// productionFleet describes a service whose instances start within a second.
type productionFleet struct {
	instances, jobs int
	sweepPhase      time.Duration // time from a slot to the first instance's periodic sweep; below 9 s
}

// testOutage runs a subtest that takes a new fleet through the outage.
func (f productionFleet) testOutage(t *testing.T, outage storeOutage) {
	name := fmt.Sprintf("%d instances sweep at %v, %v", f.instances, f.sweepPhase, outage)
	t.Run(name, func(t *testing.T) {
		inControlWorld(t, func(t *testing.T, w *world) {
			shared := &productionLink{controlLink: controlLink{link: &link{Store: w.st, over: w.over}}}
			jobs := f.newJobs(w)

			at(warmUpSlot - 10*time.Second + f.sweepPhase) // an instance sweeps every 10 s from its start
			for range f.instances {
				w.deploy(shared, jobs...)
				time.Sleep(time.Second / time.Duration(f.instances))
			}

			time.AfterFunc(outage.start()-since(time.Now()), func() { shared.set(outage.fault) })
			time.AfterFunc(outage.end()-since(time.Now()), func() { shared.set(whole) })

			leased := make(map[time.Duration]map[string]bool)
			for slot := warmUpSlot; slot <= finalSlot; slot += time.Minute {
				at(slot)
				leased[slot] = w.leasedJobs()
			}
			time.Sleep(10 * time.Second)

			w.wantUnharmedJobs(jobs, outage, leased)
			if !shared.hasScreened.Load() {
				t.Errorf("no instance read the open slots before it claimed; the test needs more than %d jobs", f.jobs)
			}
		})
	})
}

// newJobs returns the fleet's jobs, whose handlers record their runs in w.
func (f productionFleet) newJobs(w *world) []core.Job {
	jobs := copiesOf(core.Job{Name: "job", Schedule: core.Every(time.Minute), Start: midnight.Add(warmUpSlot)}, f.jobs)
	for i := range jobs {
		jobs[i].Handler = func(ctx context.Context, run core.Run) error {
			takes := time.Second
			if since(run.ScheduledAt) == busySlot {
				takes = busyRunTimes[i%len(busyRunTimes)]
			}
			return w.working(takes)(ctx, run)
		}
	}
	return jobs
}

// productionLink has control records and all batch calls, as a bundled plugin does.
type productionLink struct {
	controlLink
	hasScreened atomic.Bool // an instance has read which slots are open
}

func (l *productionLink) Batches() store.Batches {
	return store.Batches{
		Of:        l,
		Claim:     batchThrough(l.link, "claim", l.Store.Claim),
		Heartbeat: batchThrough(l.link, "heartbeat", l.Store.Heartbeat),
		Finish:    batchThrough(l.link, "finish", l.Store.Finish),
	}
}

func (l *productionLink) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	if req.OpenSlot != 0 {
		l.hasScreened.Store(true)
	}
	return l.link.Jobs(ctx, req)
}

// leasedJobs returns the set of jobs that have a run whose lease has not expired.
func (w *world) leasedJobs() map[string]bool {
	ans, err := w.st.Unfinished(w.t.Context(), store.UnfinishedRequest{})
	if err != nil {
		w.t.Fatal(err)
	}

	jobs := make(map[string]bool)
	for _, run := range ans.Runs {
		if run.Left > 0 {
			jobs[run.Job] = true
		}
	}
	return jobs
}

// wantUnharmedJobs checks the runs of all jobs. It reports each kind of harm once, with the number of
// jobs and an example. leased holds the result of leasedJobs at each slot.
func (w *world) wantUnharmedJobs(jobs []core.Job, outage storeOutage, leased map[time.Duration]map[string]bool) {
	w.t.Helper()

	runs := make(map[string]jobRuns)
	for _, r := range w.ran() {
		runs[r.Job] = append(runs[r.Job], r)
	}

	wantNone := func(harm string, isHarmed func(job string) bool) {
		w.t.Helper()

		var harmed []string
		for _, job := range jobs {
			if isHarmed(job.Name) {
				harmed = append(harmed, job.Name)
			}
		}
		if len(harmed) > 0 {
			w.t.Errorf("%d jobs %s, want 0; the history of %s is %q", len(harmed), harm, harmed[0], w.history(harmed[0]))
		}
	}

	wantNone("ran a slot twice", func(job string) bool { return runs[job].hasRepeat() })
	if !outage.mayHideRuns() {
		wantNone("had a run closed or left unrecorded", func(job string) bool { return !slices.Equal(w.history(job), runs[job].asSuccesses()) })
		wantNone("started a run beside another", func(job string) bool { return runs[job].hasOverlap() })
	}

	for slot := warmUpSlot; slot <= finalSlot; slot += time.Minute {
		if outage.mayCost(slot) {
			continue
		}
		wantNone(fmt.Sprintf("did not run the owed slot %v", slot), func(job string) bool {
			isOverlapped := leased[slot][job] || runs[job].wasExecutingAt(slot)
			return !isOverlapped && !runs[job].includes(slot)
		})
	}
}

// jobRuns are the executions of one job's handler, in the order in which they started.
type jobRuns []ran

// asSuccesses returns what world.history returns if every execution was recorded as a success.
func (runs jobRuns) asSuccesses() []string {
	var lines []string
	for _, r := range runs {
		lines = append(lines, fmt.Sprintf("%v/%d success", since(r.ScheduledAt), r.Attempt))
	}
	return lines
}

func (runs jobRuns) includes(slot time.Duration) bool {
	return slices.ContainsFunc(runs, func(r ran) bool { return since(r.ScheduledAt) == slot })
}

func (runs jobRuns) hasRepeat() bool {
	for i, r := range runs {
		if runs[:i].includes(since(r.ScheduledAt)) {
			return true
		}
	}
	return false
}

func (runs jobRuns) hasOverlap() bool {
	for i := 1; i < len(runs); i++ {
		if runs[i].begin.Before(runs[i-1].end) {
			return true
		}
	}
	return false
}

func (runs jobRuns) wasExecutingAt(slot time.Duration) bool {
	return slices.ContainsFunc(runs, func(r ran) bool { return since(r.begin) <= slot && slot <= since(r.end) })
}
