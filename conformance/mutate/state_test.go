package main

import (
	"path/filepath"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
)

func TestStateKeepsOnlyWhatAnEditLeftValid(t *testing.T) {
	path, saved := filepath.Join(t.TempDir(), "state"), build{"mutants", "files"}
	killed, alive := result{Killed: true, Check: "a"}, result{Tried: []string{"t a", "t b"}, Passed: []string{"t"}}
	s, err := loadState(path, saved, nil)
	if err == nil {
		err = s.update(func() {
			s.Baselines, s.Results = map[string]baseline{"t a": {}, "t b": {}}, map[string]result{"killed": killed, "alive": alive}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		build         build
		changed       *regexp.Regexp
		baselines     int
		killed, alive result
	}{
		{saved, nil, 2, killed, alive},
		{build{"mutants", "edited"}, nil, 0, result{Check: "a"}, result{}},
		{build{"mutants", "edited"}, regexp.MustCompile("b$"), 1, killed, result{Tried: []string{"t a"}}},
		{build{"others", "edited"}, regexp.MustCompile("b$"), 0, killed, result{Tried: []string{"t a"}}},
	} {
		s, err := loadState(path, c.build, c.changed)
		if err != nil || len(s.Baselines) != c.baselines || !reflect.DeepEqual(s.Results, map[string]result{"killed": c.killed, "alive": c.alive}) {
			t.Errorf("%+v: got %v, %+v, %v", c, s.Baselines, s.Results, err)
		}
	}
}

func TestBudgetSkipsChecksThatDoNotFit(t *testing.T) {
	trials := []trial{{kit.Check{ID: "a"}, time.Second}, {kit.Check{ID: "b"}, time.Minute}, {kit.Check{ID: "c"}, time.Second}, {kit.Check{ID: "d"}, time.Second}}
	c := &campaign{checks: regexp.MustCompile("[abd]"), budget: 2 * time.Second}
	if got := c.selectTrials(mutant{}, trials); len(got) != 2 || got[0].check.ID != "a" || got[1].check.ID != "d" {
		t.Errorf("got %v; want a and d", got)
	}
	c.budget, c.brief = 0, map[string]bool{"harmless": true}
	if brief, all := c.selectTrials(mutant{key: "harmless"}, trials), c.selectTrials(mutant{}, trials); len(brief) != 1 || len(all) != 3 {
		t.Errorf("without a budget, got %v for a harmless mutant and %v for another", brief, all)
	}
}
