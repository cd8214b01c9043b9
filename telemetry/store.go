package telemetry

import (
	"context"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Store returns a wrapper that measures the calls to s. Pass the wrapper to core.New instead of s.
// Requests and responses pass through unchanged. [Telemetry.Attach] makes the wrapper unnecessary.
func (t *Telemetry) Store(s store.Store) store.Store {
	if s == nil {
		return nil // let core.New report the nil store
	}

	observer := newStoreObserver(t)
	return wrap.Observe(s, func(ctx context.Context, sent time.Time, request, response any, err error) {
		if !t.attached.Load() {
			observer.onResponse(ctx, sent, request, response, err)
		}
	})
}

// storeObserver records metrics for the calls to a store.
type storeObserver struct {
	t *Telemetry

	mu     sync.Mutex
	leases map[attemptKey]lease // the leases that this instance holds
	// sweepAt is the size of leases at which expired entries are removed. An entry leaks when a
	// run's Finish call never succeeds.
	sweepAt int
}

const minSweepSize = 1024

func newStoreObserver(t *Telemetry) *storeObserver {
	return &storeObserver{t: t, leases: map[attemptKey]lease{}, sweepAt: minSweepSize}
}

// trackLease records a granted lease. The caller must not hold o.mu.
func (o *storeObserver) trackLease(key attemptKey, l lease) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.leases[key] = l
	if len(o.leases) < o.sweepAt {
		return
	}

	for key, l := range o.leases {
		if time.Since(l.sent) > 2*l.length {
			delete(o.leases, key)
		}
	}
	o.sweepAt = max(minSweepSize, 2*len(o.leases))
}

type attemptKey struct {
	job   string
	slot  int64
	token store.Token
}

// lease is a granted or renewed lease. Its length counts from when the request was sent, which is
// all that the holder can rely on.
type lease struct {
	sent   time.Time
	length time.Duration
}

// recordDuration records the duration of a store call by the local clock, with the error class if
// the call failed.
func (o *storeObserver) recordDuration(ctx context.Context, operation string, sent time.Time, err error) {
	attrs := []attribute.KeyValue{keyOperation.String(operation)}
	if err != nil {
		attrs = append(attrs, keyError.String(errorType(err)))
	}
	o.t.m.operation.Record(ctx, time.Since(sent).Seconds(), metric.WithAttributeSet(attribute.NewSet(attrs...)))
}

func (o *storeObserver) onResponse(ctx context.Context, sent time.Time, request, response any, err error) {
	switch q := request.(type) {
	case store.ClaimRequest:
		o.recordDuration(ctx, "claim", sent, err)
		if err == nil {
			o.recordClaim(ctx, q, response.(store.ClaimAnswer), sent)
		}
	case store.HeartbeatRequest:
		o.recordDuration(ctx, "heartbeat", sent, err)
		if err == nil {
			o.recordHeartbeat(ctx, q, response.(store.HeartbeatAnswer), sent)
		}
	case store.FinishRequest:
		o.recordDuration(ctx, "finish", sent, err)
		if err == nil {
			o.mu.Lock()
			delete(o.leases, attemptKey{job: q.Job, slot: q.Slot, token: q.Token})
			o.mu.Unlock()
		}
	case store.UnfinishedRequest:
		o.recordDuration(ctx, "unfinished", sent, err)
	case store.HistoryRequest:
		o.recordDuration(ctx, "history", sent, err)
	}
}

func (o *storeObserver) recordClaim(ctx context.Context, req store.ClaimRequest, ans store.ClaimAnswer, sent time.Time) {
	o.t.series.add(ctx, &o.t.m.claims, req.Job, keyVerdict.String(ans.Verdict.String()), 1)
	if ans.Verdict == store.VerdictWon && ans.Token != 0 {
		key := attemptKey{job: req.Job, slot: req.Slot, token: ans.Token}
		o.trackLease(key, lease{sent: sent, length: ans.Left})
	}
}

func (o *storeObserver) recordHeartbeat(ctx context.Context, req store.HeartbeatRequest, ans store.HeartbeatAnswer, sent time.Time) {
	key := attemptKey{job: req.Job, slot: req.Slot, token: req.Token}

	o.mu.Lock()
	before, known := o.leases[key]
	if ans.Renewed {
		o.leases[key] = lease{sent: sent, length: req.Lease}
	} else {
		delete(o.leases, key)
	}
	o.mu.Unlock()

	if known && ans.Renewed {
		left := before.length - time.Since(before.sent)
		fraction := max(left.Seconds(), 0) / before.length.Seconds()
		o.t.m.margin.Record(ctx, left.Seconds(), o.t.jobAttrs(req.Job, noAttr))
		o.t.m.remaining.Record(ctx, fraction, o.t.jobAttrs(req.Job, noAttr))
	}
}
