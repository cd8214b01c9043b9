package core

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A standby recalls a run about once per that run's heartbeat, even alongside a run with a shorter
// heartbeat. The recall must not be late when the other run ends or the store is slow. A sweep
// counts as a recall.
func TestRunsAreRecalledAtTheirOwnPace(t *testing.T) {
	const tick = 100 * time.Millisecond
	const afterTest = 100 // a tick that the test does not reach
	for name, c := range map[string]struct {
		takes, sweeps       int   // response latency and sweep interval, in ticks
		quickEnds, slowEnds int   // the ticks at which the runs with heartbeats of 1 and 5 ticks end
		want                []int // the ticks at which the slow run is recalled
	}{
		"the other one ends":  {sweeps: 30, quickEnds: 6, slowEnds: afterTest, want: []int{0, 4, 9, 14}},
		"the store is slow":   {takes: 3, sweeps: 30, quickEnds: afterTest, slowEnds: afterTest, want: []int{0, 3, 6, 9, 12}},
		"a sweep sees it end": {sweeps: 10, quickEnds: afterTest, slowEnds: 9, want: []int{0, 4, 8, 10}},
	} {
		m, now := benchMachine(t, 0)
		m.maxSweepInterval = time.Duration(c.sweeps) * tick
		for job, beat := range map[string]time.Duration{"quick": tick, "slow": 5 * tick} {
			def := Job{Name: job, Schedule: Every(time.Hour), Handler: nop, Timing: Timing{Heartbeat: beat, CatchUp: Disabled}}
			spec, _, err := def.validate(Timing{}, leaseStore)
			if err != nil {
				t.Fatal(err)
			}
			m.add(now, newJob(job), spec)
		}

		at := func(n int) instant { return now.plus(time.Duration(n) * tick) }
		ends := map[string]int{"quick": c.quickEnds, "slow": c.slowEnds}
		var recalledAt []int
		for n := 0; n < 15; n += max(1, c.takes) {
			m.tick(at(n))
			for _, a := range m.drainActions() {
				if a.kind != doRecall {
					continue
				}
				if slices.Contains(a.names, "slow") {
					recalledAt = append(recalledAt, n)
				}

				var ans store.UnfinishedAnswer
				for _, job := range a.names {
					if n < ends[job] {
						ans.Runs = append(ans.Runs, store.UnfinishedRun{
							Job: job, Slot: now.ms() - 1000, Attempt: 1, Open: true, Holder: "B", Left: 30 * time.Second,
						})
					}
				}
				m.recallAnswered(at(n+c.takes), ans, nil)
			}
		}

		if !slices.Equal(recalledAt, c.want) {
			t.Errorf("%s: the run with a heartbeat of 5 ticks was recalled at ticks %v; want %v", name, recalledAt, c.want)
		}
	}
}

// A recall that runs out of time is retried with a longer timeout, and is no outage, as long as the
// store answers other calls and the recall has not failed maxSlowRecalls times already.
func TestRecallThatTimesOut(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		othersAnswered, failsImmediately bool
		wantTimeouts                     []time.Duration // of the recalls up to the first StoreFailed
		wantNext                         time.Duration
	}{
		"the store is busy":         {othersAnswered: true, wantTimeouts: []time.Duration{s, 2 * s, 4 * s}, wantNext: 8 * s},
		"the store is unresponsive": {wantTimeouts: []time.Duration{s}, wantNext: s},
		"the recall is refused":     {othersAnswered: true, failsImmediately: true, wantTimeouts: []time.Duration{s}, wantNext: s},
	} {
		m, now := benchMachine(t, 0)
		spec, _, err := Job{Name: "a", Schedule: Every(time.Hour), Handler: nop, Timing: Timing{Heartbeat: s, CatchUp: Disabled}}.validate(Timing{}, leaseStore)
		if err != nil {
			t.Fatal(err)
		}
		m.add(now, newJob("a"), spec)
		m.recall.needed = 0 // benchMachine answers a recall that was never sent

		advance := func(d time.Duration) { now = now.plus(d) }
		nextRecall := func() time.Duration {
			advance(s) // longer than the backoff
			m.tick(now)
			actions := m.drainActions()
			i := slices.IndexFunc(actions, func(a action) bool { return a.kind == doRecall })
			return actions[i].timeout
		}

		var timeouts []time.Duration
		for !m.health.InOutage && len(timeouts) < 10 {
			timeout := nextRecall()
			timeouts = append(timeouts, timeout)
			if c.othersAnswered {
				m.recordStoreResult(now, "heartbeat", now, 0, nil)
			}
			if !c.failsImmediately {
				advance(timeout)
			}
			m.recallAnswered(now, store.UnfinishedAnswer{}, store.ErrUnknown)
		}

		if next := nextRecall(); !slices.Equal(timeouts, c.wantTimeouts) || next != c.wantNext {
			t.Errorf("%s: the timeouts were %v until the outage and %v after it; want %v and %v", name, timeouts, next, c.wantTimeouts, c.wantNext)
		}
	}
}

func TestRecallTimeoutGrowsWithJobs(t *testing.T) {
	for jobs, want := range map[int]time.Duration{1: 2 * time.Second, 20_000: 2 * time.Second, 50_000: 5 * time.Second, 1_000_000: 10 * time.Second} {
		s := recallState{heartbeats: durationSet{min: 2 * time.Second}}
		if got := s.timeout(jobs); got != want {
			t.Errorf("%d jobs with a heartbeat of 2s: the timeout is %v; want %v", jobs, got, want)
		}
	}
}
