package core

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Beside a run with a shorter heartbeat a watched run is recalled about once in its own, and
// never later: not when the other one ends, and not when the store is slow. A sweep judges it too.
func TestRunsAreRecalledAtTheirOwnPace(t *testing.T) {
	const ever = 100
	for name, c := range map[string]struct {
		takes, sweeps       int // seconds: until an answer, and between sweeps
		quickEnds, slowEnds int
		want                []int
	}{
		"the other one ends":  {0, 30, 6, ever, []int{0, 4, 9, 14}},
		"the store is slow":   {3, 30, ever, ever, []int{0, 3, 6, 9, 12}},
		"a sweep sees it end": {0, 10, ever, 9, []int{0, 4, 8, 10}},
	} {
		m, now := benchMachine(t, 0)
		m.unseen = time.Duration(c.sweeps) * time.Second
		for job, beat := range map[string]time.Duration{"quick": time.Second, "slow": 5 * time.Second} {
			spec, _, err := Job{Name: job, Schedule: Every(time.Hour), Handler: nop, Timing: Timing{Heartbeat: beat, CatchUp: Disabled}}.check(Timing{}, leaseStore)
			if err != nil {
				t.Fatal(err)
			}
			m.add(now, newJob(job), spec)
		}
		at := func(second int) instant {
			d := int64(second) * int64(time.Second)
			return instant{wall: now.wall + d, mono: now.mono + d}
		}
		ends := map[string]int{"quick": c.quickEnds, "slow": c.slowEnds}
		var asked []int
		for second := 0; second < 15; second += max(1, c.takes) {
			m.tick(at(second))
			for _, a := range m.take() {
				if a.kind != doRecall {
					continue
				}
				if slices.Contains(a.names, "slow") {
					asked = append(asked, second)
				}
				var ans store.UnfinishedAnswer
				for _, job := range a.names {
					if second < ends[job] {
						ans.Runs = append(ans.Runs, store.UnfinishedRun{Job: job, Slot: now.ms() - 1000, Attempt: 1, Open: true, Holder: "B", Left: 30 * time.Second})
					}
				}
				m.recallAnswered(at(second+c.takes), ans, nil)
			}
		}
		if !slices.Equal(asked, c.want) {
			t.Errorf("%s: the run with a heartbeat of 5 s was recalled at seconds %v; want %v", name, asked, c.want)
		}
	}
}
