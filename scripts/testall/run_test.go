package main

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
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

// TestRepeat: what passes when it is alone is told, and does not count as failed.
func TestRepeat(t *testing.T) {
	t.Chdir(t.TempDir())
	const failed = `{"Action":"output","Package":"a","Test":"TestA/b","Output":"    a_test.go:1: late\n"}
{"Action":"fail","Package":"a","Test":"TestA/b"}
{"Action":"fail","Package":"a","Test":"TestA"}
{"Action":"output","Package":"a","Output":"FAIL\ta\t0.1s\n"}
{"Action":"fail","Package":"a"}`
	const passed = `{"Action":"pass","Package":"a","Test":"TestA"}
{"Action":"output","Package":"a","Output":"ok  \ta\t0.1s\n"}
{"Action":"pass","Package":"a"}`
	script := "if [ -e again ]; then printf '%s\\n' '" + passed + "'; else touch again; printf '%s\\n' '" + failed + "'; exit 1; fi"
	var out strings.Builder
	r := &runner{out: &out, pace: newPace(2), provider: newProvider(), began: time.Now()}
	results := r.run(t.Context(), []task{goTest("flaky", script), goTest("broken", "echo no; exit 3")})
	repeated := r.repeat(t.Context(), results, 1)
	if want := []string{"a TestA/b: passed alone, at try 2; before: a_test.go:1: late"}; !slices.Equal(repeated, want) {
		t.Errorf("repeated: %q\n%s", repeated, out.String())
	}
	var closing strings.Builder
	err := report(&closing, results, repeated, false)
	if err == nil || !strings.Contains(closing.String(), "1 failed, 1 repeated") || !strings.Contains(closing.String(), "ok  \ta\t0.1s\nrepeated: a TestA/b") {
		t.Errorf("%v\n%s", err, closing.String())
	}
}

// TestRepeatAfterAPanic: the tests that a panic kept from running are judged, too; after a
// plain failure only what failed runs again.
func TestRepeatAfterAPanic(t *testing.T) {
	for fails, want := range map[string]string{
		`panic("once")`:   "FAILED: a TestFlaky/once",
		`t.Error("once")`: "-run '^(TestFlaky|TestBroken)$'",
	} {
		t.Chdir(t.TempDir())
		source := `package a

import ("os"; "testing")

func TestFlaky(t *testing.T) {
	t.Run("once", func(t *testing.T) {
		if os.Mkdir("again", 0o700) == nil { ` + fails + ` }
	})
}

func TestBroken(t *testing.T) { t.Error("always") }
`
		if err := os.CopyFS(".", fstest.MapFS{"go.mod": {Data: []byte("module a\n")}, "a_test.go": {Data: []byte(source)}}); err != nil {
			t.Fatal(err)
		}
		var out, closing strings.Builder
		r := &runner{out: &out, pace: newPace(2), provider: newProvider()}
		results := r.run(t.Context(), []task{{name: "a", dir: ".", command: []string{"go", "test", "."}, only: onlyTests("."), vetted: true}})
		err := report(&closing, results, r.repeat(t.Context(), results, 1), false)
		if err == nil || !strings.Contains(closing.String(), want) || !strings.Contains(closing.String(), "FAILED: a TestBroken") {
			t.Errorf("after %s: %v; want a failure with TestBroken and %q:\n%s", fails, err, want, &closing)
		}
	}
}

func TestProofsAreNotRepeated(t *testing.T) {
	for why, repeats := range map[string]int{
		`c.go:1: linear/shared: fail rule: R-CLAIM-1 saw: job "j": no order of its 39 calls follows the rules`: 0,
		"====== WARNING: DATA RACE Write at 0x00c000012345":                                                    0,
		"c.go:1: linear/shared: error saw: no answer within 10s":                                               1,
	} {
		r := &runner{out: new(strings.Builder)}
		failed := result{task: goTest("passes", "true"), summary: summary{failed: []failure{{test: "TestA", why: why}}}}
		if repeated := r.repeat(t.Context(), []result{failed}, 1); len(repeated) != repeats {
			t.Errorf("%s: repeated are %q; want %d", why, repeated, repeats)
		}
	}
}

// TestProofOfARepeatStands, though the next try would pass.
func TestProofOfARepeatStands(t *testing.T) {
	t.Chdir(t.TempDir())
	const races = `mkdir again 2>/dev/null || exit 0
echo '{"Action":"output","Package":"a","Test":"TestA","Output":"WARNING: DATA RACE"}'
echo '{"Action":"fail","Package":"a","Test":"TestA"}'`
	r := &runner{out: new(strings.Builder)}
	results := []result{{task: goTest("races", races), summary: summary{failed: []failure{{named: "a TestA", test: "TestA", why: "late"}}}}}
	if repeated := r.repeat(t.Context(), results, 2); len(repeated) > 0 || !slices.ContainsFunc(results[0].failed, failure.proven) {
		t.Errorf("repeated are %q, failed %+v; want the race among the failures", repeated, results[0].failed)
	}
}

// TestNotTested: a plugin without its server is not tested, which only CI forbids. A package
// tests what it can, but on CI, where each of its tests would fail for the same reason.
func TestNotTested(t *testing.T) {
	unit, pkg, variant := goTest("unit", `echo '{"Action":"pass","Test":"TestA"}'`), goTest("redisstore", "true"), goTest("redis/valkey", "true")
	pkg.needs, variant.needs, variant.server = []string{"valkey-9"}, []string{"valkey-9"}, true
	for ci, want := range map[bool]string{false: "redis/valkey", true: "redis/valkey, redisstore"} {
		r := &runner{out: new(strings.Builder), pace: newPace(2), provider: newProvider(), ci: ci}
		r.provider.tell("valkey-9", errors.New("no engine"))
		var closing strings.Builder
		if err := report(&closing, r.run(t.Context(), []task{unit, variant, pkg}), nil, ci); (err != nil) != ci {
			t.Errorf("on CI %t: %v", ci, err)
		}
		if want = "not tested: " + want + ": no engine\n"; !strings.Contains(closing.String(), want) {
			t.Errorf("lacks %q:\n%s", want, closing.String())
		}
	}
}
