package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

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

// TestRepeatHidesNothing: beside a test that fails once, no fault comes out green.
func TestRepeatHidesNothing(t *testing.T) {
	const head = `package a

import ("os"; "testing")

func once() bool { return os.Mkdir("again", 0o700) == nil }
`
	for name, c := range map[string]struct{ tests, want string }{
		"a panic takes the rest along": {`
func TestA(t *testing.T) { t.Run("b", func(*testing.T) { if once() { panic("once") } }) }
func TestB(t *testing.T) { t.Error("always") }`, "FAILED: a TestB: a_test.go:8: always\n  run just that: go test -count=1 .\n"},
		"a test fails after another only": {`
var dirty bool
func TestA(t *testing.T) { dirty = true }
func TestB(t *testing.T) { if dirty { t.Error("always") } }`, "run just that: go test -count=1 . -run '^(TestB)$'"},
		"it is skipped the next time": {`
func TestA(t *testing.T) { if once() { t.Fatal("once") }; t.Skip() }`, "FAILED: a TestA"},
		"a race is booked to a test that passes": {`
func TestA(t *testing.T) { if once() { println("WARNING: DATA RACE") } }`, "FAILED: a TestA: WARNING: DATA RACE"},
		"a race outside of tests": {`
var first = once()
func TestMain(m *testing.M) { if first { println("WARNING: DATA RACE") }; m.Run() }
func TestA(t *testing.T) { if first { t.Fatal("once") } }`, "FAILED: a: WARNING: DATA RACE"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, fstest.MapFS{"go.mod": {Data: []byte("module a\n")}, "a_test.go": {Data: []byte(head + c.tests)}}); err != nil {
				t.Fatal(err)
			}
			t.Chdir(dir)
			r := &runner{out: new(strings.Builder)}
			results := []result{execute(t.Context(), task{name: "a", dir: ".", command: []string{"go", "test", "."}, only: onlyTests("."), vetted: true})}
			var closing strings.Builder
			err := report(&closing, results, r.repeat(t.Context(), results, 1), false)
			if err == nil || !strings.Contains(closing.String(), c.want) {
				t.Errorf("%v; want a failure with %q:\n%s", err, c.want, &closing)
			}
		})
	}
}

func TestProofsAreNotRepeated(t *testing.T) {
	for why, repeats := range map[string]int{
		`c.go:1: linear/shared: fail rule: R-CLAIM-1 saw: job "j": no order of its 39 calls follows the rules`: 0,
		"====== WARNING: DATA RACE Write at 0x00c000012345":                                                    0,
		"fatal error: concurrent map writes":                                                                   0,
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
