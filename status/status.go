// Package status is a page that shows the jobs of a store: what runs, where and since when;
// what is next; what went wrong, and why. A service mounts it beside its own routes:
//
//	http.Handle("/jobs/", status.New(scheduler, status.Options{}))
//
// It works below any path, and is read-only unless [Options.Visitor] says who may do what.
// Whoever reaches it sees the names, errors and instances of all jobs of the store's
// namespace: mount it where outsiders don't come, or let Visitor turn them away.
//
// All is in the query of one address; with format=json in it the same comes as JSON.
package status

import (
	"cmp"
	"log/slog"
	"net/http"
	"sync"

	"github.com/anarchon-go/anarchon/core"
)

// Options configure a page. The zero value works, and lets everybody look and nobody change
// anything.
type Options struct {
	// Title stands above the page, and in the browser's tab. Default "Jobs".
	Title string
	// Visitor says who asks, and what he may do; it is called for each request. Without it
	// whoever reaches the page may look, and no more.
	Visitor func(*http.Request) Visitor
	// Logger gets a line for each change that somebody makes or is refused. Default
	// slog.Default().
	Logger *slog.Logger
}

// Visitor is who asks for the page. The zero value may not even look.
type Visitor struct {
	// Name is kept in the store with what the visitor does, and others read it; 1 to 190 bytes. Without
	// one the visitor can change nothing.
	Name string
	May  Rights
}

// can reports whether the visitor may make one of these changes.
func (v Visitor) can(r Rights) bool { return v.Name != "" && v.May&r != 0 }

// Rights are what a visitor may do, added up: status.Look | status.Run.
type Rights uint8

const (
	Look  Rights = 1 << iota // see everything; the others are nothing without it
	Run                      // run a job now
	Pause                    // pause jobs, and end pauses
	Stop                     // stop a run that is under way

	All = Look | Run | Pause | Stop
)

// handler serves the page.
type handler struct {
	opts    Options
	watcher *watcher
	pasts   *pasts
	service *core.Scheduler
	guard   *http.CrossOriginProtection

	mu        sync.Mutex
	schedules map[string]core.Schedule
	rows      []*row // of the changes
	of        int
	made      int64 // when, by the store's clock
}

// New returns the page of a service's scheduler. It asks the store only while somebody looks:
// at most once a second, however many do. A scheduler without jobs that does not run is enough
// to see a store, and to change what is in it.
func New(s *core.Scheduler, o Options) http.Handler {
	o.Title = cmp.Or(o.Title, "Jobs")
	o.Logger = cmp.Or(o.Logger, slog.Default())
	if o.Visitor == nil {
		o.Visitor = func(*http.Request) Visitor { return Visitor{May: Look} }
	}
	return &handler{
		opts: o, service: s, guard: http.NewCrossOriginProtection(),
		watcher: newWatcher(s.Store()), pasts: newPasts(s.Store()), schedules: map[string]core.Schedule{},
	}
}
