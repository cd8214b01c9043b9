package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// instance holds the parameters of one instance of a subject.
type instance struct {
	Index       int    // from 0
	Store       string // a key of storeNames
	Addr        string // of the store; for SQLite, the path of the file
	Mix         mix
	Offset      time.Duration // shifts all slots by whole seconds, less than a minute
	HistorySize int           // runs that are kept of each job; 0 means the scheduler's default

	ran     func(job int, slot time.Time) // the handler of every job; slot is zero if the scheduler does not report it
	retried func(job int)                 // the handler of a retry
	pids    *[]int                        // the subject appends the processes that it starts
}

// job returns the name of job i.
func job(i int) string { return fmt.Sprintf("job-%05d", i) }

// handle is the handler for schedulers that retry. A retry always succeeds, so a run that fails takes two
// calls with any scheduler.
func (in *instance) handle(job int, slot time.Time, isRetry bool) error {
	if isRetry {
		in.retried(job)
		return nil
	}

	in.ran(job, slot)
	if in.Mix.fails(job, slot) {
		return errors.New("planned failure")
	}
	return nil
}

// cron returns a job's cron expression, with a seconds field. The expressions differ, so that a
// parser cache gives no advantage. Idle jobs differ in their time of day. Jobs that are due
// together differ only in the ten months that cannot be the current month in any time zone.
func (in *instance) cron(job int) string {
	// In every time zone, the current month is that of two days ago, or the next.
	month := int(time.Now().AddDate(0, 0, -2).Month())
	period := in.period(job)
	if period == 0 {
		inHalfAYear := (month+5)%12 + 1
		return fmt.Sprintf("%d %d %d 1 %d *", job%60, job/60%60, job/3600%24, inHalfAYear)
	}

	var months []string
	for i := range 12 {
		// The bits of the job's number select among the other ten months.
		mayBeCurrent := i < 2
		if mayBeCurrent || job>>(i-2)&1 == 1 {
			months = append(months, strconv.Itoa((month-1+i)%12+1))
		}
	}

	offset := in.offset(job)
	secondAndMinute := fmt.Sprintf("%d/%d *", offset/time.Second, period/time.Second)
	if period > time.Minute {
		secondAndMinute = fmt.Sprintf("%d %d/%d", offset%time.Minute/time.Second, offset/time.Minute, period/time.Minute)
	}
	return fmt.Sprintf("%s * * %s *", secondAndMinute, strings.Join(months, ","))
}

// period returns the time between a job's slots, or 0 if the job is not due.
func (in *instance) period(job int) time.Duration {
	set, _ := in.Mix.setOf(job)
	return set.Period
}

// offset returns how long after a multiple of its period a job is due.
func (in *instance) offset(job int) time.Duration {
	set, index := in.Mix.setOf(job)
	if set.Period == 0 {
		return 0
	}

	offset := in.Offset
	if set.Spread {
		step := time.Second
		if set.Period > time.Minute {
			step = time.Minute
		}
		offset += (set.Period * time.Duration(index) / time.Duration(set.Jobs)).Truncate(step)
	}
	return offset % set.Period
}

// slot returns a job's most recent slot at time t. For a job that is not due, it returns t.
func (in *instance) slot(job int, t time.Time) time.Time {
	offset := in.offset(job)
	return t.Add(-offset).Truncate(in.period(job)).Add(offset)
}

// runsDue returns the number of (job, slot) from first until just before end.
func (in *instance) runsDue(first, end time.Time) (n int) {
	const instant = time.Nanosecond
	for job := range in.Mix.jobs() {
		if period := in.period(job); period > 0 {
			n += int(in.slot(job, end.Add(-instant)).Sub(in.slot(job, first.Add(-instant))) / period)
		}
	}
	return n
}
