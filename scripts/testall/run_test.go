package main

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestPace(t *testing.T) {
	var idle, total uint64
	p := &pace{few: 2, most: 4, settle: 4 * time.Second, spare: 0.35, busy: func() (uint64, uint64) { return idle, total }}
	crowd := false
	p.crowded = func() bool { return crowd }
	now := time.Now()
	p.began(now)
	if !p.room(1, now) {
		t.Error("the first few must wait")
	}
	if idle, total = 100, 100; p.room(2, now.Add(time.Second)) {
		t.Error("a task began before the last one showed its appetite")
	}
	if !p.room(2, now.Add(5*time.Second)) {
		t.Error("the processors are idle, and nothing begins")
	}
	p.began(now.Add(6 * time.Second))
	p.settled()
	if idle, total = 150, 150; !p.room(2, now.Add(7*time.Second)) {
		t.Error("a task that has ended keeps the next one waiting")
	}
	if idle, total = 160, 250; p.room(3, now.Add(10*time.Second)) {
		t.Error("the processors have a tenth of their time left, and a task begins")
	}
	if idle, total = 1000, 1100; p.room(4, now.Add(15*time.Second)) {
		t.Error("more run than may")
	}
	if idle, total, crowd = 2000, 2100, true; p.room(2, now.Add(20*time.Second)) {
		t.Error("a crowd waits for the processors, and a task begins")
	}
}

// TestNext: nothing waits for what it does not need, and what waits a lot runs beside what
// computes a lot.
func TestNext(t *testing.T) {
	core, unit, onServer := task{name: "core", early: true}, task{name: "unit"}, task{name: "redis/default", server: true, needs: []string{"redis-8.6"}}
	lint := task{name: "make lint", spare: true}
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
		{"while all is compiled", []task{unit, onServer, core}, running(vet), there, "core"},
		{"while all is compiled, without more", []task{unit, onServer}, running(vet), there, ""},
		{"while images are made", []task{onServer, unit}, running(), noImages, "unit"},
		{"beside a package", []task{unit, onServer}, running(core), there, "redis/default"},
		{"beside a plugin", []task{onServer, unit}, running(task{name: "nats/default", server: true}), there, "unit"},
		{"beside what takes the time that is left", []task{unit, onServer}, running(core, lint), there, "redis/default"},
		{"when only plugins are left", []task{onServer}, running(task{name: "nats/default", server: true}), there, "redis/default"},
	} {
		got := ""
		if i := next(tt.waiting, tt.running, tt.tried); i >= 0 {
			got = tt.waiting[i].name
		}
		if got != tt.want {
			t.Errorf("%s the next is %q, want %q", tt.what, got, tt.want)
		}
	}
}

// TestNextSpare: one task at a time takes the time that the others leave, once all is compiled.
func TestNextSpare(t *testing.T) {
	unit, lint := task{name: "unit"}, task{name: "make lint", spare: true}
	for what, tt := range map[string]struct {
		waiting []task
		running map[string]task
		want    int
	}{
		"while all is compiled":  {[]task{lint}, map[string]task{vet.name: vet}, -1},
		"before it is":           {[]task{lint, vet}, nil, -1},
		"beside others":          {[]task{unit, lint}, map[string]task{"core": {name: "core"}}, 1},
		"beside one of its kind": {[]task{lint}, map[string]task{"race": {name: "race", spare: true}}, -1},
		"when there is none":     {[]task{unit}, nil, -1},
	} {
		if got := nextSpare(tt.waiting, tt.running); got != tt.want {
			t.Errorf("%s it is %d, want %d", what, got, tt.want)
		}
	}
}

// goTest is a task whose go test is a shell, which is given the script.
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
	r.provider.tell("valkey-9", errors.New("no engine"))
	var summary strings.Builder
	err := report(&summary, r.run(t.Context(), []task{unit, variant, pkg}))
	if want := "NOT TESTED: redis/valkey, redisstore: no engine\n"; err == nil || !strings.Contains(summary.String(), want) {
		t.Errorf("got error %v, want an error and %q in:\n%s", err, want, &summary)
	}
}
