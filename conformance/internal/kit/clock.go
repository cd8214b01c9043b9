package kit

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// maxClockLag is how far behind the local clock the store's clock may be. A virtual machine that
// slept can be days behind, but a greater difference is more likely a time in the wrong unit.
const maxClockLag = 30 * 24 * time.Hour

// measureSkew returns how far the store's clock is ahead of the local clock, or 0 if the store does
// not report its time. The job must be unused.
func (s *Suite) measureSkew(ctx context.Context, from store.Store, job string) time.Duration {
	if s.description.Clock != store.ClockStore {
		return 0
	}

	var response any
	var err error
	if s.description.History {
		response, err = from.History(ctx, store.HistoryRequest{Job: job, Limit: 1})
	} else {
		// Only the response to a write has the time. This claim is late, so it stores nothing.
		slot := time.Now().Add(-2 * maxClockLag).Truncate(time.Second)
		response, err = from.Claim(ctx, store.ClaimRequest{
			Job:         job,
			Slot:        slot.UnixMilli(),
			ID:          store.NewClaimID(),
			Instance:    "conformance",
			Reason:      store.ReasonScheduled,
			Lease:       Long,
			Overlap:     store.OverlapSkip,
			MaxAttempts: 1,
			HistorySize: 1,
		})
	}

	now := storeTime(response)
	if err != nil || now <= 0 {
		return 0
	}
	return time.Until(store.Time(now)).Round(time.Second)
}

// firstSlot returns a slot that is at least two hours old on both the local clock and the store's.
func firstSlot(skew time.Duration) int64 {
	now := time.Now()
	if -maxClockLag < skew && skew < 0 {
		now = now.Add(skew)
	}
	return now.Add(-2 * time.Hour).Truncate(time.Second).UnixMilli()
}

// storeTime returns the Now of a response about runs or pauses, or 0 for any other value.
func storeTime(response any) int64 {
	switch a := response.(type) {
	case store.ClaimAnswer:
		return a.Now
	case store.HeartbeatAnswer:
		return a.Now
	case store.FinishAnswer:
		return a.Now
	case store.UnfinishedAnswer:
		return a.Now
	case store.HistoryAnswer:
		return a.Now
	case store.JobsAnswer:
		return a.Now
	case store.PauseAnswer:
		return a.Now
	}
	return 0
}

// maxClockRate separates a fast clock from a jump, which occurs when a check sets the clock or a
// plugin mixes two clocks or time zones.
const maxClockRate = 3

// clockDrift measures how much the store's clock gains on the local clock during a check. Latency
// can hide a gain, but cannot produce one. A clockDrift is safe for concurrent use.
type clockDrift struct {
	mu sync.Mutex
	// The store's clock showed at most storeNow at the local time called. Of all responses so far,
	// this is the tightest bound. storeNow is 0 before the first response.
	storeNow int64
	called   time.Time
	gain     time.Duration // the greatest amount by which a response exceeded the bound
}

// record updates the measurement with the response to a call.
func (d *clockDrift) record(span Span, response any) {
	now := storeTime(response)
	mayBeRounded := now%1000 == 0 // a clock that is read in whole seconds only appears to gain
	if now <= 0 || mayBeRounded {
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	// If the store's clock advanced less than the local clock, this response is a tighter bound.
	isFirst := d.storeNow == 0
	advance := store.Time(now).Sub(store.Time(d.storeNow))
	if isFirst || advance < span.Called.Sub(d.called) {
		d.storeNow = now
		d.called = span.Called
		return
	}

	// Any advance beyond the longest time that can have passed is a gain, unless it is a jump.
	elapsed := span.Returned.Sub(d.called)
	if advance < maxClockRate*elapsed {
		d.gain = max(d.gain, advance-elapsed)
	}
}

// explain returns the likely cause of a failure. That is res.Cause unless the store's clock ran fast.
// A fast clock is named before the check's own causes, because the backend may have a bug too.
func (d *clockDrift) explain(res Result) string {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.gain <= Slack {
		return res.Cause
	}
	return fmt.Sprintf("the store's clock runs fast: the time in the responses gained %v on this machine's clock during the check; "+
		"if the store is in a virtual machine that is catching up after sleep, restart the virtual machine; "+
		"if the clock is correct: %s", Wait(d.gain), cmp.Or(res.Cause, res.Check.Causes))
}
