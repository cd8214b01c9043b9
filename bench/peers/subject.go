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
	store     string        // "redis", "postgres", or "" for none
	instances int           // number of processes; 0 in idleSubjects
	work      time.Duration // duration of a handler
	// start starts an instance and returns once its jobs are scheduled. stop shuts it down
	// gracefully.
	start func(ctx context.Context, in *instance) (stop func())
}

// id returns the name by which the flag -run selects the subject.
func (s subject) id() string {
	if s.instances == 0 {
		return s.name + "/" + cmp.Or(s.store, "none") + "/idle"
	}
	return fmt.Sprintf("%s/%s/%d", s.name, s.store, s.instances)
}

const (
	fewInstances  = 3
	manyInstances = rig.ManyInstances

	shortWork = 10 * time.Millisecond
	longWork  = time.Second

	// clockSkew is the clock offset between consecutive instances in the "clock skew" subjects.
	clockSkew = 50 * time.Millisecond
)

// subjects lists the scheduler configurations to compare.
var subjects = []subject{
	{"anarchon, no jitter", "redis", fewInstances, shortWork, anarchon{jitter: core.Disabled}.start},
	{"anarchon, no jitter, in-process", "redis", fewInstances, shortWork, anarchon{jitter: core.Disabled, inProcess: true}.start},
	{"anarchon", "redis", fewInstances, shortWork, anarchon{}.start},
	{"anarchon, in-process", "redis", fewInstances, shortWork, anarchon{inProcess: true}.start},
	{"anarchon, clock skew", "redis", fewInstances, shortWork, anarchon{skew: clockSkew}.start},
	{"gocron", "redis", fewInstances, shortWork, gocronLocker{}.start},
	{"gocron, 1 s handlers", "redis", fewInstances, longWork, gocronLocker{}.start},
	{"gocron, clock skew", "redis", fewInstances, shortWork, gocronLocker{skew: clockSkew}.start},
	{"asynq, one scheduler", "redis", fewInstances, shortWork, startAsynqOne},
	{"asynq, three schedulers", "redis", fewInstances, shortWork, startAsynqAll},
	{"anarchon, no jitter", "postgres", fewInstances, shortWork, anarchon{jitter: core.Disabled}.start},
	{"anarchon, no jitter, in-process", "postgres", fewInstances, shortWork, anarchon{jitter: core.Disabled, inProcess: true}.start},
	{"anarchon", "postgres", fewInstances, shortWork, anarchon{}.start},
	{"anarchon, in-process", "postgres", fewInstances, shortWork, anarchon{inProcess: true}.start},
	{"River", "postgres", fewInstances, shortWork, startRiver},
	{"anarchon, in-process", "redis", manyInstances, shortWork, anarchon{inProcess: true}.start},
	{"anarchon, in-process", "postgres", manyInstances, shortWork, anarchon{inProcess: true}.start},
	{"River", "postgres", manyInstances, shortWork, startRiver},
}

// idleSubjects are measured for the cost of idle jobs.
var idleSubjects = []subject{
	{"anarchon, with a plugin", "redis", 0, shortWork, anarchon{}.start},
	{"anarchon, in-process", "redis", 0, shortWork, anarchon{inProcess: true}.start},
	{"robfig/cron", "", 0, shortWork, startRobfig},
	{"netresearch/go-cron", "", 0, shortWork, startNetresearch},
	{"gocron", "", 0, shortWork, gocronLocker{}.start},
	{"asynq", "redis", 0, shortWork, startAsynqOne},
	{"River", "postgres", 0, shortWork, startRiver},
}

// instance holds the parameters of one instance of a subject.
type instance struct {
	Index  int           // from 0
	Store  string        // redis or postgres
	Addr   string        // of the store
	Jobs   int           // number of jobs
	Period time.Duration // between slots, which are aligned to the epoch; 0: the jobs are due once a year

	ran  func(job int, slot time.Time) // the handler of every job; slot is zero if the scheduler does not report it
	pids *[]int                        // the subject appends the processes that it starts
}

// cron returns a job's cron expression, with a seconds field. The expressions differ, so that a
// parser cache gives no advantage. Idle jobs differ in their time of day. Jobs that are due
// together differ only in the ten months that cannot be the current month in any time zone.
func (in *instance) cron(job int) string {
	month := int(time.Now().AddDate(0, 0, -2).Month())
	if in.Period == 0 {
		return fmt.Sprintf("%d %d %d 1 %d *", job%60, job/60%60, job/3600%24, (month+5)%12+1)
	}
	var months []string
	for i := range 12 {
		if i < 2 || job>>(i-2)&1 == 1 {
			months = append(months, strconv.Itoa((month-1+i)%12+1))
		}
	}
	return fmt.Sprintf("*/%d * * * %s *", int(in.Period.Seconds()), strings.Join(months, ","))
}

// job returns the name of job i.
func job(i int) string { return fmt.Sprintf("job-%05d", i) }

// slot returns the most recent slot, to which a task enqueued now belongs.
func (in *instance) slot() time.Time { return time.Now().Truncate(max(in.Period, 1)) }
