package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// launchInterval keeps the start of many instances from saturating the machine.
	launchInterval = 400 * time.Millisecond
	// sampleLead is how long before a slot the counters are sampled.
	sampleLead = 800 * time.Millisecond
	// maxStartupSlots is how many slots a scheduler may take to start running jobs, for example
	// while it elects a leader.
	maxStartupSlots = 10
)

// result holds the measurements of a subject.
type result struct {
	subject
	counts
	workload    workload      // of each round
	store       load          // during the measured slots
	instanceCPU time.Duration // of all instances during the measured slots
	readingCost time.Duration // CPU time that measureLight subtracted from store
	recoveries  []recovery    // one per round of a slowdown
	rounds      int           // number of rounds; the other fields are sums, except longest
}

// plus adds another round of the subject.
func (r result) plus(s result) result {
	return result{
		subject:  s.subject,
		workload: s.workload,
		counts: counts{
			runs:    r.runs + s.runs,
			busiest: r.busiest + s.busiest,
			once:    r.once + s.once,
			more:    r.more + s.more,
			lost:    r.lost + s.lost,
			median:  r.median + s.median,
			p99:     r.p99 + s.p99,
			longest: max(r.longest, s.longest),
		},
		store:       r.store.plus(s.store),
		instanceCPU: r.instanceCPU + s.instanceCPU,
		readingCost: r.readingCost + s.readingCost,
		recoveries:  slices.Concat(r.recoveries, s.recoveries),
		rounds:      r.rounds + s.rounds,
	}
}

// trial is one round of a subject, on its own server.
type trial struct {
	result
	index    int      // in subjects
	template instance // the parameters that all instances share
	server   *server
	group    group
}

// measure runs one round of the workload on the subjects of a session; see planSessions. No subject
// is measured before all have started, and none stops before all are measured.
func measure(ctx context.Context, session []int, w workload) (results []result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var trials []*trial
	for turn, i := range session {
		s := subjects[i]
		in := instance{Store: s.store, Jobs: w.jobs, Period: w.period, Offset: turnOffset(w.period, turn, len(session)), Spread: s.due == dueSpread}
		if s.due == dueNever {
			in.Period = 0
			in.Offset = 0
		}
		trials = append(trials, &trial{result: result{subject: s, workload: w, rounds: 1}, index: i, template: in})
	}
	defer forEach(ctx, trials, func(t *trial, _ context.Context) error {
		t.stop(err != nil)
		return nil
	})

	if err := forEach(ctx, trials, (*trial).launch); err != nil {
		return nil, err
	}
	if err := forEach(ctx, trials, (*trial).measure); err != nil {
		return nil, err
	}

	for _, t := range trials {
		results = append(results, t.result)
	}
	return results, nil
}

// forEach calls f for all trials concurrently, and returns their errors.
func forEach(ctx context.Context, trials []*trial, f func(*trial, context.Context) error) error {
	errs := make([]error, len(trials))
	var wg sync.WaitGroup
	for i, t := range trials {
		wg.Go(func() {
			if err := f(t, ctx); err != nil {
				errs[i] = fmt.Errorf("%s: %w", t.id(), err)
			}
		})
	}

	wg.Wait()
	return errors.Join(errs...)
}

// launch starts the server and the instances, and waits until the scheduler is ready.
func (t *trial) launch(ctx context.Context) (err error) {
	if t.server, err = serve(ctx, t.subject.store); err != nil {
		return err
	}
	t.template.Addr = t.server.Addr()

	if t.fill != nil {
		if err := t.fill(ctx, t.template, t.workload.period); err != nil {
			return err
		}
	}

	t.group, err = launchAll(ctx, t.index, t.template)
	if err != nil || t.due.isLight() {
		return err
	}
	return t.group.awaitFirstSlot(ctx, t.template)
}

// measure waits for the warm-up, and stores the measurements of the following slots in t.result.
func (t *trial) measure(ctx context.Context) (err error) {
	switch t.due {
	case dueTogether:
		err = t.measureTogether(ctx)
	case dueInSlowdown:
		err = t.measureSlowdown(ctx)
	default:
		err = t.measureLight(ctx)
	}

	if err == nil && t.fill != nil {
		t.store.rows, err = countHistory(ctx, t.server.Addr())
	}
	return err
}

// slotAfterWarmUp returns the first slot to measure, if the warm-up starts now.
func (t *trial) slotAfterWarmUp() time.Time {
	w := t.workload
	// Skip at least one more slot. The first may have been a catch-up, which opens only a few
	// connections.
	lastSlot := t.template.slot(0, time.Now().Add(sampleLead+w.period/2))
	return lastSlot.Add(time.Duration(1+w.warmSlots) * w.period)
}

// measureTogether measures from shortly before one slot until shortly before a later slot.
func (t *trial) measureTogether(ctx context.Context) error {
	w := t.workload
	first := t.slotAfterWarmUp()

	load0, cpu0, err := t.group.sampleBefore(ctx, t.server, first)
	if err != nil {
		return err
	}
	load1, cpu1, err := t.group.sampleBefore(ctx, t.server, first.Add(time.Duration(w.slots)*w.period))
	if err != nil {
		return err
	}

	t.store = load1.minus(load0)
	t.instanceCPU = cpu1 - cpu0
	t.counts, err = t.group.count(w, first)
	return err
}

// measureLight measures a light workload. Any whole number of periods
// contains the same runs, so the measurement can begin at any time. Reading the server's counters
// costs a noticeable share of such a load, so the cost of one reading is subtracted.
func (t *trial) measureLight(ctx context.Context) (err error) {
	w := t.workload
	first := time.Now().Add(time.Duration(w.warmSlots) * w.period)

	// The first two readings follow each other directly, so their difference is the cost of one.
	var loads [3]load
	for i, at := range []time.Time{first, first, first.Add(time.Duration(w.slots) * w.period)} {
		sleepUntil(ctx, at)
		if loads[i], err = t.server.load(ctx); err != nil {
			return err
		}
	}

	calibration := loads[0]
	before, after := loads[1], loads[2]
	t.store = after.minus(before)
	t.readingCost = before.cpu - calibration.cpu
	t.store.cpu -= t.readingCost
	if t.due != dueNever {
		t.counts, err = t.group.count(w, first)
	}
	return err
}

// stop stops the instances and removes the server.
func (t *trial) stop(failed bool) {
	t.group.stop()
	if failed || t.lost > 0 {
		t.group.printStderr()
	}
	if t.server != nil {
		t.server.close()
	}
}

// group holds the instances of a subject.
type group []*process

// launchAll starts the instances of a subject, and waits until all are ready.
func launchAll(ctx context.Context, subject int, in instance) (g group, err error) {
	for in.Index = range subjects[subject].instances {
		p, err := launch(ctx, childConfig{Subject: subject, Instance: in})
		if err != nil {
			return g, err
		}
		g = append(g, p)
		time.Sleep(launchInterval)
	}

	for _, p := range g {
		var r ready
		if err := p.read(&r); err != nil {
			return g, err
		}
		p.pids = r.PIDs
	}
	return g, nil
}

// awaitFirstSlot waits until most jobs have run in one slot, and returns shortly before the next slot. It
// does not wait for all jobs, because some schedulers lose runs.
func (g group) awaitFirstSlot(ctx context.Context, in instance) error {
	for range maxStartupSlots {
		next := in.slot(0, time.Now().Add(sampleLead)).Add(in.Period)
		sleepUntil(ctx, next.Add(-sampleLead))
		starts, err := g.starts()
		if err != nil {
			return err
		}

		oneSlot := workload{jobs: in.Jobs, period: in.Period, slots: 1}
		if c := count(starts, oneSlot, next.Add(-in.Period)); c.lost < in.Jobs/2 {
			return nil
		}
	}

	return fmt.Errorf("most jobs did not run in any of the first %d slots; use fewer jobs, or measure on an idle machine", maxStartupSlots)
}

// sampleBefore reads the counters of the store and the instances shortly before slot.
func (g group) sampleBefore(ctx context.Context, s *server, slot time.Time) (l load, cpu time.Duration, err error) {
	sleepUntil(ctx, slot.Add(-sampleLead))
	for _, p := range g {
		one, err := readCPU(p.pids)
		if err != nil {
			return l, cpu, err
		}
		cpu += one
	}

	l, err = s.load(ctx)
	if err == nil && time.Now().After(slot) {
		err = fmt.Errorf("sampling took longer than %v and overlapped the next slot; measure on an idle machine", sampleLead)
	}
	return l, cpu, err
}

// starts returns the handler starts of all instances since the previous call.
func (g group) starts() (all []start, err error) {
	for _, p := range g {
		s, err := p.starts()
		if err != nil {
			return nil, err
		}
		all = append(all, s...)
	}
	return all, nil
}

// count summarizes the slots from first on. It waits up to one more period for late starts.
func (g group) count(w workload, first time.Time) (c counts, err error) {
	var all []start
	for end := time.Now().Add(w.period); ; time.Sleep(time.Second) {
		starts, err := g.starts()
		if err != nil {
			return c, err
		}

		all = append(all, starts...)
		c = count(all, w, first)
		if c.lost == 0 || time.Now().After(end) {
			return c, nil
		}
	}
}

func (g group) stop() {
	for _, p := range g {
		p.in.Close()
	}
	for _, p := range g {
		p.stop()
	}
}

// printStderr prints the end of each instance's stderr. The instances must have exited.
func (g group) printStderr() {
	const maxBytes = 12 << 10 // for all instances
	for i, p := range g {
		if output := p.errors.String(); output != "" {
			fmt.Fprintf(os.Stderr, "last output of instance %d:\n%s\n", i, output[max(0, len(output)-maxBytes/len(g)):])
		}
	}
}

func sleepUntil(ctx context.Context, t time.Time) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Until(t)):
	}
}

// measureIdle starts a child process with idle jobs and returns their cost.
func measureIdle(ctx context.Context, i, jobs int) (cost waits, err error) {
	addr := ""
	if store := idleSubjects[i].store; store != "" {
		s, err := serve(ctx, store)
		if err != nil {
			return cost, err
		}
		defer s.close()
		addr = s.Addr()
	}

	p, err := launch(ctx, childConfig{Subject: i, Waiting: true, Instance: instance{Store: idleSubjects[i].store, Addr: addr, Jobs: jobs}})
	if err != nil {
		return cost, err
	}
	defer p.stop()
	return cost, p.read(&cost)
}
