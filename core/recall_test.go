package core

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A watched run is recalled once in its own job's heartbeat: not more often beside a run with
// a shorter one, and no later when that one ends. A recall that leaves it out says nothing of it.
func TestRunsAreRecalledAtTheirOwnPace(t *testing.T) {
	m, now := benchMachine(t, 0)
	for name, beat := range map[string]time.Duration{"quick": time.Second, "slow": 5 * time.Second} {
		spec, _, err := Job{Name: name, Schedule: Every(time.Hour), Handler: nop, Timing: Timing{Heartbeat: beat, CatchUp: Disabled}}.check(Timing{}, leaseStore)
		if err != nil {
			t.Fatal(err)
		}
		m.add(now, newJob(name), spec)
	}
	slot := now.ms() - 1000
	var asked []int
	for second := range 15 {
		m.tick(now)
		for _, a := range m.take() {
			if a.kind != doRecall {
				continue
			}
			var ans store.UnfinishedAnswer
			for _, name := range a.names {
				if name == "slow" {
					asked = append(asked, second)
				} else if second >= 6 {
					continue
				}
				ans.Runs = append(ans.Runs, store.UnfinishedRun{Job: name, Slot: slot, Attempt: 1, Open: true, Holder: "B", Left: 30 * time.Second})
			}
			m.recallAnswered(now, ans, nil)
		}
		now.wall, now.mono = now.wall+int64(time.Second), now.mono+int64(time.Second)
	}
	if want := []int{0, 4, 9, 14}; !slices.Equal(asked, want) {
		t.Errorf("the run with a heartbeat of 5 s was recalled at seconds %v; want %v", asked, want)
	}
}
