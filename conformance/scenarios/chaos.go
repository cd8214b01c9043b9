package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// chaosJobs is how many jobs the instances share.
const chaosJobs = 50

// Chaos breaks things at random for so long: instances are killed, frozen, stopped
// and started again, their plugins killed, their links cut, the store killed and
// started again. Then all stop, one starts, and what happened is judged by rules. The
// seed decides what is done and when, as far as real processes can be told. The stage
// must not be played on by others meanwhile. The error says that it could not be
// played to its end.
func (st *Stage) Chaos(ctx context.Context, t Timing, length time.Duration, seed uint64) (*ChaosResult, error) {
	c := &chaos{rng: rand.New(rand.NewPCG(seed, 0)), length: length}
	c.hosts = lanes[:3+c.rng.IntN(3)]
	s := &Scenario{
		Jobs: c.jobs, Breaks: pick(st.server != nil, BreaksLink, BreaksNothing),
		Host: func(_ string, h *hostprog.Config, _ Timing) { h.History = store.MaxHistory },
	}
	var err error
	if c.Play, err = st.open(ctx, s, t, 3*time.Second); err != nil {
		return nil, err
	}
	longestStall := watchStalls()
	err = c.rage()
	late, endErr := c.calm()
	r := &ChaosResult{Backend: st.Name, Seed: seed, Length: length, Hosts: len(c.hosts)}
	r.Record, r.Err = c.Play.end()
	r.stall = longestStall()
	r.judge(c.dir, late)
	return r, errors.Join(err, endErr, c.Play.close())
}

type chaos struct {
	*Play
	rng    *rand.Rand
	length time.Duration
	hosts  []string
	undo   []undoing
	store  time.Time // when it may be killed next
}

// undoing is something that was broken and is mended later.
type undoing struct {
	at time.Time
	do func() error
}

// jobs are due every 1 to 10 seconds, and end before a lease does, so that after two
// leases without new slots nothing runs.
func (c *chaos) jobs(Timing) []hostprog.Job {
	var jobs []hostprog.Job
	for i := range chaosJobs {
		every := time.Duration(1+c.rng.IntN(10)) * time.Second
		jobs = append(jobs, hostprog.Job{
			Name: fmt.Sprintf("job %02d", i), Every: every, Count: max(int(c.length/every), 1),
			Takes:   100*time.Millisecond + time.Duration(c.rng.Int64N(int64(2400*time.Millisecond))),
			Overlap: pick(i%5 == 0, "allow", "skip"),
		})
	}
	return jobs
}

// between is a random duration.
func (c *chaos) between(least, most time.Duration) time.Duration {
	return least + time.Duration(c.rng.Int64N(int64(most-least)))
}

// rage breaks things until the time is over.
func (c *chaos) rage() error {
	for _, lane := range c.hosts {
		if err := c.start(lane); err != nil {
			return err
		}
	}
	if err := c.sleep(c.rec.Zero); err != nil {
		return err
	}
	c.store = c.rec.Zero.Add(10 * time.Second)
	next := time.Now()
	for end := c.rec.Zero.Add(c.length); time.Now().Before(end); {
		now := time.Now()
		for ; len(c.undo) > 0 && now.After(c.undo[0].at); c.undo = c.undo[1:] {
			if err := c.undo[0].do(); err != nil {
				return err
			}
		}
		if now.After(next) {
			if err := c.strike(c.hosts[c.rng.IntN(len(c.hosts))]); err != nil {
				return err
			}
			next = now.Add(c.between(200*time.Millisecond, 1500*time.Millisecond))
		}
		if err := c.sleep(now.Add(20 * time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}

func (c *chaos) later(after time.Duration, do func() error) {
	c.undo = append(c.undo, undoing{time.Now().Add(after), do})
	slices.SortFunc(c.undo, func(a, b undoing) int { return a.at.Compare(b.at) })
}

// strike does something to an instance, or to the store. One that is dead is started.
func (c *chaos) strike(lane string) error {
	h := c.Play.hosts[lane]
	if h.IsGone(0) {
		return c.start(lane)
	}
	if h.frozen {
		return nil
	}
	switch n := c.rng.IntN(100); {
	case n < 20:
		return c.kill(h)
	case n < 45:
		c.later(c.between(200*time.Millisecond, 2*c.rec.Timing.Lease), func() error { return c.thaw(h) })
		return c.freeze(h)
	case n < 60:
		return c.stop(h)
	case n < 72:
		_ = killPlugin(lane).Do(c.Play) // it may just have died
	case n < 87 && c.proxies[lane] != nil:
		c.later(c.between(200*time.Millisecond, 2*c.rec.Timing.Lease), func() error { return mend(lane).Do(c.Play) })
		return cut(lane).Do(c.Play)
	case n < 92 && c.stage.server != nil && time.Now().After(c.store):
		err := c.perform(script(storeDown(), after(c.between(0, c.rec.Timing.Lease)), storeUp()))
		c.store = time.Now().Add(20 * time.Second)
		return err
	}
	return nil
}

// calm mends everything, stops all, starts one, and waits two leases, and the margin
// if need be. Late are the runs that are unfinished then.
func (c *chaos) calm() (late []store.UnfinishedRun, err error) {
	var errs []error
	for _, u := range c.undo {
		errs = append(errs, u.do())
	}
	if err := errors.Join(append(errs, c.stopAll())...); err != nil {
		return nil, err
	}
	if err := start("A").Do(c.Play); err != nil {
		return nil, err
	}
	began := time.Now()
	for until := time.Now().Add(2 * c.rec.Timing.Lease); ; until = time.Now().Add(200 * time.Millisecond) {
		if err := c.sleep(until); err != nil || c.stage.Kind != store.KindLease {
			return nil, err
		}
		if late, err = c.unfinished(); err != nil {
			return nil, err
		}
		if len(late) == 0 || time.Since(began) > 2*c.rec.Timing.Lease+c.rec.Timing.Margin {
			return late, nil
		}
	}
}
