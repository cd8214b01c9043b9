package main

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSchedule(t *testing.T) {
	cases := []struct {
		name          string
		stage         stage
		starts, takes time.Duration
	}{
		{"scenarios", stageAlone, 41, 1},
		{"upgrades", stageAlone, 42, 1},
		{"redis", stageServers, 10, 1},
		{"race", stageBackground, 1, 20},
		{"lint", stageBackground, 21, 20},
		{"core", stageLocal, 1, 15},
		{"storekit", stageLocal, 1, 2},
		{"status", stageLocal, 3, 1},
		{"vet", stageCompile, 0, 1},
		{"images", stageImages, 0, 10},
	}

	var tasks []task
	index := map[string]int{}
	for i, c := range cases {
		tasks = append(tasks, task{name: c.name, stage: c.stage})
		index[c.name] = i
	}

	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		started := make([]time.Time, len(cases))
		schedule(tasks, 2, func(t task) {
			started[index[t.name]] = time.Now()
			time.Sleep(cases[index[t.name]].takes)
		})

		for i, c := range cases {
			if got := started[i].Sub(began); got != c.starts {
				t.Errorf("%s started after %v, want %v", c.name, got, c.starts)
			}
		}
	})
}
