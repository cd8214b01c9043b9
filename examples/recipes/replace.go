package recipes

import (
	"errors"

	"github.com/anarchon-go/anarchon/core"
)

// replaceJob adds a job to this instance, replacing any job with the same name. If the new job is
// invalid, replaceJob returns an error and the old job stays in place.
func replaceJob(s *core.Scheduler, job core.Job) error {
	// Add validates the job before it checks for a duplicate name.
	if err := s.Add(job); !errors.Is(err, core.ErrDuplicateJob) {
		return err
	}
	if err := s.Remove(job.Name); err != nil {
		return err
	}
	return s.Add(job)
}
