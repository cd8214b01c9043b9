package scenarios

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// clockSkew is the clock offset in the clock scenarios.
const clockSkew = 20 * time.Second

// clockOff gives instance A a skewed clock through core's clock option. A's timers and slots follow
// that clock, but its events carry the true time. A is the only instance when the slot is due, so
// that it becomes the holder.
func clockOff(id int, name, title string, offset time.Duration) *Scenario {
	const startsLate = "the run starts late, by the holder's clock"
	ahead := offset > 0
	leaseStart := pick(ahead, "the run does not start before the slot: the store's clock decides", startsLate)
	claimOnlyStart := pick(ahead, "the run starts 20 s early, unless the store has a clock that prevents it", startsLate)

	return &Scenario{
		ID:    id,
		Name:  name,
		Title: title,
		Lead:  pick(ahead, clockSkew+5*time.Second, 3*time.Second),
		Jobs:  func(t Timing) []hostprog.Job { return once(2*t.Lease + 2*t.takeover()) },
		Host: func(lane string, c *hostprog.Config, _ Timing) {
			if lane == "A" {
				c.Ahead = offset
			}
		},
		Script: func(t Timing) []Step {
			return script(
				startEarly(max(offset, 0), "A"),
				awaitRun(job, 1, "runner"),
				start("B", "C"),
				after(t.takeover()),
				kill("runner"),
				on(store.KindLease, awaitRun(job, 2, "backup")),
				on(store.KindClaimOnly, after(t.takeoverWait())),
			)
		},
		Lease: []Expectation{
			{Says: "the holder reports its clock skew", Check: checkSkewReported},
			{Says: leaseStart, Check: checkStartTime(offset)},
			{Says: "no instance takes over while the holder renews: a lease expires by the store's clock", Check: noneBeforeKill},
			takenOverAfter("kill -9"),
			neverEarly(),
			logMatches(job),
		},
		ClaimOnly: ranOnce("running", Expectation{Says: claimOnlyStart, Check: checkStartTime(offset)}),
	}
}

func checkSkewReported(r *Record) (string, error) {
	for _, l := range r.Lines {
		if l.What == "clockskew" && l.Instance == r.Roles["runner"] {
			return fmt.Sprintf("store − instance %+.1f s", l.Left.Seconds()), nil
		}
	}
	return "", fmt.Errorf("the holder never reported clock skew")
}

// checkStartTime returns a check that the run starts at the expected true time, given the holder's
// clock offset.
func checkStartTime(offset time.Duration) func(*Record) (string, error) {
	return func(r *Record) (string, error) {
		startEvents := r.events("started", job)
		if len(startEvents) == 0 {
			return "", fmt.Errorf("the run never started")
		}

		at := startEvents[0].At.Sub(r.Zero)
		figure := fmt.Sprintf("at %+.1f s", at.Seconds())

		earliest := -offset // without a store clock, the holder's clock decides
		if offset > 0 && r.Store.Clock == store.ClockStore {
			earliest = 0
		}
		if at < earliest-clockGrain || at > earliest+r.Timing.Jitter+r.Timing.Margin {
			return figure, fmt.Errorf("the run started at %+.2f s; want at or shortly after %+.0f s", at.Seconds(), earliest.Seconds())
		}
		return figure, nil
	}
}

func noneBeforeKill(r *Record) (string, error) {
	killed := r.act("kill -9", 1).At
	for _, l := range r.events("started", job) {
		if l.Attempt > 1 && l.At.Before(killed) {
			return "", fmt.Errorf("%s took over at %s", l.Instance, r.since(l.At))
		}
	}
	return "", nil
}
