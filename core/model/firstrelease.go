package model

import "github.com/anarchon-go/anarchon/core/store"

// FirstRelease returns a view of the same store that behaves like a plugin of the first release,
// for testing deploys in which two versions share a store. The view does not support
// [store.JobsRecaller] or [store.Pauser] and ignores pauses. After the store's clock was ahead, it
// refuses a job's slots until the clock catches up. It preserves stored fields that it does not
// know.
func (s *Store) FirstRelease() *Store { return &Store{s.shared, s.namespace, true} }

func (s *Store) requireNewerRelease() error {
	if s.firstRelease {
		return store.ErrUnsupported
	}
	return nil
}

// hideNewerFields removes the fields that the first release does not know from a job, until restore
// is called. It does nothing unless s is a FirstRelease view.
func (s *Store) hideNewerFields(of jobData) (restore func()) {
	j, ok := of.(*Job)
	if !ok || !s.firstRelease {
		return func() {}
	}
	gaps, pause, token := j.job.Gaps, j.job.Pause, j.job.LastToken
	j.job.Gaps, j.job.Pause = nil, store.Pause{}
	return func() {
		j.job.Gaps, j.job.Pause = gaps, pause
		for _, a := range j.job.Runs {
			a.ByHand = a.ByHand && a.Token <= token // the first release does not pass ByHand on to a new attempt
		}
	}
}
