package main

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestPace(t *testing.T) {
	var idle, total uint64
	p := &pace{minJobs: 2, maxJobs: 4, settle: 4 * time.Second, minIdle: 0.35, cpuTimes: func() (uint64, uint64) { return idle, total }}
	crowd := false
	p.overloaded = func() bool { return crowd }
	now := time.Now()
	p.taskStarted(now)
	if !p.canStart(1, now) {
		t.Error("canStart = false with fewer than minJobs tasks running")
	}
	if idle, total = 100, 100; p.canStart(2, now.Add(time.Second)) {
		t.Error("canStart = true during the observation period")
	}
	if !p.canStart(2, now.Add(5*time.Second)) {
		t.Error("canStart = false with idle CPUs")
	}
	p.taskStarted(now.Add(6 * time.Second))
	p.latestTaskEnded()
	if idle, total = 150, 150; !p.canStart(2, now.Add(7*time.Second)) {
		t.Error("canStart = false after the latest task ended")
	}
	if idle, total = 160, 250; p.canStart(3, now.Add(10*time.Second)) {
		t.Error("canStart = true with only 10% idle CPU time")
	}
	if idle, total = 1000, 1100; p.canStart(4, now.Add(15*time.Second)) {
		t.Error("canStart = true with maxJobs tasks running")
	}
	if idle, total, crowd = 2000, 2100, true; p.canStart(2, now.Add(20*time.Second)) {
		t.Error("canStart = true on an overloaded machine")
	}
}

// TestNext checks that tasks wait only for their own prerequisites, and that package tests and
// conformance runs are balanced.
func TestNext(t *testing.T) {
	core, unit, onServer := task{name: "core", early: true}, task{name: "unit"}, task{name: "redis/default", server: true, needs: []string{"redis-8.6"}}
	lint := task{name: "make lint", lowPriority: true}
	scenarios, upgrades := task{name: "scenarios", alone: true}, task{name: "upgrades", alone: true}
	running := func(tasks ...task) map[string]task {
		all := map[string]task{}
		for _, t := range tasks {
			all[t.name] = t
		}
		return all
	}
	there := func([]string) bool { return true }
	noImages := func(needs []string) bool { return len(needs) == 0 }
	for _, tt := range []struct {
		what    string
		waiting []task
		running map[string]task
		tried   func([]string) bool
		want    string
	}{
		{"during compilation", []task{unit, onServer, core}, running(vet), there, "core"},
		{"during compilation, with no early task", []task{unit, onServer}, running(vet), there, ""},
		{"while images are built", []task{onServer, unit}, running(), noImages, "unit"},
		{"beside a package", []task{unit, onServer}, running(core), there, "redis/default"},
		{"beside a plugin", []task{onServer, unit}, running(task{name: "nats/default", server: true}), there, "unit"},
		{"beside a low-priority task", []task{unit, onServer}, running(core, lint), there, "redis/default"},
		{"when only plugins are left", []task{onServer}, running(task{name: "nats/default", server: true}), there, "redis/default"},
		{"before a task that runs alone", []task{scenarios, unit}, running(), there, "unit"},
		{"before a task that runs alone, while images are built", []task{scenarios, onServer}, running(), noImages, ""},
		{"a task that runs alone, beside a low-priority task", []task{scenarios}, running(lint), there, ""},
		{"when only tasks that run alone are left", []task{scenarios, upgrades}, running(), there, "scenarios"},
		{"beside a task that runs alone", []task{upgrades}, running(scenarios), there, ""},
	} {
		got := ""
		if i := nextTask(tt.waiting, tt.running, tt.tried); i >= 0 {
			got = tt.waiting[i].name
		}
		if got != tt.want {
			t.Errorf("%s: next task is %q, want %q", tt.what, got, tt.want)
		}
	}
}

// TestNextLowPriority checks that low-priority tasks run one at a time, after compilation.
func TestNextLowPriority(t *testing.T) {
	unit, lint := task{name: "unit"}, task{name: "make lint", lowPriority: true}
	for what, tt := range map[string]struct {
		waiting []task
		running map[string]task
		want    int
	}{
		"during compilation":               {[]task{lint}, map[string]task{vet.name: vet}, -1},
		"before compilation":               {[]task{lint, vet}, nil, -1},
		"beside others":                    {[]task{unit, lint}, map[string]task{"core": {name: "core"}}, 1},
		"beside another low-priority task": {[]task{lint}, map[string]task{"race": {name: "race", lowPriority: true}}, -1},
		"when there is none":               {[]task{unit}, nil, -1},
	} {
		if got := nextLowPriority(tt.waiting, tt.running); got != tt.want {
			t.Errorf("%s: got index %d, want %d", what, got, tt.want)
		}
	}
}

// goTest returns a task that runs a shell script in place of go test.
func goTest(name, script string) task {
	return task{name: name, dir: ".", command: []string{"sh", "-c", script}, only: func([]string) []string {
		return []string{"sh", "-c", script}
	}}
}

// A task whose server is unavailable does not run, and fails the whole run.
func TestMissingServerFailsTheRun(t *testing.T) {
	unit, pkg, variant := goTest("unit", `echo '{"Action":"pass","Test":"TestA"}'`), goTest("redisstore", "true"), goTest("redis/valkey", "true")
	pkg.needs, variant.needs, variant.server = []string{"valkey-9"}, []string{"valkey-9"}, true
	r := &runner{out: new(strings.Builder), pace: newPace(2), provider: newProvider()}
	r.provider.resolve("valkey-9", errors.New("no engine"))
	var summary strings.Builder
	err := report(&summary, r.run(t.Context(), []task{unit, variant, pkg}))
	if want := "NOT TESTED: redis/valkey, redisstore: no engine\n"; err == nil || !strings.Contains(summary.String(), want) {
		t.Errorf("got error %v, want an error and %q in:\n%s", err, want, &summary)
	}
}
