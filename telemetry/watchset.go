package telemetry

import (
	"slices"
	"sync"

	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// watchSet combines the reports of the running calls of [Telemetry.Watch].
type watchSet struct {
	mu      sync.Mutex
	watches []*watch
}

// watch is the state of one call of [Telemetry.Watch].
type watch struct {
	findings []overview.Finding
	isFresh  bool // the findings have not been recorded yet
}

func (s *watchSet) add() *watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &watch{}
	s.watches = append(s.watches, w)
	return w
}

func (s *watchSet) remove(w *watch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watches = slices.DeleteFunc(s.watches, func(other *watch) bool { return other == w })
}

// update stores the report of w. Once every watch has a fresh report, it passes the findings of all
// to record.
func (s *watchSet) update(w *watch, report overview.Report, record func(overview.Report)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	w.findings = report.Findings
	w.isFresh = true
	if slices.ContainsFunc(s.watches, func(other *watch) bool { return !other.isFresh }) {
		return
	}

	var all []overview.Finding
	seen := map[findingKey]bool{} // two schedulers on one store report the same jobs
	for _, each := range s.watches {
		each.isFresh = false
		for _, f := range each.findings {
			key := findingKey{job: f.Job, cause: f.Cause}
			if !seen[key] {
				seen[key] = true
				all = append(all, f)
			}
		}
	}
	record(overview.Report{Findings: all})
}

type findingKey struct {
	job   string
	cause overview.Cause
}
