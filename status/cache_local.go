package status

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// localJobsReuse is how long the status of many local jobs is reused.
const localJobsReuse = 5 * time.Second

// localCache limits how often the page asks a scheduler with many jobs for their status, because that
// takes the scheduler's time in proportion to the number of jobs.
type localCache struct {
	scheduler *core.Scheduler

	mu   sync.Mutex
	jobs []core.JobStatus // nil if there is nothing to reuse; the elements are never modified
}

// all returns the jobs of this instance, sorted by name.
func (c *localCache) all() []core.JobStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.jobs != nil {
		return c.jobs
	}

	jobs := c.scheduler.Jobs()
	if len(jobs) > maxJobsPerRefresh {
		c.jobs = jobs
		time.AfterFunc(localJobsReuse, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.jobs = nil
		})
	}
	return jobs
}

// localJob returns the job's status on this instance, or nil if this instance does not have it.
func (h *handler) localJob(name string) *core.JobStatus {
	jobs := h.local.all()
	i, found := slices.BinarySearchFunc(jobs, name, func(j core.JobStatus, name string) int { return strings.Compare(j.Name, name) })
	if !found {
		return nil
	}
	return new(jobs[i])
}
