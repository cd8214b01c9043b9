package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
)

// schedulers holds the schedulers and their configurations by name. Each function starts an instance
// and returns once its jobs are scheduled. stop shuts the instance down gracefully.
var schedulers = map[string]func(ctx context.Context, in *instance) (stop func()){
	"anarchon":                anarchon{}.start,
	"anarchon, no jitter":     anarchon{jitter: core.Disabled}.start,
	"anarchon, in-process":    anarchon{inProcess: true}.start,
	"anarchon, clock skew":    anarchon{skew: clockSkew}.start,
	"gocron":                  gocronLocker{}.start,
	"gocron, 1 s handlers":    gocronLocker{}.start,
	"gocron, clock skew":      gocronLocker{skew: clockSkew}.start,
	"asynq, one scheduler":    startAsynqOne,
	"asynq, three schedulers": startAsynqAll,
	"River":                   startRiver,
	"robfig/cron":             startRobfig,
	"netresearch/go-cron":     startNetresearch,
}

// noScheduler is the name of a subject that is only a server.
const noScheduler = "no scheduler"

// isAnarchon reports whether the named scheduler is a configuration of anarchon.
func isAnarchon(name string) bool { return strings.HasPrefix(name, "anarchon") }

// subject is a scheduler on a store, with a load. It has one row in the tables.
type subject struct {
	name      string // a key of schedulers, or noScheduler
	store     string // a key of storeNames, or "" for none
	instances int    // number of processes; 0 with dueNever, and with noScheduler
	due       pattern
	work      time.Duration // duration of a handler, with dueTogether and dueInSlowdown
	light     lightLoad     // only with dueLight
	program   string        // the build of this command that runs the instances; "" means this one
}

// title returns the subject's name in the tables.
func (s subject) title() string {
	if s.program == "" {
		return s.name
	}
	return s.name + " (" + filepath.Base(s.program) + ")"
}

// id returns the name by which the flag -run selects the subject.
func (s subject) id() string {
	prefix := s.title() + "/" + cmp.Or(s.store, "none") + "/"
	switch s.due {
	case dueNever:
		return prefix + "idle"
	case dueLight:
		return prefix + s.light.text
	case dueInSlowdown:
		return fmt.Sprintf("%s%d/slowdown", prefix, s.instances)
	}
	return fmt.Sprint(prefix, s.instances)
}

// hasHistory reports whether the store starts with full histories. PostgreSQL is filled even without a
// scheduler, so that it starts vacuumed like the others.
func (s subject) hasHistory() bool {
	if s.store == "postgres" {
		return s.due == dueTogether || s.due == dueLight
	}
	return s.due == dueLight && s.name != noScheduler
}

const (
	fewInstances  = 3
	manyInstances = rig.ManyInstances

	shortWork = 10 * time.Millisecond
	longWork  = time.Second

	// clockSkew is the clock offset between consecutive instances in the "clock skew" subjects.
	clockSkew = 50 * time.Millisecond
)

// defaultLoads lists the light loads of defaultSubjects.
const defaultLoads = `
	postgres/3x1000/together/10ms-20s
	postgres/3x200/together/50ms-2s
	postgres/3x50/together/1s-20s
	postgres/3x1000/spread/50ms-2s
	postgres/3x50/none`

// defaultSubjects lists the subjects that are measured without the flag -loads.
var defaultSubjects = slices.Concat([]subject{
	{name: "anarchon, no jitter", store: "redis", instances: fewInstances, work: shortWork},
	{name: "anarchon", store: "redis", instances: fewInstances, work: shortWork},
	{name: "anarchon, clock skew", store: "redis", instances: fewInstances, work: shortWork},
	{name: "gocron", store: "redis", instances: fewInstances, work: shortWork},
	{name: "gocron, 1 s handlers", store: "redis", instances: fewInstances, work: longWork},
	{name: "gocron, clock skew", store: "redis", instances: fewInstances, work: shortWork},
	{name: "asynq, one scheduler", store: "redis", instances: fewInstances, work: shortWork},
	{name: "asynq, three schedulers", store: "redis", instances: fewInstances, work: shortWork},
	{name: "anarchon, in-process", store: "redis", instances: manyInstances, work: shortWork},

	{name: "anarchon", store: "postgres", instances: fewInstances, work: shortWork},
	{name: "anarchon, in-process", store: "postgres", instances: fewInstances, work: shortWork},
	{name: "anarchon, no jitter", store: "postgres", instances: fewInstances, work: shortWork},
	{name: "River", store: "postgres", instances: fewInstances, work: shortWork},

	{name: "anarchon, in-process", store: "postgres", instances: manyInstances, work: shortWork},
	{name: "River", store: "postgres", instances: manyInstances, work: shortWork},
}, must(lightSubjects(defaultLoads)), []subject{
	{name: "anarchon", store: "postgres", instances: manyInstances, work: shortWork, due: dueInSlowdown},
	{name: "River", store: "postgres", instances: manyInstances, work: shortWork, due: dueInSlowdown},
	{name: "anarchon", store: "redis", instances: manyInstances, work: shortWork, due: dueInSlowdown},
	{name: "anarchon", store: "mariadb", instances: manyInstances, work: shortWork, due: dueInSlowdown},

	{name: "anarchon", store: "redis", due: dueNever},
	{name: "anarchon, in-process", store: "redis", due: dueNever},
	{name: "robfig/cron", due: dueNever},
	{name: "netresearch/go-cron", due: dueNever},
	{name: "gocron", due: dueNever},
	{name: "asynq, one scheduler", store: "redis", due: dueNever},
	{name: "River", store: "postgres", due: dueNever},
})

// lightSubjects returns the subjects for a list of loads that spaces separate: anarchon for each load, River
// for each load on PostgreSQL, and each kind of server without a scheduler.
func lightSubjects(loads string) (subjects []subject, err error) {
	var servers []string
	for text := range strings.FieldsSeq(loads) {
		s, err := parseLoad(text)
		if err != nil {
			return nil, fmt.Errorf("load %q: %w; the syntax is %s", text, err, loadSyntax)
		}

		s.name = "anarchon"
		subjects = append(subjects, s)
		if s.store == "postgres" {
			s.name = "River"
			subjects = append(subjects, s)
		}
		if s.store != "sqlite" && !slices.Contains(servers, s.store) {
			servers = append(servers, s.store)
		}
	}

	for _, store := range servers {
		none := lightLoad{text: "none", mix: mix{{Jobs: 50}}}
		subjects = append(subjects, subject{name: noScheduler, store: store, due: dueLight, light: none})
	}
	return subjects, nil
}

// withPrograms replaces each subject of anarchon with one for each program, unless there are no programs.
func withPrograms(subjects []subject, programs []string) (all []subject) {
	for _, s := range subjects {
		if !isAnarchon(s.name) || len(programs) == 0 {
			all = append(all, s)
			continue
		}

		for _, s.program = range programs {
			all = append(all, s)
		}
	}
	return all
}
