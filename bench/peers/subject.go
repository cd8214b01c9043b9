package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
)

// subject is a scheduler in a specific configuration.
type subject struct {
	name      string        // in the tables
	store     string        // a key of storeNames, or "" for none
	instances int           // number of processes; 0 in idleSubjects, and without a scheduler
	work      time.Duration // duration of a handler
	due       pattern
	// start starts an instance and returns once its jobs are scheduled. stop shuts it down
	// gracefully. If start is nil, the subject is a server without a scheduler.
	start func(ctx context.Context, in *instance) (stop func())
	// fill stores a history of runs that are gap apart, before the instances start. If it is nil, the
	// store starts empty.
	fill func(ctx context.Context, in instance, gap time.Duration) error
}

// id returns the name by which the flag -run selects the subject.
func (s subject) id() string {
	if s.instances == 0 && s.start != nil {
		return s.name + "/" + cmp.Or(s.store, "none") + "/idle"
	}
	return strings.TrimSuffix(fmt.Sprintf("%s/%s/%d/%s", s.name, s.store, s.instances, s.due), "/")
}

// workOf returns the duration of a job's handler. With dueMinutelyLong, the durations of the jobs are spread
// evenly from longWork to s.work, so that the runs do not end together.
func (s subject) workOf(job, jobs int) time.Duration {
	if s.due != dueMinutelyLong {
		return s.work
	}
	return longWork + (s.work-longWork)*time.Duration(job)/time.Duration(max(jobs-1, 1))
}

const (
	fewInstances  = 3
	manyInstances = rig.ManyInstances

	shortWork   = 10 * time.Millisecond
	longWork    = time.Second
	longestWork = 20 * time.Second

	// clockSkew is the clock offset between consecutive instances in the "clock skew" subjects.
	clockSkew = 50 * time.Millisecond
)

// subjects lists the scheduler configurations to compare.
var subjects = []subject{
	{"anarchon, no jitter", "redis", fewInstances, shortWork, dueTogether, anarchon{jitter: core.Disabled}.start, nil},
	{"anarchon, no jitter, in-process", "redis", fewInstances, shortWork, dueTogether, anarchon{jitter: core.Disabled, inProcess: true}.start, nil},
	{"anarchon", "redis", fewInstances, shortWork, dueTogether, anarchon{}.start, nil},
	{"anarchon, in-process", "redis", fewInstances, shortWork, dueTogether, anarchon{inProcess: true}.start, nil},
	{"anarchon, clock skew", "redis", fewInstances, shortWork, dueTogether, anarchon{skew: clockSkew}.start, nil},
	{"gocron", "redis", fewInstances, shortWork, dueTogether, gocronLocker{}.start, nil},
	{"gocron, 1 s handlers", "redis", fewInstances, longWork, dueTogether, gocronLocker{}.start, nil},
	{"gocron, clock skew", "redis", fewInstances, shortWork, dueTogether, gocronLocker{skew: clockSkew}.start, nil},
	{"asynq, one scheduler", "redis", fewInstances, shortWork, dueTogether, startAsynqOne, nil},
	{"asynq, three schedulers", "redis", fewInstances, shortWork, dueTogether, startAsynqAll, nil},
	{"anarchon, in-process", "redis", manyInstances, shortWork, dueTogether, anarchon{inProcess: true}.start, nil},

	{"anarchon", "postgres", fewInstances, shortWork, dueTogether, anarchon{}.start, fillAnarchon},
	{"anarchon, in-process", "postgres", fewInstances, shortWork, dueTogether, anarchon{inProcess: true}.start, fillAnarchon},
	{"anarchon, no jitter", "postgres", fewInstances, shortWork, dueTogether, anarchon{jitter: core.Disabled}.start, fillAnarchon},
	{"River", "postgres", fewInstances, shortWork, dueTogether, startRiver, fillRiver},

	{"anarchon, in-process", "postgres", manyInstances, shortWork, dueTogether, anarchon{inProcess: true}.start, fillAnarchon},
	{"River", "postgres", manyInstances, shortWork, dueTogether, startRiver, fillRiver},

	{"anarchon", "postgres", fewInstances, shortWork, dueMinutely, anarchon{}.start, fillAnarchon},
	{"River", "postgres", fewInstances, shortWork, dueMinutely, startRiver, fillRiver},
	{"anarchon", "postgres", fewInstances, longestWork, dueMinutelyLong, anarchon{}.start, fillAnarchon},
	{"River", "postgres", fewInstances, longestWork, dueMinutelyLong, startRiver, fillRiver},
	{"anarchon", "postgres", fewInstances, longWork, dueSpread, anarchon{}.start, fillAnarchon},
	{"River", "postgres", fewInstances, longWork, dueSpread, startRiver, fillRiver},
	{"anarchon", "postgres", fewInstances, longWork, dueNever, anarchon{}.start, fillAnarchon},
	{"River", "postgres", fewInstances, longWork, dueNever, startRiver, fillRiver},
	{"no scheduler", "postgres", 0, 0, dueNever, nil, fillRiver}, // filled, so that it starts vacuumed like the others

	{"anarchon", "postgres", manyInstances, shortWork, dueInSlowdown, anarchon{}.start, nil},
	{"River", "postgres", manyInstances, shortWork, dueInSlowdown, startRiver, nil},
	{"anarchon", "redis", manyInstances, shortWork, dueInSlowdown, anarchon{}.start, nil},
	{"anarchon", "mariadb", manyInstances, shortWork, dueInSlowdown, anarchon{}.start, nil},
}

// idleSubjects are measured for the cost of idle jobs.
var idleSubjects = []subject{
	{"anarchon, with a plugin", "redis", 0, shortWork, dueNever, anarchon{}.start, nil},
	{"anarchon, in-process", "redis", 0, shortWork, dueNever, anarchon{inProcess: true}.start, nil},
	{"robfig/cron", "", 0, shortWork, dueNever, startRobfig, nil},
	{"netresearch/go-cron", "", 0, shortWork, dueNever, startNetresearch, nil},
	{"gocron", "", 0, shortWork, dueNever, gocronLocker{}.start, nil},
	{"asynq", "redis", 0, shortWork, dueNever, startAsynqOne, nil},
	{"River", "postgres", 0, shortWork, dueNever, startRiver, nil},
}

// instance holds the parameters of one instance of a subject.
type instance struct {
	Index  int           // from 0
	Store  string        // a key of storeNames
	Addr   string        // of the store
	Jobs   int           // number of jobs
	Period time.Duration // between slots; 0: the jobs are due once a year
	Offset time.Duration // of the slots from multiples of Period, unless Spread is set
	Spread bool          // the jobs' slots are spread evenly over Period

	ran  func(job int, slot time.Time) // the handler of every job; slot is zero if the scheduler does not report it
	pids *[]int                        // the subject appends the processes that it starts
}

// cron returns a job's cron expression, with a seconds field. The expressions differ, so that a
// parser cache gives no advantage. Idle jobs differ in their time of day. Jobs that are due
// together differ only in the ten months that cannot be the current month in any time zone.
func (in *instance) cron(job int) string {
	// In every time zone, the current month is that of two days ago, or the next.
	month := int(time.Now().AddDate(0, 0, -2).Month())
	if in.Period == 0 {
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
	return fmt.Sprintf("%d/%d * * * %s *", in.offset(job)/time.Second, in.Period/time.Second, strings.Join(months, ","))
}

// job returns the name of job i.
func job(i int) string { return fmt.Sprintf("job-%05d", i) }

// offset returns how long after a multiple of Period a job is due.
func (in *instance) offset(job int) time.Duration {
	if in.Spread {
		return (in.Period * time.Duration(job) / time.Duration(in.Jobs)).Truncate(time.Second)
	}
	return in.Offset
}

// slot returns a job's most recent slot at time t.
func (in *instance) slot(job int, t time.Time) time.Time {
	return t.Add(-in.offset(job)).Truncate(max(in.Period, 1)).Add(in.offset(job))
}
