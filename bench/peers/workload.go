package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

// pattern is how the slots of the jobs are distributed in time.
type pattern string

const (
	dueTogether   pattern = ""         // together, once per period
	dueInSlowdown pattern = "slowdown" // the same, on a server that is slow for a while; see measureSlowdown
	dueLight      pattern = "light"    // as the subject's lightLoad says; see measureLight
	dueNever      pattern = "idle"     // not at all, in a single process; see measureIdle
)

// period is the time between the slots of jobs that are due together. Every scheduler must support
// it, so it is a whole number of seconds that divides a minute.
const period = 4 * time.Second

// workload is the load that a subject must handle.
type workload struct {
	jobs        int // with dueLight, the number in each set; 0 leaves the sets as they are
	period      time.Duration
	historySize int // 0 means the default for the store
	slots       int // that are measured
	warmSlots   int // that run before the measured ones, once the scheduler has started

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
	case s.due == dueLight:
		return workload{period: time.Minute, slots: 3, warmSlots: 1}
	case s.store != "postgres":
		return workload{jobs: 1000, period: period, slots: 4}
	case s.instances == manyInstances:
		return workload{jobs: 1000, period: period, slots: 2 * perMinute, warmSlots: rig.WarmSlots}
	}
	// Seven minutes replace the whole history.
	return workload{jobs: 1000, period: period, slots: 7 * perMinute, warmSlots: rig.WarmSlots}
}

// instanceOf returns the parameters that all instances of s share, except for the store's address.
func (w workload) instanceOf(s subject, offset time.Duration) instance {
	in := instance{Store: s.store, Offset: offset, HistorySize: cmp.Or(w.historySize, defaultHistorySize)}
	if s.store == "nats" {
		in.HistorySize = cmp.Or(w.historySize, natsHistorySize)
	}

	if s.due != dueLight {
		in.Mix = mix{{Jobs: w.jobs, Period: w.period, Shortest: s.work, Longest: s.work}}
		return in
	}

	in.Mix = slices.Clone(s.light.mix)
	for i, set := range in.Mix {
		in.Mix[i].Jobs = cmp.Or(w.jobs, set.Jobs)
	}
	return in
}

// planSessions divides the subjects that run jobs into sessions, and returns their indexes. The
// subjects of a session are measured concurrently, so that a change in the machine's speed affects
// all of them. All light loads share a session, and so do other subjects on PostgreSQL with the same workload.
// A slowdown is measured alone, because a fleet that does not recover would take the other's CPU time.
func planSessions(subjects []subject) (sessions [][]int) {
	sessionOf := map[workload]int{}
	for i, s := range subjects {
		if s.due == dueNever {
			continue
		}

		session, ok := sessionOf[workloadOf(s)]
		runsAlone := s.due == dueInSlowdown || (s.due == dueTogether && s.store != "postgres")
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
