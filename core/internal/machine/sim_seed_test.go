package machine

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// planForSeed derives a plan from a seed. seed%8 selects the fault profile: 0 has no faults, 1 to 4
// each have one family of faults, and 5 and 6 have all of them. 7 is the hard profile, with more
// frequent faults and with jobs whose runs overlap constantly.
func planForSeed(seed uint64, length time.Duration) *simPlan {
	r := rand.New(rand.NewPCG(seed, 0x5EED))
	p := &simPlan{seed: seed, length: length, kind: store.KindLease, nodes: 3 + r.IntN(3)}
	if seed%10 == 9 {
		p.kind = store.KindClaimOnly
		p.claimOnly = oneOf(r, model.ClaimOnly{}, model.ClaimOnly{NoFence: true}, model.ClaimOnly{Memory: store.Memory{Window: 4 * time.Minute}})
	}

	p.screens = seedScreens(seed) && p.kind == store.KindLease
	p.largeBatches = p.screens && seedHasLargeBatches(seed)
	if seed/8%10 == 2 { // a plugin without the optional calls
		p.noRecords = true
		p.noJobsQuery = !p.screens
	}

	p.supervised = seed%7 == 3
	if seed%11 == 5 {
		p.idlePoll = time.Duration(1+seed%3) * time.Minute
	}
	if seed%3 == 1 {
		p.maxInFlight = 2 // low enough that claims have to queue
	}
	p.grace = oneOf(r, 0, 0, 5*time.Second)

	for range p.nodes {
		p.skews = append(p.skews, between(r, -50*time.Millisecond, 50*time.Millisecond))
		p.maxRuns = append(p.maxRuns, 0)
	}

	if seed%8 == 7 {
		p.addHardJobs(r)
	} else {
		p.addJobs(r)
	}
	if seed%16 == 4 { // a job with the default timing whose runs outlast its interval, to meet the outages
		p.jobs = append(p.jobs, simJob{name: "long", schedule: jobspec.Every(time.Minute), work: simWorkload{typical: 4 * time.Minute}})
	}

	p.addFaults(r, seed%8)
	p.faults = append(p.faults,
		simFaultRate{"run-now", 20 * time.Minute},
		simFaultRate{"reschedule", 2 * time.Hour},
		simFaultRate{"raise-catch-up", time.Hour},
	)

	if seedHasControl(seed) && p.kind == store.KindLease {
		p.addOperator()
	}
	if p.operator || seed%5 == 2 {
		p.addOneOffJob(r)
	}
	if (p.operator && r.IntN(3) == 0) || seed%16 == 12 {
		for i := range p.maxRuns { // the whole fleet is short of capacity
			p.maxRuns[i] = 1 + r.IntN(2)
		}
	}
	if seedEndsRuns(seed) && p.kind == store.KindLease {
		p.faults = append(p.faults, simFaultRate{"abandon", 15 * time.Minute})
	}
	if seedHasNightlyJob(seed) {
		p.addNightlyJob(r)
	}
	return p
}

// addOneOffJob adds a job whose only slot lies in the first 90 minutes, or before the start.
func (p *simPlan) addOneOffJob(r *rand.Rand) {
	j := p.job(r, "once")
	j.schedule = jobspec.At(time.Unix(0, simEpoch).Add(between(r, -10*time.Minute, 90*time.Minute)))
	t := jobspec.Timing{
		Overlap:          j.timings[0].Overlap,
		MaxLate:          j.timings[0].MaxLate,
		CatchUp:          oneOf(r, 0, 3*time.Minute, time.Hour, jobspec.Disabled),
		NoCatchUpWhenNew: r.IntN(4) == 0,
	}
	j.timings = [2]jobspec.Timing{t, t}
	p.jobs = append(p.jobs, j)
}

// seedHasControl selects every fifth group of eight seeds, so that operator control meets every
// fault profile.
func seedHasControl(seed uint64) bool { return seed/8%5 == 4 }

// addOperator enables the operator's actions. They fill the namespace record, which is expensive to
// decode, so the simulation is shorter and its faults are more frequent.
func (p *simPlan) addOperator() {
	p.operator = true
	p.length = min(p.length, 2*time.Hour)
	for i := range p.faults {
		p.faults[i].every /= 2
	}

	if p.seed%8 != 0 {
		p.faults = append(p.faults, simFaultRate{"binding", 30 * time.Minute})
	}
	p.faults = append(p.faults,
		simFaultRate{"request", 4 * time.Minute},
		simFaultRate{"cancel", 4 * time.Minute},
		simFaultRate{"pause", 30 * time.Minute},
		simFaultRate{"pause-job", 30 * time.Minute},
		simFaultRate{"pause-at-slot", 15 * time.Minute},
	)
}

func oneOf[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func between(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)+1))
}

// addJobs draws random sets of jobs until one is cheap enough to simulate. The cost is the number
// of store calls, most of which are recalls by standby instances.
func (p *simPlan) addJobs(r *rand.Rand) {
	affordable := oneOf(r, 10_000, 20_000, 20_000, 60_000) // calls per day
	for {
		p.jobs = nil
		p.specs = nil
		for i := range 2 + r.IntN(4) {
			p.jobs = append(p.jobs, p.job(r, fmt.Sprintf("job%d", i+1)))
		}
		if p.callsPerDay() < affordable {
			return
		}
	}
}

// addHardJobs adds jobs that often outlast their interval and whose overlap policy can change with
// each deploy.
func (p *simPlan) addHardJobs(r *rand.Rand) {
	for i := range 2 {
		gap := oneOf(r, time.Minute, 90*time.Second, 2*time.Minute)
		j := p.job(r, fmt.Sprintf("job%d", i+1))
		j.schedule = jobspec.Every(gap)
		j.timeout = 0
		j.work.typical = oneOf(r, gap/2, gap, 2*gap, 3*gap)
		j.timings[0] = jobspec.Timing{
			Overlap:     store.OverlapAllow,
			HistorySize: 1 + r.IntN(3),
			MaxAttempts: 1 + r.IntN(3),
			Lease:       oneOf(r, 12*time.Second, 30*time.Second),
			Heartbeat:   5 * time.Second,
		}
		j.timings[1] = jobspec.Timing{
			Overlap:     oneOf(r, store.OverlapSkip, store.OverlapAllow),
			HistorySize: j.timings[0].HistorySize,
			MaxAttempts: 1 + r.IntN(3),
			Lease:       oneOf(r, 12*time.Second, time.Minute),
			Heartbeat:   5 * time.Second,
		}
		p.jobs = append(p.jobs, j)
	}
}

func (p *simPlan) callsPerDay() int {
	const day = float64(24 * time.Hour)
	slots, busy := 0.0, 0.0
	lease, beat := time.Hour, time.Hour
	for i := range p.jobs {
		t := p.spec(i, 0).Timing
		gap := float64(p.jobs[i].schedule.MinGap())
		slots += day / gap
		busy += min(1, float64(p.jobs[i].work.typical)/gap)
		lease = min(lease, t.Lease)
		beat = min(beat, t.Heartbeat)
	}

	calls := slots
	if p.kind == store.KindLease {
		calls += day/float64(lease) + min(1, busy)*day/float64(beat)
	}
	return int(calls) * p.nodes
}

func (p *simPlan) job(r *rand.Rand, name string) simJob {
	s := oneOf[jobspec.Schedule](r,
		jobspec.Every(5*time.Second), jobspec.Every(15*time.Second), jobspec.Every(30*time.Second),
		jobspec.Every(time.Minute), jobspec.Every(61_500*time.Millisecond), jobspec.Every(2*time.Minute),
		jobspec.Every(5*time.Minute), jobspec.Every(5*time.Minute), jobspec.Every(10*time.Minute), jobspec.Every(30*time.Minute), jobspec.Every(time.Hour),
		unevenSchedule{0, 420, 1800, 1815, 3000},
	)
	gap := s.MinGap()
	j := simJob{name: name, schedule: s}

	t := jobspec.Timing{Overlap: oneOf(r, store.OverlapSkip, store.OverlapSkip, store.OverlapSkip, store.OverlapAllow)}
	t.Lease = oneOf(r, 0, 0, 6*time.Second, 12_500*time.Millisecond, 2*time.Minute)
	if t.Lease == 2*time.Minute {
		t.Heartbeat = oneOf(r, 5*time.Second, 20*time.Second)
	}
	t.MaxLate = oneOf(r, 0, 0, 15*time.Second, 5*time.Minute)
	t.Jitter = oneOf(r, 0, 0, jobspec.Disabled, min(5*time.Second, gap/3))
	t.CatchUp = oneOf(r, 0, 0, 0, time.Hour, jobspec.Disabled)
	t.MaxAttempts = oneOf(r, 0, 1, 2, 5)
	t.HistorySize = oneOf(r, 0, 1, 10)
	t.StopTimeout = oneOf(r, 0, 0, 8*time.Second)
	if p.kind == store.KindClaimOnly {
		t.MaxLate = oneOf(r, 0, 30*time.Second)
	}

	j.timings = [2]jobspec.Timing{t, t}
	if r.IntN(3) == 0 { // a deploy changes the lease, and sometimes the overlap
		j.timings[1].Lease = oneOf(r, 6*time.Second, 20*time.Second, 45*time.Second)
		j.timings[1].Heartbeat = 0
		j.timings[1].MaxAttempts = oneOf(r, 1, 3)
		if r.IntN(3) == 0 {
			j.timings[1].Overlap = oneOf(r, store.OverlapSkip, store.OverlapAllow)
		}
	}

	j.unconfirmed = oneOf(r, jobspec.ContinueHandler, jobspec.CancelHandler)
	j.work = simWorkload{
		typical:        oneOf(r, 50*time.Millisecond, time.Second, gap/10, gap/4, gap, 2*gap+gap/3),
		fails:          0.05,
		panics:         0.02,
		ignoresCancel:  oneOf(r, 0, 0.2),
		finishesAnyway: 0.2,
		takesLong:      oneOf(r, 0, 0.02),
		hangs:          oneOf(r, 0, 0, 0.002),
	}
	j.work.typical = min(j.work.typical, 40*time.Minute)
	if r.IntN(4) == 0 {
		j.timeout = j.work.typical * 3 / 2
	}
	return j
}

// simFaultRate is the mean interval between faults of one kind.
type simFaultRate struct {
	kind  string
	every time.Duration
}

// addFaults adds the faults of one of the eight profiles described at planForSeed.
func (p *simPlan) addFaults(r *rand.Rand, profile uint64) {
	all, hard := profile >= 5, profile == 7
	add := func(is bool, faults ...simFaultRate) {
		for _, f := range faults {
			if is || all {
				f.every = time.Duration(float64(f.every) * (0.5 + r.Float64()))
				if hard {
					f.every /= 3
				}
				p.faults = append(p.faults, f)
			}
		}
	}

	add(profile == 1,
		simFaultRate{"crash", 25 * time.Minute},
		simFaultRate{"stop", 30 * time.Minute},
		simFaultRate{"deploy", 5 * time.Hour},
		simFaultRate{"power", 4 * time.Hour},
	)
	add(profile == 2, simFaultRate{"step", 20 * time.Minute}, simFaultRate{"freeze", 10 * time.Minute}, simFaultRate{"suspend", 50 * time.Minute})
	add(profile == 3, simFaultRate{"storm", time.Hour}, simFaultRate{"cut", 30 * time.Minute}, simFaultRate{"swap", time.Hour})
	jumps := simFaultRate{"jump", 3 * time.Hour}
	add(profile == 4, simFaultRate{"outage", time.Hour})
	if p.kind == store.KindLease { // a clock jump would invalidate a claim-only store's memory window
		add(profile == 4, jumps)
	}

	if profile == 2 || all {
		for i := range p.skews {
			p.skews[i] = oneOf(r, 0, between(r, -2*time.Second, 2*time.Second), between(r, -90*time.Second, 90*time.Second))
		}
		p.storeSkew = oneOf(r, 0, between(r, -3*time.Second, 3*time.Second))
	}

	if profile == 3 || all {
		p.rates = simRates{
			requestLost:  oneOf(r, 0, 0.002, 0.01),
			responseLost: oneOf(r, 0, 0.002, 0.01),
			slow:         oneOf(r, 0, 0.005),
			duplicated:   oneOf(r, 0, 0.005, 0.02),
		}
		p.stormRates = simRates{requestLost: 0.15, responseLost: 0.15, slow: 0.2, duplicated: 0.2}
	}

	if all && r.IntN(2) == 0 {
		p.maxRuns[r.IntN(p.nodes)] = 1 + r.IntN(2)
	}

	if p.kind == store.KindLease {
		add(profile == 2, simFaultRate{"ahead", 8 * time.Hour})
		add(profile == 1 || profile == 4, simFaultRate{"long-outage", time.Hour})
		add(profile == 3, simFaultRate{"lost-grant", 30 * time.Minute})
	}
	hasStoreFaults := profile == 4 || all
	if p.kind == store.KindLease && hasStoreFaults {
		p.faults = append(p.faults, simFaultRate{kind: "hanging-commit", every: 30 * time.Minute})
	}
	if p.screens && (profile == 1 || profile == 4) {
		p.faults = append(p.faults, simFaultRate{kind: "outage-after-read", every: 20 * time.Minute})
	}
}
