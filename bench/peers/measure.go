package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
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
	template    instance      // the parameters that all instances share
	statements  [][]string    // of the last round of a light load; see topStatements
	store       load          // during the measured slots
	instanceCPU time.Duration // of all instances during the measured slots
	readingCost time.Duration // CPU time that measureLight subtracted from store
	recoveries  []recovery    // one per round of a slowdown
	rounds      int           // number of rounds; the other fields are sums, except longest
}

// plus adds another round of the subject.
func (r result) plus(s result) result {
	return result{
		subject:    s.subject,
		workload:   s.workload,
		template:   s.template,
		statements: s.statements,
		counts: counts{
			runs:    r.runs + s.runs,
			retries: r.retries + s.retries,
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
	server *server
	group  group
}

// measure runs one round of the workload on the subjects of a session; see planSessions. No subject
// is measured before all have started, and none stops before all are measured.
func measure(ctx context.Context, session []subject, w workload) (results []result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var trials []*trial
	for turn, s := range session {
		in := w.instanceOf(s, turnOffset(w.period, turn, len(session)))
		trials = append(trials, &trial{result: result{subject: s, workload: w, template: in, rounds: 1}})
	}
	defer forEach(ctx, trials, func(t *trial, _ context.Context) error {
		t.stop(err != nil)
		return nil
	})

	if err := forEach(ctx, trials, (*trial).start); err != nil {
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

// fills limits how many stores are filled concurrently, because their calls would otherwise time out.
var fills = make(chan struct{}, runtime.NumCPU())

// start starts the server and the instances, and waits until the scheduler is ready.
func (t *trial) start(ctx context.Context) (err error) {
	if t.server, err = serve(ctx, t.subject.store); err != nil {
		return err
	}
	t.template.Addr = t.server.Addr()

	// A child process fills the store, so that the build under test sets it up.
	if t.hasHistory() {
		fills <- struct{}{}
		err := t.runTask(ctx, taskFill, t.template, &ready{})
		<-fills
		if err != nil {
			return err
		}
	}

	t.group, err = launchAll(ctx, t.subject, t.template)
	if err != nil || t.due == dueLight {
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

	if err == nil && t.hasUpkeep() {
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
	end := first.Add(time.Duration(w.slots) * w.period)

	load0, cpu0, err := t.group.sampleBefore(ctx, t.server, first)
	if err != nil {
		return err
	}
	load1, cpu1, err := t.group.sampleBefore(ctx, t.server, end)
	if err != nil {
		return err
	}

	t.store = load1.minus(load0)
	t.instanceCPU = cpu1 - cpu0
	t.counts, err = t.group.count(ctx, t.template, first, end, w.period)
	return err
}

// measureLight measures a light load for whole minutes. Any minute contains about the same number of
// runs, so the measurement can begin at any time. Reading the server's counters costs a noticeable share
// of such a load, so the cost of one reading is subtracted.
func (t *trial) measureLight(ctx context.Context) (err error) {
	w := t.workload
	sleepUntil(ctx, time.Now().Add(time.Duration(w.warmSlots)*w.period))
	if err := t.server.resetStatements(ctx); err != nil {
		return err
	}

	// The first two readings follow each other directly, so their difference is the cost of one.
	calibration, err := t.readLoad(ctx)
	if err != nil {
		return err
	}
	first := time.Now()
	before, err := t.readLoad(ctx)
	if err != nil {
		return err
	}

	end := first.Add(time.Duration(w.slots) * w.period)
	sleepUntil(ctx, end)
	after, err := t.readLoad(ctx)
	if err != nil {
		return err
	}

	t.store = after.minus(before)
	t.readingCost = before.cpu - calibration.cpu
	t.store.cpu -= t.readingCost
	if t.statements, err = t.server.topStatements(ctx); err != nil || t.instances == 0 {
		return err
	}

	t.counts, err = t.group.count(ctx, t.template, first, end, w.period)
	return err
}

// readLoad reads the store's counters. SQLite has no server, so its CPU time is that of the plugin processes.
func (t *trial) readLoad(ctx context.Context) (l load, err error) {
	if t.subject.store != "sqlite" {
		return t.server.load(ctx)
	}

	var plugins []int
	for _, p := range t.group {
		plugins = append(plugins, p.pids[1:]...)
	}
	l.cpu, err = readCPU(plugins)
	return l, err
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
func launchAll(ctx context.Context, s subject, in instance) (g group, err error) {
	task := taskRun
	if s.due == dueLight {
		task = taskLight
	}

	for in.Index = range s.instances {
		p, err := s.launch(ctx, task, in)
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
		next := in.slot(0, time.Now().Add(sampleLead)).Add(period)
		sleepUntil(ctx, next.Add(-sampleLead))
		starts, err := g.starts()
		if err != nil {
			return err
		}

		if c := count(starts, in, next.Add(-period), next); c.lost < in.Mix.jobs()/2 {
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

// count summarizes the slots from first until just before end. It waits up to timeout for late starts.
func (g group) count(ctx context.Context, in instance, first, end time.Time, timeout time.Duration) (c counts, err error) {
	var all []start
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Second) {
		starts, err := g.starts()
		if err != nil {
			return c, err
		}

		all = append(all, starts...)
		c = count(all, in, first, end)
		if c.lost == 0 || time.Now().After(deadline) {
			return c, ctx.Err()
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
func measureIdle(ctx context.Context, s subject, jobs int) (cost waits, err error) {
	in := instance{Store: s.store, Mix: mix{{Jobs: jobs}}}
	if s.store != "" {
		server, err := serve(ctx, s.store)
		if err != nil {
			return cost, err
		}
		defer server.close()
		in.Addr = server.Addr()
	}

	err = s.runTask(ctx, taskIdle, in, &cost)
	return cost, err
}
