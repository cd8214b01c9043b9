// Package workload defines the jobs of TestSlowStore, for the test and for its instances. Jobs are
// numbered from 0.
package workload

import (
	"fmt"
	"time"
)

// River is the value of Config.Backend that selects River on PostgreSQL instead of anarchon.
const River = "river"

// HistorySize is the number of runs that the store keeps of each job. It is anarchon's default.
const HistorySize = 100

// Config configures an instance.
type Config struct {
	Backend string // the name of a plugin, or River
	URL     string
	Jobs    int
	Due     time.Time // a whole second at which all jobs are due

	Lease      time.Duration // 0 means the default
	IsBorrowed bool          // the backend uses a pool of the service
	IsCluster  bool          // URL leads to a Redis Cluster
}

// Start reports that a handler has started.
type Start struct {
	Job      int
	Slot, At time.Time
}

// Schedule returns a job's cron expression in UTC, with a seconds field. Of ten jobs, one is nightly,
// two are hourly, and seven are minutely.
func (c Config) Schedule(job int) string {
	hour, minute, second := c.Due.UTC().Clock()
	switch {
	case job%10 == 0:
		return fmt.Sprintf("%d %d %d * * *", second, minute, hour)
	case !IsMinutely(job):
		return fmt.Sprintf("%d %d * * * *", second, minute)
	}
	return fmt.Sprintf("%d * * * * *", second)
}

// IsMinutely reports whether a job is due every minute, and not hourly or nightly.
func IsMinutely(job int) bool { return job%10 >= 3 }

// Name returns a job's name.
func Name(job int) string { return fmt.Sprintf("job-%04d", job) }

// MaxAttempts returns 1 for half the jobs of each schedule, as in a crontab, and 3 for the others, as
// in a service.
func MaxAttempts(job int) int { return 1 + 2*(job/10%2) }

// Duration returns how long a job's handler takes. The durations are spread evenly from 0 to 10 s.
func Duration(job int) time.Duration {
	const prime = 7919
	return time.Duration(job*prime%10_000) * time.Millisecond
}
