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
	const ever, tick = 100, 100 * time.Millisecond
	for name, c := range map[string]struct {
		takes, sweeps       int // response latency and sweep interval, in ticks
		quickEnds, slowEnds int
		want                []int
	}{
		"the other one ends":  {0, 30, 6, ever, []int{0, 4, 9, 14}},
		"the store is slow":   {3, 30, ever, ever, []int{0, 3, 6, 9, 12}},
		"a sweep sees it end": {0, 10, ever, 9, []int{0, 4, 8, 10}},
	} {
		m, now := benchMachine(t, 0)
		m.maxSweepInterval = time.Duration(c.sweeps) * tick
		for job, beat := range map[string]time.Duration{"quick": tick, "slow": 5 * tick} {
			spec, _, err := Job{Name: job, Schedule: Every(time.Hour), Handler: nop, Timing: Timing{Heartbeat: beat, CatchUp: Disabled}}.validate(Timing{}, leaseStore)
			if err != nil {
				t.Fatal(err)
			}
			m.add(now, newJob(job), spec)
		}
		at := func(n int) instant {
			d := int64(n) * int64(tick)
			return instant{wall: now.wall + d, mono: now.mono + d}
		}
		ends := map[string]int{"quick": c.quickEnds, "slow": c.slowEnds}
		var asked []int
		for n := 0; n < 15; n += max(1, c.takes) {
			m.tick(at(n))
			for _, a := range m.drainActions() {
				if a.kind != doRecall {
					continue
				}
				if slices.Contains(a.names, "slow") {
					asked = append(asked, n)
				}
				var ans store.UnfinishedAnswer
				for _, job := range a.names {
					if n < ends[job] {
						ans.Runs = append(ans.Runs, store.UnfinishedRun{Job: job, Slot: now.ms() - 1000, Attempt: 1, Open: true, Holder: "B", Left: 30 * time.Second})
					}
				}
				m.recallAnswered(at(n+c.takes), ans, nil)
			}
		}
		if !slices.Equal(asked, c.want) {
			t.Errorf("%s: the run with a heartbeat of 5 ticks was recalled at ticks %v; want %v", name, asked, c.want)
		}
	}
}
