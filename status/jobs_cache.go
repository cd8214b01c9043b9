package status

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	// pace is how often the store is looked at, at most, however many people look at the page.
	pace = time.Second
	// mostJobs is how many jobs a look asks for, once all are known.
	mostJobs = 1000
	// patience bounds a call to the store.
	patience = 10 * time.Second
	// patienceForAll bounds what changes all jobs.
	patienceForAll = time.Minute
	// glance is how long somebody waits for a new look who can be shown the one before.
	glance = 250 * time.Millisecond
)

// watcher keeps what a store says of its jobs, as fresh as somebody looks at it. It asks
// for all jobs once, and then at each look for those that may have changed, or for the next
// part of all.
type watcher struct {
	store store.Store

	mu      sync.Mutex
	jobs    map[string]store.JobState
	round   map[string]bool // the jobs of the round of all that is under way
	page    string          // where it goes on
	whole   bool            // all jobs were asked for once
	turn    int
	seen    look
	begun   time.Time     // the last look
	looking chan struct{} // closed when the look that is under way has ended; nil if there is none
}

// look is what one look at the store found.
type look struct {
	desc    store.Description // zero until the store has described itself
	at      time.Time         // of this machine, when the store answered last; zero if it never did
	skew    time.Duration
	changes int   // rises when the jobs may have changed
	err     error // of the last look: then what is known is older
}

// clock is the store's now, as far as it is known.
func (l look) clock(now time.Time) int64 { return now.Add(l.skew).UnixMilli() }

func newWatcher(s store.Store) *watcher {
	return &watcher{store: s, jobs: map[string]store.JobState{}, round: map[string]bool{}}
}

// fresh lets a look begin if it is time for one, and waits for it: only a moment if there
// is something to show. due names jobs that may have changed since they were read.
func (w *watcher) fresh(ctx context.Context, due func() []string) look {
	w.mu.Lock()
	if w.looking == nil && time.Since(w.begun) >= pace {
		w.begun, w.looking = time.Now(), make(chan struct{})
		if w.turn++; !w.whole || len(w.jobs) <= mostJobs || w.turn%2 != 0 {
			due = func() []string { return nil }
		}
		go w.look(context.WithoutCancel(ctx), w.looking, due)
	}
	looking, wait := w.looking, glance
	if !w.whole {
		wait = patience
	}
	w.mu.Unlock()
	if looking != nil {
		select {
		case <-looking:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen
}

// again lets the next look begin at once: somebody has changed something through the page.
func (w *watcher) again() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begun = time.Time{}
}

func (w *watcher) look(ctx context.Context, done chan struct{}, due func() []string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := guarded(func() error { return w.read(ctx, due()) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.err = err
	if err == nil {
		w.seen.at = time.Now()
	}
	w.looking = nil
	close(done)
}

// read asks the store once; for all jobs the first time.
func (w *watcher) read(ctx context.Context, names []string) error {
	if w.seen.desc.Kind == 0 {
		d, err := w.store.Describe(ctx)
		if err != nil {
			return err
		}
		w.mu.Lock()
		w.seen.desc = d
		w.mu.Unlock()
	}
	for {
		req := store.JobsRequest{Jobs: names, Limit: mostJobs, Page: w.page}
		if len(names) > 0 {
			req.Limit, req.Page = 0, ""
		}
		sent := time.Now()
		ans, err := store.Jobs(ctx, w.store, req)
		if err != nil {
			w.page = "" // a page may be one that the store does not know any more
			return err
		}
		if err := w.keep(ans, len(names) > 0, sent, time.Now()); err != nil {
			return err
		}
		if w.whole {
			return nil
		}
	}
}

// keep takes an answer in.
func (w *watcher) keep(ans store.JobsAnswer, named bool, sent, got time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.skew = 0
	if ans.Now != 0 {
		w.seen.skew = time.UnixMilli(ans.Now).Sub(sent.Add(got.Sub(sent) / 2))
	}
	w.seen.changes++
	for _, j := range ans.Jobs {
		w.jobs[j.Job] = j
		w.round[j.Job] = true
	}
	if named {
		return nil
	}
	if ans.Next != "" {
		if ans.Next == w.page {
			return fmt.Errorf("the plugin says that page %q follows itself; report it to its author", ans.Next)
		}
		w.page = ans.Next
		return nil
	}
	maps.DeleteFunc(w.jobs, func(name string, _ store.JobState) bool { return !w.round[name] }) // the store has forgotten them
	w.page, w.whole = "", true
	clear(w.round)
	return nil
}

// guarded keeps a store that panics from ending the service: net/http looks after the
// goroutine of a request alone.
func guarded(do func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = errors.Join(err, fmt.Errorf("the store panicked: %v", v))
		}
	}()
	return do()
}
