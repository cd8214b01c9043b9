package main

import (
	"slices"
	"sync"
)

// stage says when a task starts.
type stage int

const (
	stageCompile    stage = iota // first, because tasks that start together would each compile the same packages
	stageImages                  // beside stageCompile and stageLocal
	stageLocal                   // after stageCompile; starts no server
	stageServers                 // after the images are ready
	stageBackground              // beside stageLocal and stageServers, one at a time and at a low priority
	stageAlone                   // last, with nothing else running
)

// schedule calls run for every task, and returns when all calls have returned. At most jobs
// tasks of stageLocal and stageServers run in parallel.
func schedule(tasks []task, jobs int, run func(task)) {
	in := func(s stage) []task {
		return slices.DeleteFunc(slices.Clone(tasks), func(t task) bool { return t.stage != s })
	}
	runSerially := func(s stage) {
		for _, t := range in(s) {
			run(t)
		}
	}

	var images, running sync.WaitGroup
	slots := make(chan struct{}, max(jobs, 1))
	start := func(tasks []task) {
		for _, t := range tasks {
			slots <- struct{}{}
			running.Go(func() {
				run(t)
				<-slots
			})
		}
	}

	images.Go(func() { runSerially(stageImages) })
	runSerially(stageCompile)
	running.Go(func() { runSerially(stageBackground) })
	start(in(stageLocal))

	images.Wait()
	start(in(stageServers))
	running.Wait()
	runSerially(stageAlone)
}
