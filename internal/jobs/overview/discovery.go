package overview

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Discovery is a store for a reader that lists all jobs repeatedly. On some stores a listing costs
// far more than reading the same jobs by name, because it visits the data of other programs too.
// Discovery then lists rarely, and serves the listings in between by reading the jobs that it knows
// and the local jobs. Its results are always current, but may lack a new job of another instance,
// so an action or a single check must not use it.
//
// The caller must list the jobs before the control records, and must not list concurrently.
type Discovery struct {
	wrap.Store
	localJobs func() []core.JobStatus

	pace          listingPace
	jobs, records listing
	listedAt      int64 // the store's time at the end of its last complete listing of jobs
	recordsDue    bool  // the store has listed the jobs, but not yet the records
	err           error
}

// listing is the state of the listings of either jobs or control records.
type listing struct {
	known   map[string]bool // the jobs that the last complete listing returned, and those read since
	found   map[string]bool // the jobs that the store's current listing has returned
	pending []string        // the names or keys that the current listing has yet to read
	spent   time.Duration   // the duration of the calls of the current listing
}

// NewDiscovery returns a Discovery that reads s, and always includes localJobs.
func NewDiscovery(s store.Store, localJobs func() []core.JobStatus) *Discovery {
	d := &Discovery{localJobs: localJobs}
	d.jobs.known = map[string]bool{}
	d.records.known = map[string]bool{}

	d.Store = wrap.Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if req, ok := request.(store.JobsRequest); ok && len(req.Jobs) == 0 {
			return d.listJobs(ctx, req)
		}
		if req, ok := request.(store.GetControlRequest); ok && len(req.Keys) == 0 && req.Prefix == "" {
			return d.listRecords(ctx, req)
		}
		return call(ctx)
	}}
	return d
}

// Expire sends the next listing to the store.
func (d *Discovery) Expire() { d.pace.endBackoff() }

// Err returns the error of the store's last listing of jobs. If it is not nil, new jobs may be
// missing for longer than usual. hasListed reports whether any listing has succeeded.
func (d *Discovery) Err() (hasListed bool, err error) { return d.pace.hasListed, d.err }

// listJobs returns one page of all jobs. The first page decides whether the store lists the jobs, or
// whether the known jobs are read by name.
func (d *Discovery) listJobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	start := time.Now()
	if req.Page == "" {
		d.jobs.spent = 0
		d.jobs.found = map[string]bool{}
		d.jobs.pending = nil
		if !d.pace.isDue(start) {
			d.jobs.pending = d.names()
		}
	}
	if len(d.jobs.pending) > 0 {
		return d.readKnownJobs(ctx, req.Limit)
	}

	ans, err := store.Jobs(ctx, d.To, req)
	d.err = err
	if err != nil {
		d.pace.recordFailure(time.Now(), time.Since(start), rand.Float64())
		return ans, err
	}

	d.jobs.spent += time.Since(start)
	for _, j := range ans.Jobs {
		d.jobs.found[j.Job] = true
	}
	if ans.Next == "" {
		d.jobs.known = d.jobs.found
		d.listedAt = ans.Now
		d.recordsDue = true
		d.pace.recordListing(time.Now(), d.jobs.spent, rand.Float64())
	}
	return ans, nil
}

// readKnownJobs returns the next page of a listing by name.
func (d *Discovery) readKnownJobs(ctx context.Context, limit int) (store.JobsAnswer, error) {
	start := time.Now()
	names, next := d.jobs.takePending(limit)
	ans, err := store.Jobs(ctx, d.To, store.JobsRequest{Jobs: names})
	if err != nil {
		d.pace.recordOutage()
		return ans, err
	}

	for _, j := range ans.Jobs {
		d.jobs.known[j.Job] = true // a local job stays known after its removal
	}

	d.jobs.spent += time.Since(start)
	if next == "" {
		d.pace.recordReadByName(d.jobs.spent)
	}
	ans.Next = next
	return ans, nil
}

// listRecords lets the store list the records only after it has listed the jobs, because a job whose
// record is known but whose state was not read would appear to have missed its slots.
func (d *Discovery) listRecords(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if req.Page == "" {
		d.records.spent = 0
		d.records.found = map[string]bool{}
		d.records.pending = nil
		if !d.recordsDue {
			d.records.pending = []string{control.NamespaceKey}
			for _, name := range d.names() {
				d.records.pending = append(d.records.pending, control.JobKey(name))
			}
		}
	}

	if len(d.records.pending) > 0 {
		keys, next := d.records.takePending(req.Limit)
		ans, err := store.GetControl(ctx, d.To, store.GetControlRequest{Keys: keys})
		addJobsOf(d.records.known, ans.Records)
		ans.Next = next
		return ans, err
	}

	start := time.Now()
	ans, err := store.GetControl(ctx, d.To, req)
	d.records.spent += time.Since(start)
	addJobsOf(d.records.found, ans.Records)
	if err == nil && ans.Next == "" {
		d.records.known = d.records.found
		d.recordsDue = false
		d.pace.recordListingOfRecords(d.records.spent)
	}
	return ans, err
}

// addJobsOf adds the jobs to which records belong to a set.
func addJobsOf(set map[string]bool, records []store.ControlRecord) {
	for _, r := range records {
		if job, ok := strings.CutPrefix(r.Key, control.JobKey("")); ok && store.CheckName("job", job) == nil {
			set[job] = true
		}
	}
}

// names returns the sorted names of the known and the local jobs. There is at least one, because a
// request without names is a listing.
func (d *Discovery) names() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(d.jobs.known)), maps.Keys(d.records.known))
	for _, j := range d.localJobs() {
		names = append(names, j.Name)
	}
	if len(names) == 0 {
		return []string{"any"}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// takePending removes one page from pending, and returns it with the token of the next page.
func (l *listing) takePending(limit int) (page []string, next string) {
	n := min(limit, len(l.pending))
	page = l.pending[:n:n]
	l.pending = l.pending[n:]
	if len(l.pending) > 0 {
		next = l.pending[0]
	}
	return page, next
}
