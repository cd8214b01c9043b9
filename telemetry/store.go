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

// Store measures the calls to s: give the result to core.New in its place. It changes
// nothing of what goes through.
func (t *Telemetry) Store(s store.Store) store.Store {
	if s == nil {
		return nil // core.New says it better
	}
	return wrap.Observe(s, newMeasured(t).answered)
}

// measured times the calls of a store.
type measured struct {
	t *Telemetry

	mu     sync.Mutex
	leases map[attempt]lease // of the runs that this instance holds
	// sweepAt is the number of leases at which those that ended are dropped: a run
	// whose finish was never answered leaves one behind.
	sweepAt int
}

const fewLeases = 1024

func newMeasured(t *Telemetry) *measured {
	return &measured{t: t, leases: map[attempt]lease{}, sweepAt: fewLeases}
}

// hold keeps a grant. m.mu is not held.
func (m *measured) hold(a attempt, l lease) {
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
	m.sweepAt = max(fewLeases, 2*len(m.leases))
}

type attempt struct {
	job   string
	slot  int64
	token store.Token
}

// lease is a grant or a renewal, as its holder may count it: from when it was asked for.
type lease struct {
	sent   time.Time
	length time.Duration
}

// timed records how long a call took, by the caller's clock, and how it ended.
func (m *measured) timed(ctx context.Context, operation string, sent time.Time, err error) {
	attrs := []attribute.KeyValue{keyOperation.String(operation)}
	if err != nil {
		attrs = append(attrs, keyError.String(errorType(err)))
	}
	m.t.m.operation.Record(ctx, time.Since(sent).Seconds(), metric.WithAttributeSet(attribute.NewSet(attrs...)))
}

func (m *measured) answered(ctx context.Context, sent time.Time, request, a any, err error) {
	switch q := request.(type) {
	case store.ClaimRequest:
		m.timed(ctx, "claim", sent, err)
		if err == nil {
			m.claimed(ctx, q, a.(store.ClaimAnswer), sent)
		}
	case store.HeartbeatRequest:
		m.timed(ctx, "heartbeat", sent, err)
		if err == nil {
			m.beaten(ctx, q, a.(store.HeartbeatAnswer), sent)
		}
	case store.FinishRequest:
		m.timed(ctx, "finish", sent, err)
		if err == nil {
			m.mu.Lock()
			delete(m.leases, attempt{q.Job, q.Slot, q.Token})
			m.mu.Unlock()
		}
	case store.UnfinishedRequest:
		m.timed(ctx, "unfinished", sent, err)
	case store.HistoryRequest:
		m.timed(ctx, "history", sent, err)
	}
}

func (m *measured) claimed(ctx context.Context, req store.ClaimRequest, ans store.ClaimAnswer, sent time.Time) {
	m.t.m.claims.Add(ctx, 1, m.t.of(req.Job, keyVerdict.String(ans.Verdict.String())))
	if ans.Verdict == store.VerdictWon && ans.Token != 0 {
		m.hold(attempt{req.Job, req.Slot, ans.Token}, lease{sent, ans.Left})
	}
}

func (m *measured) beaten(ctx context.Context, req store.HeartbeatRequest, ans store.HeartbeatAnswer, sent time.Time) {
	key := attempt{req.Job, req.Slot, req.Token}
	m.mu.Lock()
	before, known := m.leases[key]
	if ans.Renewed {
		m.leases[key] = lease{sent, req.Lease}
	} else {
		delete(m.leases, key)
	}
	m.mu.Unlock()
	if known && ans.Renewed {
		left := before.length - time.Since(before.sent)
		m.t.m.margin.Record(ctx, left.Seconds(), m.t.of(req.Job))
		m.t.m.remaining.Record(ctx, max(left.Seconds(), 0)/before.length.Seconds(), m.t.of(req.Job))
	}
}
