package overview

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// sharedStore is a store whose listings take time, and fail if they take longer than 10 s.
type sharedStore struct {
	wrap.Store
	listing, byName time.Duration // the duration of a listing, and of a read of jobs by name
	stall           time.Duration // the extra duration of the next listing
	recordsErr      error         // the error of every read of records
	spent           time.Duration // the duration of all listings
}

func newSharedStore(listing, byName time.Duration) *sharedStore {
	s := &sharedStore{listing: listing, byName: byName}
	delay := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		jobs, isJobs := request.(store.JobsRequest)
		records, isRecords := request.(store.GetControlRequest)
		if isRecords && s.recordsErr != nil {
			return nil, s.recordsErr
		}

		listsJobs := isJobs && len(jobs.Jobs) == 0
		listsRecords := isRecords && len(records.Keys) == 0
		if listsJobs || listsRecords {
			took := min(s.listing+s.stall, 10*time.Second)
			s.stall = 0
			time.Sleep(took)
			s.spent += took
			if took < s.listing {
				return nil, context.DeadlineExceeded
			}
		} else if isJobs {
			time.Sleep(s.byName)
		}
		return call(ctx)
	}

	s.Store = wrap.Store{To: coretest.NewStore(store.KindLease), By: delay}
	return s
}

// runHourly runs an instance with one job until the job has run.
func runHourly(t *testing.T, in store.Store, job string) *core.Scheduler {
	t.Helper()
	s, err := core.New(in, core.Options{Timing: core.Timing{CatchUp: core.Disabled}})
	if err != nil {
		t.Fatal(err)
	}
	succeed := func(context.Context, core.Run) error { return nil }
	if err := s.Add(core.Job{Name: job, Schedule: core.Every(time.Hour), Handler: succeed}); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 61*time.Minute)
	defer cancel()
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestWatchBacksOffItsListings(t *testing.T) {
	for name, c := range map[string]struct {
		listing time.Duration
		missed  int
	}{
		"slow listings":    {listing: 1400 * time.Millisecond, missed: 2},
		"failing listings": {listing: time.Minute, missed: 1}, // the job "other" is never discovered
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const hours = 12
				shared := newSharedStore(c.listing, time.Millisecond)
				runHourly(t, shared, "other")
				s := runHourly(t, shared, "own")
				time.Sleep(2 * time.Hour)

				ctx, cancel := context.WithTimeout(t.Context(), hours*time.Hour)
				defer cancel()
				reports, failures := 0, 0
				Watch(ctx, s, func(r Report) {
					reports++
					if len(r.Findings) != c.missed || r.Findings[c.missed-1].Job != "own" || r.Findings[0].Cause != Missed {
						t.Fatalf("got the findings %+v, want %d missed jobs", r.Findings, c.missed)
					}
				}, func(error) { failures++ })

				if want := hours * 55; reports < want {
					t.Errorf("got %d reports in %d hours, want at least %d, or nearly one a minute", reports, hours, want)
				}
				listingsFail := c.missed == 1
				if (failures > 0) != listingsFail {
					t.Errorf("got %d errors, want errors: %t", failures, listingsFail)
				}

				// Allow two rounds an hour, and five at the start. A round lists jobs and records, or times out.
				if limit := (2*hours + 5) * min(2*c.listing, 10*time.Second); shared.spent > limit {
					t.Errorf("listings took %v in %d hours, want at most %v", shared.spent, hours, limit)
				}
			})
		})
	}
}

func TestDiscoveryFindsNewJobs(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		listing, byName, wait time.Duration
		isLocal, expire, want bool
	}{
		"fast listings":                {listing: 10 * ms, want: true},
		"reads by name are slow too":   {listing: 3000 * ms, byName: 2000 * ms, want: true},
		"slow listings":                {listing: 3000 * ms, wait: 20 * time.Minute},
		"slow listings, an hour later": {listing: 3000 * ms, wait: time.Hour, want: true},
		"slow listings, a local job":   {listing: 3000 * ms, isLocal: true, want: true},
		"slow listings, after Expire":  {listing: 3000 * ms, expire: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shared := newSharedStore(c.listing, c.byName)
				var local []core.JobStatus
				d := NewDiscovery(shared, func() []core.JobStatus { return local })
				hasNewJob := func() bool {
					jobs, err := List(t.Context(), d, nil)
					if err != nil {
						t.Fatal(err)
					}
					return slices.ContainsFunc(jobs, func(j Job) bool { return j.Job == "new" })
				}

				// Let the Discovery measure the store, and then create the job by pausing it.
				hasNewJob()
				hasNewJob()
				if _, err := store.SetPause(t.Context(), shared, store.PauseRequest{Job: "new", By: "kim", Until: store.Forever}); err != nil {
					t.Fatal(err)
				}

				time.Sleep(c.wait)
				if c.isLocal {
					local = []core.JobStatus{{Name: "new"}}
				}
				if c.expire {
					d.Expire()
				}

				if got := hasNewJob(); got != c.want {
					t.Errorf("the new job is listed: %v, want %v", got, c.want)
				}
			})
		})
	}
}

// One slow listing may be a stall, so every read keeps listing the jobs and any records. A second slow
// listing shows a large database, and is the last.
func TestSlowFirstListingNeedsConfirmation(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		listing, stall time.Duration
		recordsErr     error
		want           time.Duration // the duration of all listings in five reads
	}{
		"a stall":                          {listing: ms, stall: time.Second, want: time.Second + 10*ms},
		"a stall, without records":         {listing: ms, stall: time.Second, recordsErr: store.ErrUnsupported, want: time.Second + 5*ms},
		"a large database":                 {listing: time.Second, want: 2 * time.Second},
		"a large database without records": {listing: time.Second, recordsErr: store.ErrUnsupported, want: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shared := newSharedStore(c.listing, ms)
				shared.stall = c.stall
				shared.recordsErr = c.recordsErr
				d := NewDiscovery(shared, func() []core.JobStatus { return nil })

				for range 5 {
					if _, err := List(t.Context(), d, nil); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Minute)
				}

				if shared.spent != c.want {
					t.Errorf("listings took %v, want %v", shared.spent, c.want)
				}
			})
		})
	}
}

func TestStallsAndOutagesDoNotDelayListings(t *testing.T) {
	now := time.Now()
	var p listingPace
	p.recordListing(now, time.Millisecond, 0)
	p.recordListing(now, 5*time.Second, 0)
	if !p.isDue(now) {
		t.Error("one stalled listing delays the next one")
	}

	p.recordFailure(now, 10*time.Second, 0)
	p.recordOutage()
	if !p.isDue(now) {
		t.Error("an outage delays the next listing")
	}
}
