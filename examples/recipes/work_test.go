package recipes

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// testSlot is a Friday at 09:00. Each recipe is tested on its first slot from then on.
var testSlot = time.Date(2000, 1, 7, 9, 0, 0, 0, time.UTC)

// jobRecipes lists each recipe that returns a job, with the scenarios in which it deliberately does
// not pay every customer, and the number of payments that it makes instead.
var jobRecipes = map[string]struct {
	job    func(core.Handler) core.Job
	limits map[string]int
}{
	"nightly":      {job: nightly},
	"dailyCleanup": {job: dailyCleanup},
	"dailyExport":  {job: dailyExport},
	"patient": {
		job: func(h core.Handler) core.Job { return patient(h, func(core.Run) {}) },
	},
	"oncePerRelease": {
		job: func(h core.Handler) core.Job { return oncePerRelease(testSlot, h) },
	},
	"billing": {
		job: func(h core.Handler) core.Job { return billing(testSlot.Add(15*time.Hour), new(memoryCursor), h) },
	},

	// Another system may have paid the slot before the first deploy. payOut is also never restarted.
	"everyOtherFriday": {
		job:    func(h core.Handler) core.Job { return everyOtherFriday(testSlot, h) },
		limits: map[string]int{"first deploy after the slot": 0},
	},
	"payOut": {
		job:    payOut,
		limits: map[string]int{"first deploy after the slot": 0, "crash": paidBeforeFault},
	},

	// A reminder is useless after five minutes.
	"reminder": {
		job:    reminder,
		limits: map[string]int{"first deploy after the slot": 0, "outage of the store": 0, "outage of the service": 0},
	},

	// These jobs run every minute, so a newer slot replaces the missed one.
	"oneAtATime": {job: oneAtATime, limits: map[string]int{"outage of the store": 0, "outage of the service": 0}},
	"sideBySide": {job: sideBySide, limits: map[string]int{"outage of the store": 0, "outage of the service": 0}},
}

// scenarios each start 30 s before the slot, with no instance running.
var scenarios = map[string]func(*service){
	"first deploy before the slot": func(s *service) {
		s.deploy()
	},
	"first deploy after the slot": func(s *service) {
		s.sleepUntil(30 * time.Second)
		s.deploy()
	},
	"restart across the slot": func(s *service) {
		s.deploy()
		s.sleepUntil(-10 * time.Second)
		s.stop()
		s.sleepUntil(10 * time.Second)
		s.deploy()
	},
	"crash": func(s *service) {
		s.fault = func(kill func()) error {
			kill()
			return errors.New("killed")
		}
		s.deploy()
	},
	"outage of the store": func(s *service) {
		s.deploy()
		s.sleepUntil(-10 * time.Second)
		s.store.SetDown(true)
		time.Sleep(10 * time.Minute)
		s.store.SetDown(false)
	},
	"outage of the service": func(s *service) {
		s.deploy()
		s.sleepUntil(-10 * time.Second)
		s.stop()
		time.Sleep(10 * time.Minute)
		s.deploy()
	},
	"re-run": func(s *service) {
		s.fault = func(func()) error { return core.Permanent(errors.New("the bank refused")) }
		s.deploy()
		s.sleepUntil(3*time.Minute + 20*time.Second)
		s.rerun()
	},
	"rename": func(s *service) {
		s.deploy()
		s.sleepUntil(90 * time.Second)
		s.stop()
		s.job.Name += "-renamed"
		s.job.Timing.NoCatchUpWhenNew = true // as docs/operations/change-rename-remove.md advises
		s.deploy()
	},
}

// TestWorkIsDoneOnce counts the payments that each recipe makes for one slot in each scenario. It
// does not count runs, because a run can succeed without doing its work, or do it in several attempts.
func TestWorkIsDoneOnce(t *testing.T) {
	for name, recipe := range jobRecipes {
		for scenario, run := range scenarios {
			t.Run(name+"/"+scenario, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newService(t, recipe.job)
					s.sleepUntil(-30 * time.Second)
					run(s)
					time.Sleep(10 * time.Minute)
					s.stop()
					s.runNextSlot() // which must not repeat the work

					want, isLimited := recipe.limits[scenario]
					if !isLimited {
						want = customers
					}
					if got := len(s.payments); got != want {
						t.Errorf("made %d payments to %d customers, want %d", got, customers, want)
					}
					if s.repeats > 0 {
						t.Errorf("sent %d payments again although no run was cut short, want 0", s.repeats)
					}
					if s.fault != nil {
						t.Error("no run reached the fault")
					}
				})
			})
		}
	}
}

func TestEveryJobRecipeIsListed(t *testing.T) {
	files, err := filepath.Glob("*.go")
	must(t, err)

	var declared []string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		must(t, err)
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && returnsJob(fn) {
				declared = append(declared, fn.Name.Name)
			}
		}
	}
	slices.Sort(declared)

	if listed := slices.Sorted(maps.Keys(jobRecipes)); !slices.Equal(listed, declared) {
		t.Errorf("jobRecipes lists %v, want every recipe that returns a job: %v", listed, declared)
	}
}

// returnsJob reports whether a result of fn is a job, a pointer to one, or a slice of them.
func returnsJob(fn *ast.FuncDecl) bool {
	return fn.Type.Results != nil && slices.ContainsFunc(fn.Type.Results.List, func(result *ast.Field) bool {
		return strings.HasSuffix(types.ExprString(result.Type), "core.Job")
	})
}
