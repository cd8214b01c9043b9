package model

import "github.com/anarchon-go/anarchon/core/store"

// FirstRelease returns a view of the same store as a plugin of the first release has it.
// Such a plugin knows no [store.JobsRecaller] and no [store.Pauser], pauses do not stop
// it, a clock that was ahead silences its jobs, and what it does not know it keeps as it
// is. Instances of both versions share a store during a deploy.
func (s *Store) FirstRelease() *Store { return &Store{s.shared, s.namespace, true} }

func (s *Store) sinceFirst() error {
	if s.first {
		return store.ErrUnsupported
	}
	return nil
}

// hide takes out of a job, for one call, what a plugin of the first release does not know.
func (s *Store) hide(of state) (restore func()) {
	j, ok := of.(*Job)
	if !ok || !s.first {
		return func() {}
	}
	gaps, pause, token := j.job.Gaps, j.job.Pause, j.job.LastToken
	j.job.Gaps, j.job.Pause = nil, store.Pause{}
	return func() {
		j.job.Gaps, j.job.Pause = gaps, pause
		for _, a := range j.job.Runs {
			a.ByHand = a.ByHand && a.Token <= token // a new attempt had it of the one before
		}
	}
}
