package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// state is the progress of a campaign, which is saved after every step. Its methods are safe for
// concurrent use.
type state struct {
	Build     string              // identifies the suite, the instrumented code and the seed
	Baselines map[string]baseline // by tester and check
	Results   map[string]result   // by the mutant's key

	mu   sync.Mutex
	path string
}

// baseline is what a check does on the original code.
type baseline struct {
	Took    time.Duration
	Reached []int // sorted ids of the mutants that would change the execution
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
// only determine the order of checks, unless keepKills is set.
func loadState(path, build string, keepKills bool) (*state, error) {
	s := &state{path: path, Baselines: map[string]baseline{}, Results: map[string]result{}}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, s)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w; delete the file to start again", path, err)
	}
	if s.Build != build {
		s.Build, s.Baselines = build, map[string]baseline{}
		for key, r := range s.Results {
			if !r.Killed || !keepKills {
				s.Results[key] = result{Check: r.Check}
			}
		}
	}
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
