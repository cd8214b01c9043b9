package model

import "github.com/anarchon-go/anarchon/core/store"

// The methods in this file split an operation of a lease store into a read and a write, so that a test
// can simulate a backend that decides outside the store.

// Load returns a copy of a job's state. It panics on a claim-only store.
func (s *Store) Load(job string) *Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.job(s.hooks.key(s.namespace, job)).(*Job).Clone()
}

// Save replaces a job's state by a copy of j.
func (s *Store) Save(job string, j *Job) {
	s.mu.Lock()
	defer s.mu.Unlock()

	key := s.hooks.key(s.namespace, job)
	s.jobs[key] = j.Clone()
	for _, run := range j.job.Runs {
		s.ids.add(run.Claim, key, s.jobs)
	}
}

// CheckClaimID returns a [store.InvalidError] if a job other than req.Job holds req.ID (R-CLAIM-3).
func (s *Store) CheckClaimID(req store.ClaimRequest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hooks.checkID(s, s.hooks.key(s.namespace, req.Job), req.ID)
}
