// Package window measures how long a store remembers that a slot was granted, by age
// and by count: a slot is claimed and finished, the store is filled, and the slot is
// claimed again. An answer other than won means that the store remembered.
//
// What it finds is held against what the plugin declares, and, by package jobsfile,
// against the timing rules of the jobs that are to run there.
package window

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// Sample is one slot that was claimed twice.
type Sample struct {
	Age        time.Duration // aimed at, between the claims; 0: at once
	Runs       int           // newer runs of the job between the claims
	Remembered bool
	Verdict    store.Verdict // of the second claim
	// AtLeast and AtMost bound the time between the two steps in the store, by this
	// machine's clock: a store that remembered did so for AtLeast, one that forgot did
	// not for AtMost.
	AtLeast time.Duration
	AtMost  time.Duration
}

// MarshalJSON writes each duration twice: in seconds, like all JSON of the command, and in
// nanoseconds under the name that the first release used.
func (s Sample) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Age        float64       `json:"ageSeconds"`
		Runs       int           `json:"runs"`
		Remembered bool          `json:"remembered"`
		Verdict    store.Verdict `json:"verdict"`
		AtLeast    float64       `json:"atLeastSeconds"`
		AtMost     float64       `json:"atMostSeconds"`

		AgeNanoseconds     time.Duration `json:"age"`
		AtLeastNanoseconds time.Duration `json:"atLeast"`
		AtMostNanoseconds  time.Duration `json:"atMost"`
	}{s.Age.Seconds(), s.Runs, s.Remembered, s.Verdict, s.AtLeast.Seconds(), s.AtMost.Seconds(), s.Age, s.AtLeast, s.AtMost})
}

// Probe measures one store.
type Probe struct {
	Store  store.Store
	Prefix string // of the names of all jobs that are made, so that they are nobody's
	// Claimant names the instance that claims.
	Claimant string
	// Fresh, if not nil, opens the store once more, as an instance does that starts now.
	// Each second claim goes through one of its own: who asked the first time may
	// remember by itself what the store forgot.
	Fresh func(context.Context) (Fresh, error)
	// Load is how many runs of each of some other jobs are claimed between two claims of a
	// slot: a store that keeps a bounded number of all of them would forget. Default: one
	// run of each of 50 jobs.
	Load []int
	// Progress, if not nil, is told what is being done, and how long it takes.
	Progress func(text string)
	// Sleep waits until t, or until ctx is done. Default: real time.
	Sleep func(ctx context.Context, t time.Time) error
}

// Fresh is a store that was opened for one claim.
type Fresh interface {
	store.Store
	Close() error
}

// StartError says that a store, which works for who opened it before, can't be opened
// any more.
type StartError struct{ Err error }

func (e *StartError) Error() string { return "no new instance can start: " + e.Err.Error() }
func (e *StartError) Unwrap() error { return e.Err }

// FullError says that a store took no more runs.
type FullError struct {
	Runs int // that it took of the load
	Err  error
}

func (e *FullError) Error() string {
	return fmt.Sprintf("after %d runs of other jobs it took no more: %v", e.Runs, e.Err)
}
func (e *FullError) Unwrap() error { return e.Err }

// fill claims the load.
func (p Probe) fill(ctx context.Context) error {
	load := p.Load
	if load == nil {
		load = slices.Repeat([]int{1}, 50)
	}
	total := 0
	for _, n := range load {
		total += n
	}
	p.say("claiming %d runs of other jobs, to fill the store", total)
	done := 0
	for i, n := range load {
		if err := p.many(ctx, p.job("filler", i), time.Now().UnixMilli()-int64(n), n); err != nil {
			if errors.Is(err, store.ErrNotApplied) && ctx.Err() == nil {
				return &FullError{done, err}
			}
			return err
		}
		done += n
	}
	return nil
}

// launch is how long before its claim a store is opened anew.
const launch = time.Second

// ByAge claims one slot for each age, of a job of its own, fills the store, and claims
// each slot again when it is that old. It takes as long as the greatest age.
func (p Probe) ByAge(ctx context.Context, ages []time.Duration) ([]Sample, error) {
	samples := make([]Sample, len(ages))
	base := time.Now().UnixMilli()
	first := make([]call, len(ages))
	for i := range ages {
		var err error
		if first[i], err = p.run(ctx, p.job("age", i), base); err != nil {
			return nil, err
		}
	}
	if err := p.fill(ctx); err != nil {
		return nil, err
	}
	for i, age := range ages {
		p.say("waiting to claim a slot of age %v again", age)
		s, err := p.again(ctx, p.job("age", i), base, first[i], first[i].returned.Add(age))
		if err != nil {
			return nil, err
		}
		s.Age = age
		samples[i] = s
	}
	return samples, nil
}

// ByCount runs, for each count, a slot and so many newer ones of the same job, and
// claims the first again.
func (p Probe) ByCount(ctx context.Context, counts []int) ([]Sample, error) {
	samples := make([]Sample, 0, len(counts))
	for i, n := range counts {
		p.say("claiming a slot again after %d newer runs", n)
		job := p.job("count", i)
		// The newest slot is now: none is in the future, and a store that refuses what is
		// too early refuses none.
		base := time.Now().UnixMilli() - int64(n)
		first, err := p.run(ctx, job, base)
		if err != nil {
			return nil, err
		}
		if err := p.many(ctx, job, base, n); err != nil {
			return nil, err
		}
		s, err := p.again(ctx, job, base, first, time.Now())
		if err != nil {
			return nil, err
		}
		s.Runs = n
		samples = append(samples, s)
	}
	return samples, nil
}

// many runs n newer slots of a job, some at a time: in the order of their slots, as far
// as a lease backend must have it, and fast enough for thousands.
func (p Probe) many(ctx context.Context, job string, base int64, n int) error {
	const atOnce = 16
	for from := 1; from <= n; from += atOnce {
		var some errgroup.Group
		for slot := from; slot <= min(from+atOnce-1, n); slot++ {
			some.Go(func() error { _, err := p.tryRun(ctx, job, base+int64(slot)); return err })
		}
		if err := some.Wait(); err != nil {
			return err
		}
	}
	return nil
}

func (p Probe) job(kind string, i int) string { return fmt.Sprintf("%s/%s-%d", p.Prefix, kind, i) }

func (p Probe) say(format string, args ...any) {
	if p.Progress != nil {
		p.Progress(fmt.Sprintf(format, args...))
	}
}

func (p Probe) sleep(ctx context.Context, until time.Time) error {
	if p.Sleep != nil {
		return p.Sleep(ctx, until)
	}
	return wait.For(ctx, time.Until(until))
}

// call is when a claim was sent and answered, and how.
type call struct {
	id             store.ClaimID
	sent, returned time.Time
	store.ClaimAnswer
}

// run claims a slot, which must be granted, and finishes it.
func (p Probe) run(ctx context.Context, job string, slot int64) (call, error) {
	won, err := p.tryRun(ctx, job, slot)
	if err == nil && won.Verdict != store.VerdictWon {
		err = fmt.Errorf("the first claim of job %q, slot %d, is answered %v; want won: is the namespace in use?", job, slot, won.Verdict)
	}
	return won, err
}

// tryRun claims a slot, and finishes it if it is granted.
func (p Probe) tryRun(ctx context.Context, job string, slot int64) (call, error) {
	c, err := p.claim(ctx, job, slot)
	if err != nil || c.Verdict != store.VerdictWon {
		return c, err
	}
	_, err = p.Store.Finish(ctx, store.FinishRequest{Job: job, Slot: slot, Token: c.Token, ID: c.id, Outcome: store.OutcomeSuccess})
	if err != nil {
		err = fmt.Errorf("finish of job %q, slot %d: %w", job, slot, err)
	}
	return c, err
}

// again claims a slot for the second time, when it is due.
func (p Probe) again(ctx context.Context, job string, slot int64, first call, due time.Time) (Sample, error) {
	if p.Fresh != nil {
		if err := p.sleep(ctx, due.Add(-launch)); err != nil {
			return Sample{}, err
		}
		fresh, err := p.Fresh(ctx)
		if err != nil {
			if ctx.Err() == nil {
				err = &StartError{err}
			}
			return Sample{}, err
		}
		defer fresh.Close()
		p.Store = fresh
	}
	if err := p.sleep(ctx, due); err != nil {
		return Sample{}, err
	}
	c, err := p.claim(ctx, job, slot)
	return Sample{
		Remembered: c.Verdict != store.VerdictWon,
		Verdict:    c.Verdict,
		AtLeast:    c.sent.Sub(first.returned),
		AtMost:     c.returned.Sub(first.sent),
	}, err
}

// tries is how often a claim without an answer is sent, with the same claim id.
const tries = 5

func (p Probe) claim(ctx context.Context, job string, slot int64) (c call, err error) {
	req := store.ClaimRequest{
		Job: job, Slot: slot, ID: store.NewClaimID(), Instance: p.Claimant, Reason: store.ReasonScheduled,
		Lease: time.Minute, MaxEarly: time.Hour, MaxLate: 24 * time.Hour, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 1,
	}
	c.id, c.sent = req.ID, time.Now()
	for range tries {
		c.ClaimAnswer, err = p.Store.Claim(ctx, req)
		c.returned = time.Now()
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		err = fmt.Errorf("claim of job %q, slot %d: %w", job, slot, err)
	}
	return c, err
}

// Bounds are what samples say of a memory.
type Bounds struct {
	// Remembered is the greatest age, or count, at which every sample so far was
	// remembered.
	Remembered float64
	// Forgot is the smallest at which one was forgotten; +Inf if none was.
	Forgot float64
}

// AgeBounds returns the bounds in seconds.
func AgeBounds(samples []Sample) Bounds {
	return bounds(samples, func(s Sample) (float64, float64) { return s.AtLeast.Seconds(), s.AtMost.Seconds() })
}

// CountBounds returns the bounds in runs of a job: the one that is asked for, and the
// newer ones.
func CountBounds(samples []Sample) Bounds {
	return bounds(samples, func(s Sample) (float64, float64) { return float64(s.Runs + 1), float64(s.Runs + 1) })
}

func bounds(samples []Sample, of func(Sample) (low, high float64)) Bounds {
	b := Bounds{Forgot: math.Inf(1)}
	for _, s := range samples {
		if _, high := of(s); !s.Remembered {
			b.Forgot = min(b.Forgot, high)
		}
	}
	for _, s := range samples {
		if low, _ := of(s); s.Remembered && low < b.Forgot {
			b.Remembered = max(b.Remembered, low)
		}
	}
	return b
}
