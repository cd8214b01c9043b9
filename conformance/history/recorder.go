package history

import (
	"context"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// Recorder writes down the calls that go through its stores. It is safe for
// concurrent use.
type Recorder struct {
	begin time.Time
	mu    sync.Mutex
	h     History
}

// NewRecorder begins a history of a store of that kind.
func NewRecorder(about string, kind store.Kind) *Recorder {
	return &Recorder{begin: time.Now(), h: History{About: about, Kind: kind}}
}

// Elapsed is how long ago the history began.
func (r *Recorder) Elapsed() time.Duration { return time.Since(r.begin) }

// History returns the calls that have returned so far, in the order in which they
// were made.
func (r *Recorder) History() *History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.h.with(r.h.inOrder())
}

// Store returns a view of s whose calls are written down as those of process. The
// calls must not change what their requests point to.
func (r *Recorder) Store(process string, s store.Store) store.Store {
	return r.recorded(process, s, false)
}

// Deaf is [Recorder.Store] for calls whose caller will behave as if no answer had
// come; see [Op.Unheard].
func (r *Recorder) Deaf(process string, s store.Store) store.Store {
	return r.recorded(process, s, true)
}

// recorded writes calls down when they have returned. One that never returns is not in
// the history, so whoever leaves one behind has nothing to judge.
func (r *Recorder) recorded(process string, s store.Store, deaf bool) store.Store {
	return &wrap.Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		o := &Op{Process: process, Unheard: deaf, Call: r.Elapsed()}
		a, err := call(ctx)
		o.Return = r.Elapsed()
		switch q := request.(type) {
		case store.ClaimRequest:
			o.Claim, o.Claimed = &q, a.(store.ClaimAnswer)
		case store.HeartbeatRequest:
			o.Heartbeat, o.Beaten = &q, a.(store.HeartbeatAnswer)
		case store.FinishRequest:
			o.Finish, o.Finished = &q, a.(store.FinishAnswer)
		case store.UnfinishedRequest:
			o.Unfinished, o.Listed = &q, a.(store.UnfinishedAnswer)
		case store.HistoryRequest:
			o.History, o.Page = &q, a.(store.HistoryAnswer)
		default:
			return a, err // no rule judges it
		}
		if o.Class = ClassOf(err); err != nil {
			o.Error = err.Error()
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.h.Ops = append(r.h.Ops, o)
		return a, err
	}}
}
