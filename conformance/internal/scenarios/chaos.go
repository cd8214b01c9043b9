package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// chaosJobs is how many jobs the instances share.
const chaosJobs = 50

// Chaos injects random faults for the given length of time. It kills, freezes, stops and restarts
// instances, kills their plugins, cuts their links, and restarts the store. Then it stops all
// instances, starts one, and checks the record against invariants.
//
// The seed determines the faults and their timing, as far as real processes allow. Nothing else may
// use the stage during the call. A non-nil error means that the play could not be completed.
func (st *Stage) Chaos(ctx context.Context, t Timing, length time.Duration, seed uint64) (*ChaosResult, error) {
	c := &chaos{rng: rand.New(rand.NewPCG(seed, 0)), length: length}
	c.hosts = lanes[:3+c.rng.IntN(3)] // three to five instances
	s := &Scenario{
		Jobs:   c.jobs,
		Breaks: pick(st.server != nil, BreaksLink, BreaksNothing),
		Host:   func(_ string, h *hostprog.Config, _ Timing) { h.History = store.MaxHistory },
	}
	var err error
	if c.Play, err = st.open(ctx, s, t, 3*time.Second); err != nil {
		return nil, err
	}

	longestStall := watchStalls()
	longestResponse := c.watchStore()
	err = c.injectFaults()
	late, endErr := c.recoverAndDrain()

	r := &ChaosResult{Backend: st.Name, Seed: seed, Length: length, Hosts: len(c.hosts)}
	r.Record, r.Err = c.Play.end()
	r.stall = max(longestStall(), longestResponse())
	r.evaluate(c.dir, late)
	return r, errors.Join(err, endErr, c.Play.close())
}

// chaos is a play whose faults are drawn at random.
type chaos struct {
	*Play
	rng           *rand.Rand
	length        time.Duration
	hosts         []string        // the lanes that take part
	undo          []pendingRepair // sorted by time
	nextStoreKill time.Time       // earliest time at which the store may be killed again
}

// pendingRepair is the scheduled end of an injected fault.
type pendingRepair struct {
	at time.Time
	do func() error
}

// jobs returns jobs that are due every 1 to 10 seconds. Their handlers take less than a lease, so
// nothing is running two leases after the last slot.
func (c *chaos) jobs(Timing) []hostprog.Job {
	var jobs []hostprog.Job
	for i := range chaosJobs {
		every := time.Duration(1+c.rng.IntN(10)) * time.Second
		jobs = append(jobs, hostprog.Job{
			Name:    fmt.Sprintf("job %02d", i),
			Every:   every,
			Count:   max(int(c.length/every), 1),
			Takes:   100*time.Millisecond + time.Duration(c.rng.Int64N(int64(2400*time.Millisecond))),
			Overlap: pick(i%5 == 0, "allow", "skip"),
		})
	}
	return jobs
}

// between returns a random duration in [lower, upper).
func (c *chaos) between(lower, upper time.Duration) time.Duration {
	return lower + time.Duration(c.rng.Int64N(int64(upper-lower)))
}

// injectFaults starts the instances and injects random faults until c.length has elapsed.
func (c *chaos) injectFaults() error {
	for _, lane := range c.hosts {
		if err := c.start(lane); err != nil {
			return err
		}
	}
	if err := c.sleep(c.rec.Zero); err != nil {
		return err
	}

	c.nextStoreKill = c.rec.Zero.Add(10 * time.Second)
	nextFault := time.Now()
	for end := c.rec.Zero.Add(c.length); time.Now().Before(end); {
		now := time.Now()
		for ; len(c.undo) > 0 && now.After(c.undo[0].at); c.undo = c.undo[1:] {
			if err := c.undo[0].do(); err != nil {
				return err
			}
		}

		if now.After(nextFault) {
			lane := c.hosts[c.rng.IntN(len(c.hosts))]
			if err := c.injectFault(lane); err != nil {
				return err
			}
			nextFault = now.Add(c.between(200*time.Millisecond, 1500*time.Millisecond))
		}

		if err := c.sleep(now.Add(20 * time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}

func (c *chaos) later(after time.Duration, do func() error) {
	c.undo = append(c.undo, pendingRepair{at: time.Now().Add(after), do: do})
	slices.SortFunc(c.undo, func(a, b pendingRepair) int { return a.at.Compare(b.at) })
}

// injectFault applies one random fault to the lane's instance or to the store. If the instance has
// exited, injectFault restarts it instead.
func (c *chaos) injectFault(lane string) error {
	h := c.Play.hosts[lane]
	if h.IsGone(0) {
		return c.start(lane)
	}
	if h.frozen {
		return nil
	}

	// The thresholds are cumulative percentages. The remainder injects no fault.
	switch n := c.rng.IntN(100); {
	case n < 20:
		return c.kill(h)
	case n < 45:
		length := c.between(200*time.Millisecond, 2*c.rec.Timing.Lease)
		c.later(length, func() error { return c.thaw(h) })
		return c.freeze(h)
	case n < 60:
		return c.stop(h)
	case n < 72:
		_ = killPlugin(lane).Do(c.Play) // it may just have died
	case n < 87 && c.proxies[lane] != nil:
		length := c.between(200*time.Millisecond, 2*c.rec.Timing.Lease)
		c.later(length, func() error { return restoreLink(lane).Do(c.Play) })
		return cut(lane).Do(c.Play)
	case n < 92 && c.stage.server != nil && time.Now().After(c.nextStoreKill):
		length := c.between(0, c.rec.Timing.Lease)
		err := c.perform(script(storeDown(), after(length), storeUp()))
		c.nextStoreKill = time.Now().Add(20 * time.Second)
		return err
	}
	return nil
}

// recoverAndDrain ends all faults, stops all instances and starts one. It waits for two leases,
// plus Timing.Margin if necessary, and returns the runs that are still unfinished.
func (c *chaos) recoverAndDrain() (late []store.UnfinishedRun, err error) {
	var errs []error
	for _, u := range c.undo {
		errs = append(errs, u.do())
	}
	errs = append(errs, c.stopAll())
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}

	if err := start("A").Do(c.Play); err != nil {
		return nil, err
	}

	startTime := time.Now()
	if err := c.sleep(startTime.Add(2 * c.rec.Timing.Lease)); err != nil {
		return nil, err
	}
	if c.stage.Kind != store.KindLease {
		return nil, nil // a claim-only store cannot list unfinished runs
	}

	for {
		if late, err = c.unfinished(); err != nil {
			return nil, err
		}
		if len(late) == 0 || time.Since(startTime) > 2*c.rec.Timing.Lease+c.rec.Timing.Margin {
			return late, nil
		}
		if err := c.sleep(time.Now().Add(200 * time.Millisecond)); err != nil {
			return nil, err
		}
	}
}
