package model

import "github.com/anarchon-go/anarchon/core/store"

// FirstRelease returns a view of the same store that behaves like a plugin of the first release,
// for testing deploys in which two versions share a store. The view does not support
// [store.JobsRecaller] or [store.Pauser] and ignores pauses. After the store's clock was ahead, it
// refuses a job's slots until the clock catches up. It preserves stored fields that it does not
// know.
func (s *Store) FirstRelease() *Store {
	return &Store{shared: s.shared, namespace: s.namespace, firstRelease: true}
}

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

	gaps := j.job.Gaps
	pause := j.job.Pause
	token := j.job.LastToken
	j.job.Gaps = nil
	j.job.Pause = store.Pause{}

	return func() {
		j.job.Gaps = gaps
		j.job.Pause = pause

		// The first release does not pass ByHand on to a new attempt.
		for _, a := range j.job.Runs {
			if a.Token > token {
				a.ByHand = false
			}
		}
	}
}
