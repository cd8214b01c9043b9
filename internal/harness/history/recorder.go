package history

import (
	"context"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Recorder records the calls made through the stores that it wraps. It is safe for concurrent use.
type Recorder struct {
	begin time.Time
	mu    sync.Mutex
	h     History
}

// NewRecorder starts an empty history for a store of the given kind.
func NewRecorder(about string, kind store.Kind) *Recorder {
	return &Recorder{begin: time.Now(), h: History{About: about, Kind: kind}}
}

// Elapsed returns the time since the history started.
func (r *Recorder) Elapsed() time.Duration { return time.Since(r.begin) }

// History returns the calls that have returned so far, in the order in which they
// were made.
func (r *Recorder) History() *History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.h.with(r.h.inOrder())
}

// Store returns a wrapper of s that records its calls under the name process. Requests are not
// deep-copied, so the caller must not modify data that they refer to.
func (r *Recorder) Store(process string, s store.Store) store.Store {
	return r.recorded(process, s, false)
}

// Deaf is like [Recorder.Store], for a caller that will discard the answers as if they were lost;
// see [Op.Unheard].
func (r *Recorder) Deaf(process string, s store.Store) store.Store {
	return r.recorded(process, s, true)
}

// recorded implements Store and Deaf. A call is recorded only when it returns, so the history is
// incomplete, and must not be checked, while any call is in flight.
func (r *Recorder) recorded(process string, s store.Store, deaf bool) store.Store {
	record := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		o := &Op{Process: process, Unheard: deaf, Call: r.Elapsed()}
		a, err := call(ctx)
		o.Return = r.Elapsed()

		switch q := request.(type) {
		case store.ClaimRequest:
			o.Claim = &q
			o.Claimed = a.(store.ClaimAnswer)
		case store.HeartbeatRequest:
			o.Heartbeat = &q
			o.Beaten = a.(store.HeartbeatAnswer)
		case store.FinishRequest:
			o.Finish = &q
			o.Finished = a.(store.FinishAnswer)
		case store.UnfinishedRequest:
			o.Unfinished = &q
			o.Listed = a.(store.UnfinishedAnswer)
		case store.HistoryRequest:
			o.History = &q
			o.Page = a.(store.HistoryAnswer)
		default:
			return a, err // no rule covers this request type
		}
		o.Class = ClassOf(err)
		if err != nil {
			o.Error = err.Error()
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.h.Ops = append(r.h.Ops, o)
		return a, err
	}
	return &wrap.Store{To: s, By: record}
}
