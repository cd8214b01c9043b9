package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// jobSet is a number of similar jobs.
type jobSet struct {
	Jobs   int
	Period time.Duration // between a job's slots; 0 means that the jobs are due once a year
	// Spread distributes the jobs evenly over the seconds of Period, or over its minutes if it is longer
	// than a minute. Otherwise the jobs are due together.
	Spread            bool
	Shortest, Longest time.Duration // the handlers' durations are spread evenly over this range
	FailPercent       int           // of the runs, which fail once and are then retried
}

// mix holds the jobs of a subject, which are numbered from 0 across its sets.
type mix []jobSet

// jobs returns the number of jobs.
func (m mix) jobs() (n int) {
	for _, set := range m {
		n += set.Jobs
	}
	return n
}

// setOf returns the set of a job, and the job's index in that set.
func (m mix) setOf(job int) (set jobSet, index int) {
	for job >= m[0].Jobs {
		job -= m[0].Jobs
		m = m[1:]
	}
	return m[0], job
}

// durations returns how long the handler of each job takes. The durations are shuffled, so that they do
// not depend on a job's number or offset. Every process gets the same order.
func (m mix) durations() (all []time.Duration) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, set := range m {
		for _, rank := range random.Perm(set.Jobs) {
			all = append(all, set.Shortest+(set.Longest-set.Shortest)*time.Duration(rank)/time.Duration(max(set.Jobs-1, 1)))
		}
	}
	return all
}

// fails reports whether a job's run fails. The failures are spread evenly over the jobs and their slots.
func (m mix) fails(job int, slot time.Time) bool {
	set, _ := m.setOf(job)
	if set.FailPercent == 0 {
		return false
	}

	turn := job + int(slot.Unix()/int64(set.Period/time.Second))
	return turn%100*set.FailPercent%100 < set.FailPercent
}

// lightLoad is a load that is measured per minute; see measureLight.
type lightLoad struct {
	text string // what the load was parsed from, without its store
	mix  mix
}

const loadSyntax = "STORE/INSTANCESxSET[+SET...], where SET is JOBS/none or JOBS/together|spread/SHORTEST[-LONGEST][/every=PERIOD][/fail=PERCENT]"

// parseLoad parses a light load in loadSyntax, and returns it as a subject without a scheduler's name.
func parseLoad(text string) (s subject, err error) {
	s.due = dueLight
	s.store, s.light.text, _ = strings.Cut(text, "/")
	if storeNames[s.store] == "" {
		return s, errors.New("the store must be postgres, mariadb, redis, nats or sqlite")
	}

	instances, sets, _ := strings.Cut(s.light.text, "x")
	if s.instances, err = strconv.Atoi(instances); err != nil || s.instances < 1 {
		return s, fmt.Errorf("%q is not a number of instances", instances)
	}

	for text := range strings.SplitSeq(sets, "+") {
		set, err := parseJobSet(strings.Split(text, "/"))
		if err != nil {
			return s, err
		}
		s.light.mix = append(s.light.mix, set)
	}
	return s, nil
}

// parseJobSet parses the fields of a SET of loadSyntax.
func parseJobSet(fields []string) (set jobSet, err error) {
	if set.Jobs, err = strconv.Atoi(fields[0]); err != nil || set.Jobs < 1 {
		return set, fmt.Errorf("%q is not a number of jobs", fields[0])
	}
	if len(fields) == 2 && fields[1] == "none" {
		return set, nil
	}

	hasTiming := len(fields) >= 3 && (fields[1] == "together" || fields[1] == "spread")
	if !hasTiming {
		return set, errors.New("the number of jobs must be followed by none, or by together or spread and the handlers' durations")
	}

	set.Spread = fields[1] == "spread"
	if set.Shortest, set.Longest, err = parseRange(fields[2]); err != nil {
		return set, err
	}

	set.Period = time.Minute
	for _, option := range fields[3:] {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "every":
			set.Period, err = time.ParseDuration(value)
		case "fail":
			set.FailPercent, err = strconv.Atoi(value)
		default:
			err = errors.New("the options are every and fail")
		}
		if err != nil {
			return set, fmt.Errorf("option %q: %w", option, err)
		}
	}
	return set, set.validate()
}

// parseRange parses a duration, or two that a hyphen separates.
func parseRange(text string) (shortest, longest time.Duration, err error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}

	shortest, err1 := time.ParseDuration(from)
	longest, err2 := time.ParseDuration(to)
	if err1 != nil || err2 != nil || longest < shortest {
		return 0, 0, fmt.Errorf("%q is not a duration or a range such as 10ms-2s", text)
	}
	return shortest, longest, nil
}

// validate returns an error unless cron can express the set's slots, and any minute has its share of them.
func (set jobSet) validate() error {
	dividesNextUnit := func(unit time.Duration) bool {
		return set.Period > 0 && set.Period%unit == 0 && 60*unit%set.Period == 0
	}

	switch {
	case !dividesNextUnit(time.Second) && !dividesNextUnit(time.Minute):
		return fmt.Errorf("the period is %v; it must be whole seconds that divide a minute, or whole minutes that divide an hour", set.Period)
	case set.Period > time.Minute && !set.Spread:
		return errors.New("jobs with a period of more than a minute must be spread, or the measured minutes might have no run")
	case set.FailPercent < 0 || set.FailPercent > 100:
		return fmt.Errorf("fail is %d; it must be from 0 to 100", set.FailPercent)
	}
	return nil
}
