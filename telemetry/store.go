package telemetry

import (
	"context"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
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

// trackLease records a granted lease. The caller must not hold m.mu.
func (m *storeObserver) trackLease(a attemptKey, l lease) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leases[a] = l
	if len(m.leases) < m.sweepAt {
		return
	}
	for a, l := range m.leases {
		if time.Since(l.sent) > 2*l.length {
			delete(m.leases, a)
		}
	}
	m.sweepAt = max(minSweepSize, 2*len(m.leases))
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
func (m *storeObserver) recordDuration(ctx context.Context, operation string, sent time.Time, err error) {
	attrs := []attribute.KeyValue{keyOperation.String(operation)}
	if err != nil {
		attrs = append(attrs, keyError.String(errorType(err)))
	}
	m.t.m.operation.Record(ctx, time.Since(sent).Seconds(), metric.WithAttributeSet(attribute.NewSet(attrs...)))
}

func (m *storeObserver) onResponse(ctx context.Context, sent time.Time, request, a any, err error) {
	switch q := request.(type) {
	case store.ClaimRequest:
		m.recordDuration(ctx, "claim", sent, err)
		if err == nil {
			m.recordClaim(ctx, q, a.(store.ClaimAnswer), sent)
		}
	case store.HeartbeatRequest:
		m.recordDuration(ctx, "heartbeat", sent, err)
		if err == nil {
			m.recordHeartbeat(ctx, q, a.(store.HeartbeatAnswer), sent)
		}
	case store.FinishRequest:
		m.recordDuration(ctx, "finish", sent, err)
		if err == nil {
			m.mu.Lock()
			delete(m.leases, attemptKey{job: q.Job, slot: q.Slot, token: q.Token})
			m.mu.Unlock()
		}
	case store.UnfinishedRequest:
		m.recordDuration(ctx, "unfinished", sent, err)
	case store.HistoryRequest:
		m.recordDuration(ctx, "history", sent, err)
	}
}

func (m *storeObserver) recordClaim(ctx context.Context, req store.ClaimRequest, ans store.ClaimAnswer, sent time.Time) {
	m.t.series.add(ctx, &m.t.m.claims, req.Job, keyVerdict.String(ans.Verdict.String()), 1)
	if ans.Verdict == store.VerdictWon && ans.Token != 0 {
		m.trackLease(attemptKey{job: req.Job, slot: req.Slot, token: ans.Token}, lease{sent: sent, length: ans.Left})
	}
}

func (m *storeObserver) recordHeartbeat(ctx context.Context, req store.HeartbeatRequest, ans store.HeartbeatAnswer, sent time.Time) {
	key := attemptKey{job: req.Job, slot: req.Slot, token: req.Token}
	m.mu.Lock()
	before, known := m.leases[key]
	if ans.Renewed {
		m.leases[key] = lease{sent: sent, length: req.Lease}
	} else {
		delete(m.leases, key)
	}
	m.mu.Unlock()
	if known && ans.Renewed {
		left := before.length - time.Since(before.sent)
		m.t.m.margin.Record(ctx, left.Seconds(), m.t.jobAttrs(req.Job, noAttr))
		m.t.m.remaining.Record(ctx, max(left.Seconds(), 0)/before.length.Seconds(), m.t.jobAttrs(req.Job, noAttr))
	}
}
