package status

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// jobJSON is a job in the format of `anarchon runs -overview -json`, with more fields.
type jobJSON struct {
	overview.JobJSON
	State string         `json:"state"`
	Look  string         `json:"look"`  // why the job needs attention; empty if it does not
	Cause overview.Cause `json:"cause"` // as in `anarchon runs -check`; empty if the job has none

	// A job that needs attention has one of these fields, if its history is known.
	LastSuccess *time.Time     `json:"lastSuccess,omitempty"` // when the last successful run ended
	NoSuccess   *noSuccessJSON `json:"noSuccess,omitempty"`
}

// noSuccessJSON describes the most recent runs of a job, none of which has succeeded.
type noSuccessJSON struct {
	Runs  int       `json:"runs"`
	Since time.Time `json:"since"` // the slot of the oldest run
}

func jsonOfRow(r *row) jobJSON {
	out := jobJSON{JobJSON: r.JSON(), State: r.State, Look: r.Why}
	if r.Finding != nil {
		out.Cause = r.Finding.Cause
	}
	out.Schedule = r.Schedule

	switch s := r.LastSuccess; {
	case s == nil:
	case s.At != 0:
		out.LastSuccess = new(store.Time(s.At))
	default:
		out.NoSuccess = &noSuccessJSON{Runs: s.Runs, Since: store.Time(s.Since)}
	}
	return out
}

// storeJSON describes the store's health.
type storeJSON struct {
	Product     string   `json:"product"`
	Error       string   `json:"error"`
	Now         string   `json:"now"`
	SkewSeconds float64  `json:"clockAheadSeconds"` // how far the store's clock is ahead of this machine's
	Warnings    []string `json:"warnings"`

	Stale bool                `json:"stale"` // the data could not be refreshed
	AsOf  *time.Time          `json:"asOf"`  // when stale data was read; null if the data is current or there is none
	Pause *overview.PauseJSON `json:"pause"` // the active pause of the namespace, or null

	Loading    bool       `json:"loading,omitempty"`    // the data is stale because all jobs are being read
	OldestRead *time.Time `json:"oldestRead,omitempty"` // when the least recently read job was read, if that is long ago
}

func jsonOfStore(p *page, refresh refreshResult) storeJSON {
	s := storeJSON{
		Product:     p.Store.Product,
		Error:       p.Store.Error,
		Now:         store.Time(p.Now).Format(time.RFC3339Nano),
		SkewSeconds: refresh.skew.Seconds(),
		Warnings:    []string{},
		Stale:       p.Stale,
		Loading:     p.Store.Loading,
	}

	if p.Store.OldestRead != 0 {
		s.OldestRead = new(store.Time(p.Store.OldestRead))
	}
	if p.Store.Since != 0 {
		s.AsOf = new(store.Time(p.Store.Since))
	}
	if p.AllPaused != nil {
		s.Pause = overview.JSONOfPause(p.AllPaused.Pause)
	}

	s.Warnings = append(s.Warnings, p.Store.Warnings...)
	if p.Store.Damage != "" {
		s.Warnings = append(s.Warnings, p.Store.Damage)
	}
	return s
}

// jsonOfList returns the JSON form of the list. It finds a job's holes, the slots that did not run, in
// histories. For a job without an entry there, they go back only to its last run.
func jsonOfList(p *page, refresh refreshResult, rows []*row, histories map[string][]store.Attempt) any {
	jobs := make([]jobJSON, len(rows))
	for i, r := range rows {
		copied := *r // other requests share the row
		copied.Holes = r.holes(histories[r.Name()], 2*barsPerStrip, refresh.desc.Kind == store.KindLease)
		copied.LastSuccess = r.findLastSuccess(histories[r.Name()])
		jobs[i] = jsonOfRow(&copied)
	}

	return struct {
		Store storeJSON `json:"store"`
		Jobs  []jobJSON `json:"jobs"`
	}{jsonOfStore(p, refresh), jobs}
}

// slotJSON is the outcome of one slot, or of consecutive slots that did not run.
type slotJSON struct {
	First    time.Time              `json:"first"`
	Last     time.Time              `json:"last"`
	Slots    int                    `json:"slots"`
	Verdict  string                 `json:"verdict"`
	Why      string                 `json:"why"`
	Attempts []overview.AttemptJSON `json:"attempts"`
	Closed   *overview.ClosureJSON  `json:"closed,omitempty"`
}

func jsonOfJob(p *page, refresh refreshResult, slots []overview.Slot, repeats map[int64]int64) any {
	all := make([]slotJSON, len(slots))
	for i, s := range slots {
		v := p.Slots[i]
		all[i] = slotJSON{
			First:    store.Time(v.First),
			Last:     store.Time(v.Last),
			Slots:    v.Slots,
			Verdict:  v.Verdict,
			Why:      v.Text,
			Attempts: p.Job.HistoryJSON(s.Attempts, repeats),
			Closed:   overview.JSONOfClosure(v.Closure),
		}
	}

	return struct {
		Store storeJSON  `json:"store"`
		Job   jobJSON    `json:"job"`
		Slots []slotJSON `json:"slots"`
	}{jsonOfStore(p, refresh), jsonOfRow(p.Job), all}
}
