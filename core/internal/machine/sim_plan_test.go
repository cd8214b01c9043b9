package machine

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// simPlan holds every parameter that is fixed before a simulation starts. It is derived from the
// seed, unless a simCase builds it directly.
type simPlan struct {
	seed   uint64
	length time.Duration
	kind   store.Kind
	nodes  int
	jobs   []simJob
	specs  [][2]*jobspec.Job // cache for spec, indexed by job and version
	grace  time.Duration

	noJobsQuery  bool          // the plugin lacks the jobs query, and then also control records and Attempt.ExpiredAt
	noRecords    bool          // the store keeps no control records
	operator     bool          // an operator uses the control records
	screens      bool          // the instances are crowded for much of the time, and screen their slots
	largeBatches bool          // the instances that screen are not crowded, and treat every batch as large
	retries      bool          // most jobs have RetryFor, and handlers fail more often
	supervised   bool          // the instances run in the mode of anarchon cron
	idlePoll     time.Duration // Options.IdlePoll of every node
	claimOnly    model.ClaimOnly
	fault        model.Fault

	skews          []time.Duration // wall clock offset of each node
	maxRuns        []int           // MaxRuns of each node
	maxInFlight    int             // limit on claims in flight per node; 0 means the default
	storeSkew      time.Duration
	rates          simRates // network fault rates outside a storm
	stormRates     simRates // network fault rates during a storm
	faults         []simFaultRate
	disabledFaults map[string]bool // fault kinds that are disabled in a shrunk plan

	safetyOnly bool // a violation of one of the tolerableRules does not end the simulation
}

// simJob is a job of the fleet. It has two versions of its timing, and a deploy switches the nodes
// from one version to the other, one node at a time.
type simJob struct {
	name        string
	schedule    jobspec.Schedule
	timings     [2]jobspec.Timing
	timeout     time.Duration
	unconfirmed jobspec.OnUnconfirmed
	work        simWorkload
}

// spec returns a job as Scheduler.Add would store it: validated, with defaults filled in.
func (p *simPlan) spec(no, version int) *jobspec.Job {
	for len(p.specs) < len(p.jobs) {
		p.specs = append(p.specs, [2]*jobspec.Job{})
	}

	if p.specs[no][version] == nil {
		j := &p.jobs[no]
		job := jobspec.Job{
			Name:          j.name,
			Schedule:      j.schedule,
			Timeout:       j.timeout,
			OnUnconfirmed: j.unconfirmed,
			Timing:        j.timings[version],
			Handler:       func(context.Context, Run) error { return nil },
		}
		full, _, err := job.Validate(jobspec.Timing{}, p.describeStore())
		if err != nil {
			panic(fmt.Sprintf("the plan of seed %d is wrong: %v", p.seed, err))
		}
		p.specs[no][version] = &full
	}
	return p.specs[no][version]
}

// batchesFinishes is true for a plugin, and false for a store that a service has wrapped.
func (p *simPlan) batchesFinishes() bool { return p.seed%5 != 4 }

func (p *simPlan) hasJobsQuery() bool  { return !p.noJobsQuery }
func (p *simPlan) reportsExpiry() bool { return !p.noJobsQuery }
func (p *simPlan) hasRecords() bool {
	return p.kind == store.KindLease && !p.noJobsQuery && !p.noRecords
}

func (p *simPlan) describeStore() store.Description {
	d := store.Description{Kind: p.kind, Memory: store.Memory{Forever: true}}
	if p.kind == store.KindClaimOnly && !p.claimOnly.Memory.IsZero() {
		d.Memory = p.claimOnly.Memory
	}
	return d
}

func (p *simPlan) maxTiming(of func(*jobspec.Timing) time.Duration) time.Duration {
	var d time.Duration
	for i := range p.jobs {
		for version := range 2 {
			d = max(d, of(&p.spec(i, version).Timing))
		}
	}
	return d
}

func (p *simPlan) maxLease() time.Duration {
	return p.maxTiming(func(t *jobspec.Timing) time.Duration { return t.Lease })
}

func (p *simPlan) maxHeartbeat() time.Duration {
	return p.maxTiming(func(t *jobspec.Timing) time.Duration { return t.Heartbeat })
}

func (p *simPlan) maxStopTimeout() time.Duration {
	return p.maxTiming(func(t *jobspec.Timing) time.Duration { return t.StopTimeout })
}

// simWorkload describes how long a job's handlers run and how they behave.
type simWorkload struct {
	typical                       time.Duration
	fails, panics                 float64 // probabilities, as are the next four fields
	ignoresCancel, finishesAnyway float64
	hangs                         float64
	takesLong                     float64 // the handler runs ten times as long
	fixedDuration                 bool
	shorter                       map[int]time.Duration // overrides typical for the slots at these minutes of the hour
}

type simWork struct {
	takes  time.Duration
	result error
	obeys  simCancelBehavior
}

// draw returns the duration and behaviour of one attempt's handler. The result depends only on the
// seed and the attempt, so it does not change when a plan is shrunk.
func (l *simWorkload) draw(w *simWorld, run *Run) simWork {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s %d %d", run.Job, run.Slot, run.Attempt)
	r := rand.New(rand.NewPCG(w.plan.seed, h.Sum64()))

	work := simWork{takes: l.typical}
	if takes, ok := l.shorter[run.ScheduledAt.Minute()]; ok {
		work.takes = takes
	}
	if !l.fixedDuration {
		work.takes = time.Duration(float64(l.typical) * (0.3 + 1.4*r.Float64()))
	}
	if r.Float64() < l.takesLong {
		work.takes *= 10
	}

	switch x := r.Float64(); {
	case x < l.fails:
		work.result = errSimWork
	case x < l.fails+l.panics:
		work.result = errSimBoom
	}

	switch x := r.Float64(); {
	case x < l.ignoresCancel:
		work.obeys = ignores
	case x < l.ignoresCancel+l.finishesAnyway:
		work.obeys = obeysWithNil
	}
	if r.Float64() < l.hangs {
		work.takes = 6 * time.Hour
		work.obeys = ignores
	}

	if w.plan.retries {
		w.varyFailure(&work, r)
	}
	return work
}

// unevenSchedule is a schedule with gaps of different lengths. Its elements are seconds past each
// hour. MinGap is larger than the smallest real gap, as it can be at a daylight saving transition.
type unevenSchedule []int64

var _ jobspec.Schedule = unevenSchedule(nil)

const simHour = int64(time.Hour / time.Millisecond)

func (u unevenSchedule) Next(after time.Time) time.Time {
	ms := after.UnixMilli()
	for hour := jobspec.FloorDiv(ms, simHour) * simHour; ; hour += simHour {
		for _, s := range u {
			if t := hour + s*1000; t > ms {
				return time.UnixMilli(t).UTC()
			}
		}
	}
}

func (u unevenSchedule) Prev(at time.Time) time.Time {
	ms := at.UnixMilli()
	for hour := jobspec.FloorDiv(ms, simHour) * simHour; ; hour -= simHour {
		for _, second := range slices.Backward(u) {
			if t := hour + second*1000; t <= ms {
				return time.UnixMilli(t).UTC()
			}
		}
	}
}

func (u unevenSchedule) MinGap() time.Duration { return time.Minute }
func (u unevenSchedule) String() string {
	return "uneven " + strings.Trim(fmt.Sprint([]int64(u)), "[]")
}

// describe summarizes the plan in a few lines. If job is not empty, other jobs are omitted.
func (p *simPlan) describe(job string) string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"seed %d, %v store, %d nodes, clocks off by %v, store by %v, MaxRuns %v",
		p.seed, p.kind, p.nodes, p.skews, p.storeSkew, p.maxRuns)
	fmt.Fprintf(&b,
		", jobs query %v, control records %v, supervised %v, IdlePoll %v",
		p.hasJobsQuery(), p.hasRecords(), p.supervised, p.idlePoll)
	if p.fault != model.NoFault {
		fmt.Fprintf(&b, ", model fault %v", p.fault)
	}

	for i := range p.jobs {
		j := &p.jobs[i]
		if job != "" && j.name != job {
			continue
		}
		for version := range 2 {
			t := p.spec(i, version).Timing
			if version == 1 && t == p.spec(i, 0).Timing {
				break
			}
			fmt.Fprintf(&b,
				"\n%s: %v, overlap %v, lease %v/%v, jitter %v, max late %v, catch-up %v, max attempts %d, retry for %v, works about %v",
				j.name, j.schedule, t.Overlap, t.Lease, t.Heartbeat, t.Jitter, t.MaxLate, t.CatchUp, t.MaxAttempts, t.RetryFor, j.work.typical)
		}
	}
	return b.String()
}
