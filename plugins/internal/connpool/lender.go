package connpool

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Lender describes a pool that belongs to the service.
type Lender struct {
	Pool any // a pointer to the service's pool, which is only compared
	Size int // the pool's maximum number of connections; 0 means unlimited
	// IsClosed reports whether the service has closed its pool. It must return promptly. It may be nil
	// if closing the pool does not wait for the kept connection.
	IsClosed func(context.Context) bool
}

// lenderCheckInterval is the time between two calls of Lender.IsClosed while a connection is kept.
const lenderCheckInterval = time.Second

// checkLender starts a call of Lender.IsClosed if one is due. It returns when the next one is due,
// or the zero time.
func (p *Pool[C]) checkLender(now time.Time) time.Time {
	switch {
	case !p.runs.keeping || p.cfg.Lender.IsClosed == nil:
		p.lenderCheckAt = time.Time{}
	case p.lenderCheckAt.IsZero():
		p.lenderCheckAt = now.Add(lenderCheckInterval)
	case !p.lenderCheckAt.After(now):
		p.lenderCheckAt = now.Add(lenderCheckInterval)
		p.active.Go(func() {
			if p.cfg.Lender.IsClosed(p.ctx) {
				p.update(func(time.Time) {
					p.lenderClosed = true
					p.generation++
				})
			}
		})
	}
	return p.lenderCheckAt
}

// keepers counts, for each Lender.Pool, the backends that keep one of its connections. Several
// backends on one pool must not keep all of it, because their handlers would then never end.
var keepers = struct {
	sync.Mutex
	count map[any]int
}{count: map[any]int{}}

// startKeeping reports whether another backend may keep a connection, and counts it if so.
func (l *Lender) startKeeping() bool {
	keepers.Lock()
	defer keepers.Unlock()
	if l.Size > 0 && keepers.count[l.Pool] >= l.Size-1 {
		return false
	}
	keepers.count[l.Pool]++
	return true
}

func (l *Lender) stopKeeping() {
	keepers.Lock()
	defer keepers.Unlock()
	if keepers.count[l.Pool]--; keepers.count[l.Pool] == 0 {
		delete(keepers.count, l.Pool)
	}
}

// heldRuns tracks the runs that the instance holds. A run counts until it is finished or lost, or
// until a lease has passed without a heartbeat, because a run can end without a finish.
type heldRuns struct {
	expiries   map[runID]time.Time
	nextExpiry time.Time // no run expires earlier; zero if there is no run
	claims     int       // claim calls in flight, whose grants are not recorded yet
	keeping    bool      // counted in keepers
}

type runID struct {
	job   string
	token store.Token
}

func (h *heldRuns) extend(run runID, until time.Time) {
	if h.expiries == nil {
		h.expiries = map[runID]time.Time{}
	}
	h.expiries[run], h.nextExpiry = until, earliest(h.nextExpiry, until)
}

// needConnection drops the expired runs, and reports whether to keep a connection of the lender.
func (h *heldRuns) needConnection(now time.Time, lender *Lender, closed bool) bool {
	if closed || len(h.expiries) == 0 {
		h.expiries, h.nextExpiry = nil, time.Time{}
	} else if !h.nextExpiry.After(now) {
		maps.DeleteFunc(h.expiries, func(_ runID, until time.Time) bool { return !until.After(now) })
		h.nextExpiry = time.Time{}
		for _, until := range h.expiries {
			h.nextExpiry = earliest(h.nextExpiry, until)
		}
	}
	switch wanted := !closed && (h.claims > 0 || len(h.expiries) > 0); {
	case wanted && !h.keeping:
		h.keeping = lender.startKeeping()
	case !wanted && h.keeping:
		lender.stopKeeping()
		h.keeping = false
	}
	return h.keeping
}

// TrackClaims calls send, which must return one result for each request, and records the granted
// runs. The connection that a claim used is kept from then on, because the handlers may exhaust the
// service's pool before the first heartbeat. Without a Lender, the Track methods record nothing.
func (p *Pool[C]) TrackClaims(qs []store.ClaimRequest, send func() []store.Result[store.ClaimAnswer]) (results []store.Result[store.ClaimAnswer]) {
	if p.cfg.Lender == nil {
		return send()
	}
	p.update(func(time.Time) { p.runs.claims++ })
	defer p.update(func(now time.Time) {
		p.runs.claims--
		for i, r := range results {
			if r.Err == nil && r.Answer.Verdict == store.VerdictWon {
				p.runs.extend(runID{qs[i].Job, r.Answer.Token}, now.Add(qs[i].Lease))
			}
		}
	})
	return send()
}

// TrackHeartbeats records the results of heartbeats, and returns them. A failed heartbeat extends
// its run too, because the instance will send another.
func (p *Pool[C]) TrackHeartbeats(qs []store.HeartbeatRequest, results []store.Result[store.HeartbeatAnswer]) []store.Result[store.HeartbeatAnswer] {
	if p.cfg.Lender == nil {
		return results
	}
	p.update(func(now time.Time) {
		for i, r := range results {
			if run := (runID{qs[i].Job, qs[i].Token}); r.Err == nil && !r.Answer.Renewed {
				delete(p.runs.expiries, run)
			} else {
				p.runs.extend(run, now.Add(qs[i].Lease))
			}
		}
	})
	return results
}

// TrackFinishes records the results of finishes, and returns them.
func (p *Pool[C]) TrackFinishes(qs []store.FinishRequest, results []store.Result[store.FinishAnswer]) []store.Result[store.FinishAnswer] {
	if p.cfg.Lender == nil {
		return results
	}
	p.update(func(time.Time) {
		for i, r := range results {
			if r.Err == nil {
				delete(p.runs.expiries, runID{qs[i].Job, qs[i].Token})
			}
		}
	})
	return results
}
