package main

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestSchedule runs tasks that only sleep, in virtual time, and checks when each one starts. The stages
// are listed last to first, because the order of the tasks must matter only within a stage.
func TestSchedule(t *testing.T) {
	const maxParallel = 2 // tasks of stageLocal and stageServers
	cases := []struct {
		name             string
		stage            stage
		takes, wantStart time.Duration
	}{
		// These run one at a time, after everything else. The last other task is lint, which ends at 41.
		{name: "scenarios", stage: stageAlone, takes: 1, wantStart: 41},
		{name: "upgrades", stage: stageAlone, takes: 1, wantStart: 42},

		// A task with a server waits for the images.
		{name: "redis", stage: stageServers, takes: 1, wantStart: 10},

		// These run one at a time after vet, and do not count towards maxParallel.
		{name: "race", stage: stageBackground, takes: 20, wantStart: 1},
		{name: "lint", stage: stageBackground, takes: 20, wantStart: 21},

		// Two start after vet, and the third when storekit has ended.
		{name: "core", stage: stageLocal, takes: 15, wantStart: 1},
		{name: "storekit", stage: stageLocal, takes: 2, wantStart: 1},
		{name: "status", stage: stageLocal, takes: 1, wantStart: 3},

		// These wait for nothing.
		{name: "vet", stage: stageCompile, takes: 1, wantStart: 0},
		{name: "images", stage: stageImages, takes: 10, wantStart: 0},
	}

	var tasks []task
	caseIndex := map[string]int{}
	for i, c := range cases {
		tasks = append(tasks, task{name: c.name, stage: c.stage})
		caseIndex[c.name] = i
	}

	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		started := make([]time.Time, len(cases))
		schedule(tasks, maxParallel, func(running task) {
			i := caseIndex[running.name]
			started[i] = time.Now()
			time.Sleep(cases[i].takes)
		})

		for i, c := range cases {
			if got := started[i].Sub(began); got != c.wantStart {
				t.Errorf("%s started after %v, want %v", c.name, got, c.wantStart)
			}
		}
	})
}
