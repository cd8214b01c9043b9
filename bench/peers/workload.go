package main

import (
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

// pattern is how the slots of the jobs are distributed in time.
type pattern string

const (
	dueTogether     pattern = ""
	dueMinutely     pattern = "minutely"       // together, once a minute
	dueMinutelyLong pattern = "minutely, long" // the same, with handlers of different lengths; see subject.workOf
	dueSpread       pattern = "spread"         // evenly over the period
	dueNever        pattern = "none due"
	dueInSlowdown   pattern = "slowdown" // together, on a server that is slow for a while; see measureSlowdown
)

// isLight reports whether a few dozen jobs run at most once a minute.
func (p pattern) isLight() bool { return p != dueTogether && p != dueInSlowdown }

// period is the time between the slots of jobs that are due together. Every scheduler must support
// it, so it is a whole number of seconds that divides a minute.
const period = 4 * time.Second

// workload is the load that a subject must handle.
type workload struct {
	jobs      int
	period    time.Duration
	slots     int // that are measured
	warmSlots int // that run before the measured ones, once the scheduler has started

	cores, slowCores float64 // the server's CPU quota outside and during a slowdown; only for dueInSlowdown
}

// workloadOf returns the default workload of s. A measurement on PostgreSQL lasts whole minutes,
// because autovacuum wakes once a minute and River deletes its old jobs twice a minute.
func workloadOf(s subject) workload {
	const perMinute = int(time.Minute / period)
	switch {
	case s.due == dueInSlowdown:
		slots := firstSlotAfter + perMinute
		return workload{jobs: 1000, period: period, slots: slots, warmSlots: rig.WarmSlots, cores: 0.35, slowCores: 0.05}
	case s.store != "postgres":
		return workload{jobs: 1000, period: period, slots: 4}
	case s.due.isLight():
		return workload{jobs: 50, period: time.Minute, slots: 3, warmSlots: 1}
	case s.instances == manyInstances:
		return workload{jobs: 1000, period: period, slots: 2 * perMinute, warmSlots: rig.WarmSlots}
	}
	// Seven minutes replace the whole history.
	return workload{jobs: 1000, period: period, slots: 7 * perMinute, warmSlots: rig.WarmSlots}
}

// planSessions divides the wanted subjects into sessions, and returns their indexes in subjects. The
// subjects of a session are measured concurrently, so that a change in the machine's speed affects
// all of them. Only subjects on PostgreSQL share a session, and only if they have the same workload.
// A slowdown is measured alone, because a fleet that does not recover would take the other's CPU time.
func planSessions(wanted func(subject) bool) (sessions [][]int) {
	sessionOf := map[workload]int{}
	for i, s := range subjects {
		if !wanted(s) {
			continue
		}

		session, ok := sessionOf[workloadOf(s)]
		runsAlone := s.store != "postgres" || s.due == dueInSlowdown
		if !ok || runsAlone {
			session = len(sessions)
			sessions = append(sessions, nil)
			sessionOf[workloadOf(s)] = session
		}
		sessions[session] = append(sessions[session], i)
	}
	return sessions
}

// turnOffset returns how long after the start of each period the jobs of subject i of n are due, so
// that the subjects of a session take turns. It is a whole number of seconds, as cron requires.
func turnOffset(period time.Duration, i, n int) time.Duration {
	return (period * time.Duration(i) / time.Duration(n)).Truncate(time.Second)
}
