package status

import (
	"context"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

const (
	// mostPasts is how many jobs' runs are read in a second, at most; what is left comes with
	// the next look of the page.
	mostPasts = 60
	// atOnce is how many of them are read side by side.
	atOnce = 8
	// keptPasts is how many are kept: those of the pages that people have open, and some.
	keptPasts = 1000
)

// past is what the store said of one job.
type past struct {
	used time.Time // with pasts locked

	mu sync.Mutex // held while the store is asked
	known
	tried  time.Time // when it was asked last for all, and
	failed error     // what came of it
}

// known is what a past holds. What it points to is never changed.
type known struct {
	state    store.JobState
	attempts []store.Attempt // newest first
	depth    int             // so many were asked for
	listed   time.Time       // when they were read
	of       store.JobState  // as it was then; its Job is empty if they were never read

	running []store.UnfinishedRun
	now     int64     // of the store
	read    time.Time // all of it, for the job's own page; zero if never
}

// pasts keeps the runs of the jobs that are looked at.
type pasts struct {
	store store.Store

	mu    sync.Mutex
	jobs  map[string]*past
	since time.Time // of the second in which
	spent int       // so many were read
}

func newPasts(s store.Store) *pasts { return &pasts{store: s, jobs: map[string]*past{}} }

func (p *pasts) of(job string) *past {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.jobs[job]
	if one == nil {
		if len(p.jobs) >= keptPasts {
			for name, other := range p.jobs {
				if time.Since(other.used) > 10*pace || len(p.jobs) >= 2*keptPasts {
					delete(p.jobs, name)
				}
			}
		}
		one = &past{}
		p.jobs[job] = one
	}
	one.used = time.Now()
	return one
}

// forget lets the next look at a job's own page ask the store: somebody has changed something.
func (p *pasts) forget(job string) {
	one := p.of(job)
	one.mu.Lock()
	defer one.mu.Unlock()
	one.tried = time.Time{}
}

// may counts a reading; it is false if this second has had enough of them.
func (p *pasts) may() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.since) >= pace {
		p.since, p.spent = now, 0
	}
	p.spent++
	return p.spent <= mostPasts
}

// fits reports whether the attempts are as deep as asked for, and the job's newest run is as
// it was. What else history holds changes no more, or is a run beside others, which the job's
// own page shows.
func (k *known) fits(j *store.JobState, depth int) bool {
	a, b := &k.of, j
	return a.Job != "" && k.depth >= depth && a.Newest == b.Newest &&
		a.Last.Attempt == b.Last.Attempt && a.Last.Status == b.Last.Status && a.Last.EndedAt == b.Last.EndedAt
}

// strips returns the last attempts of jobs, as far as they are known within a moment.
func (p *pasts) strips(ctx context.Context, jobs []*store.JobState, depth int) map[string][]store.Attempt {
	var (
		mu    sync.Mutex
		found = make(map[string][]store.Attempt, len(jobs))
		all   sync.WaitGroup
		turns = make(chan struct{}, atOnce)
	)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	for _, j := range jobs {
		all.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			one := p.of(j.Job)
			one.mu.Lock()
			defer one.mu.Unlock()
			old := !j.Granted && time.Since(one.listed) >= pace // nothing else tells if there is a newer run
			if (old || !one.fits(j, depth)) && p.may() {
				_ = guarded(func() error { return one.readAttempts(ctx, p.store, j, depth) }) // the look at the jobs tells what is wrong with the store
			}
			mu.Lock()
			defer mu.Unlock()
			if found != nil {
				found[j.Job] = one.attempts
			}
		})
	}
	done := make(chan struct{})
	go func() { all.Wait(); cancel(); close(done) }()
	select {
	case <-done:
	case <-time.After(glance):
	}
	mu.Lock()
	defer mu.Unlock()
	now := found
	found = nil // what comes later is for the next one who looks
	return now
}

func (k *known) readAttempts(ctx context.Context, s store.Store, j *store.JobState, depth int) error {
	attempts, err := overview.History(ctx, s, j.Job, depth)
	if err != nil {
		return err
	}
	k.attempts, k.depth, k.of, k.listed = attempts, depth, *j, time.Now()
	return nil
}

// story returns all that the store knows of one job; it is asked at most once a second. With
// an error comes what was known before.
func (p *pasts) story(ctx context.Context, job string, d store.Description, depth int) (known, error) {
	one := p.of(job)
	one.mu.Lock()
	defer one.mu.Unlock()
	deep := !d.History || one.depth >= depth || one.failed != nil
	if deep && time.Since(one.tried) < pace {
		return one.known, one.failed
	}
	for !p.may() {
		select {
		case <-ctx.Done():
			return one.known, context.Cause(ctx)
		case <-time.After(pace / 4):
		}
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := guarded(func() error { return one.readAll(bounded, p.store, job, d, depth) })
	if ctx.Err() == nil { // who has gone says nothing of the store
		one.tried, one.failed = time.Now(), err
	}
	return one.known, err
}

func (k *known) readAll(ctx context.Context, s store.Store, job string, d store.Description, depth int) error {
	state, now, err := overview.State(ctx, s, job)
	if err != nil {
		return err
	}
	untold := state.Job == ""
	state.Job = job
	var running []store.UnfinishedRun
	if d.Kind == store.KindLease {
		if running, err = overview.Unfinished(ctx, s, job); err != nil {
			return err
		}
	}
	// An older run may have ended beside the newest one: that is seen by what is unfinished.
	if d.History && (!k.fits(&state, depth) || len(running) > 0 || len(k.running) > 0 || untold) {
		if err := k.readAttempts(ctx, s, &state, depth); err != nil {
			return err
		}
	}
	k.state, k.running, k.now, k.read = state, running, now, time.Now()
	return nil
}
