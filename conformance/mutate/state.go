package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"
)

// state is the progress of a campaign, which is saved after every step. Its methods are safe for
// concurrent use.
type state struct {
	Build     build
	Baselines map[string]baseline // by tester and check
	Results   map[string]result   // by the mutant's key

	mu   sync.Mutex
	path string
}

// build identifies what a campaign ran.
type build struct {
	Mutants string // hash of the mutants, to whose ids the baselines refer
	Files   string // hash of the code, the suite, the tests and the seed
}

// baseline is what a check does on the original code.
type baseline struct {
	Took    time.Duration
	Reached []int // sorted ids of the mutants that would change the execution
}

// anyMutant in baseline.Reached means that the check may reach every mutant.
const anyMutant = 0

// reaches reports whether the check can kill the mutant with that id.
func (b baseline) reaches(id int) bool {
	_, found := slices.BinarySearch(b.Reached, id)
	return found || slices.Contains(b.Reached, anyMutant)
}

// result is what is known about a mutant.
type result struct {
	Killed   bool     `json:",omitzero"`
	Tried    []string `json:",omitzero"` // each tester and check that the mutant has survived
	Passed   []string `json:",omitzero"` // the testers that have no check left to try
	Tester   string   `json:",omitzero"`
	Check    string   `json:",omitzero"` // the killer, or the killer in an earlier campaign
	Reason   string   `json:",omitzero"`
	Repeated bool     `json:",omitzero"` // the kill is an inconclusive result that repeated
}

// loadState reads the state at path, if there is one. If it belongs to another build, its killers
// only determine the order of checks, unless changed says which checks differ.
func loadState(path string, b build, changed *regexp.Regexp) (*state, error) {
	s := &state{path: path, Baselines: map[string]baseline{}, Results: map[string]result{}}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, s)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w; delete the file to start again", path, err)
	}
	if s.Build == b {
		return s, nil
	}
	if changed == nil && len(s.Results) > 0 { // the results may have taken hours
		if err := os.WriteFile(path+".old", text, 0o644); err != nil {
			return nil, err
		}
		log.Printf("the code or the checks have changed, so the campaign starts again; to continue instead, rename %s.old to %[1]s and pass -changed", path)
	}
	maps.DeleteFunc(s.Baselines, func(check string, _ baseline) bool {
		return s.Build.Mutants != b.Mutants || changed == nil || changed.MatchString(check)
	})
	for key, r := range s.Results {
		if changed == nil {
			r = result{Check: r.Check}
		} else {
			r.Tried, r.Passed = slices.DeleteFunc(r.Tried, changed.MatchString), nil
		}
		s.Results[key] = r
	}
	s.Build = b
	return s, nil
}

func (s *state) result(key string) result {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Results[key]
}

func (s *state) baseline(tester, check string) (baseline, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok := s.Baselines[tester+" "+check]
	return b, ok
}

// update calls modify under the lock and saves the state.
func (s *state) update(modify func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	modify()
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(s.path+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(s.path+".new", s.path)
}
