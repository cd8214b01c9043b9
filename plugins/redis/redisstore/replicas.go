package redisstore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// replicaWaiter implements the option waitReplicas: after claims, control records or a prune it
// sends WAIT to find out how many replicas have the batch.
//
// WAIT does not make Redis strongly consistent. A grant that reached too few replicas remains
// valid, because a write that revoked it could be lost just as well. The backend only logs a
// warning that a failover might lose the grant.
type replicaWaiter struct {
	replicas int
	timeout  time.Duration
	log      *slog.Logger

	claims, control, prunes shortfalls
}

// shortfalls tracks the batches of one kind that reached too few replicas.
type shortfalls struct {
	batches  atomic.Int64
	reported atomic.Int64 // time of the last warning, in Unix milliseconds
}

// reportInterval is the minimum time between two warnings.
const reportInterval = 10 * time.Second

// noRetryIntCmd is a WAIT that the driver must not retry, because it would resend the whole
// pipeline.
type noRetryIntCmd struct{ *redis.IntCmd }

func (noRetryIntCmd) NoRetry() bool { return true }

// newCommand returns the WAIT command, or nil if waitReplicas is 0.
func (w *replicaWaiter) newCommand(ctx context.Context) *redis.IntCmd {
	if w.replicas == 0 {
		return nil
	}
	return redis.NewIntCmd(ctx, "wait", w.replicas, w.timeout.Milliseconds())
}

// report logs a warning if the batch contains grants and WAIT failed or counted too few replicas.
func (w *replicaWaiter) report(wait *redis.IntCmd, results []store.Result[store.ClaimAnswer]) {
	grants := 0
	for i := range results {
		if results[i].Answer.Verdict == store.VerdictWon {
			grants++
		}
	}
	if grants == 0 {
		return
	}

	if attrs, due := w.recordShortfall(wait, &w.claims); due {
		w.log.Warn("granted claims reached fewer replicas than waitReplicas; a failover now could lose them and run their slots again",
			append(attrs, "grants", grants)...)
	}
}

// reportControl is like report for a batch in which control records were written.
func (w *replicaWaiter) reportControl(wait *redis.IntCmd) {
	if attrs, due := w.recordShortfall(wait, &w.control); due {
		w.log.Warn("control records reached fewer replicas than waitReplicas; a failover now could lose a pause, a trigger request or a cancellation",
			attrs...)
	}
}

// reportPrune is like report for a call that deleted jobs.
func (w *replicaWaiter) reportPrune(wait *redis.IntCmd) {
	if attrs, due := w.recordShortfall(wait, &w.prunes); due {
		w.log.Warn("a prune reached fewer replicas than waitReplicas; a failover now could restore the deleted jobs", attrs...)
	}
}

// recordShortfall counts the batch in s if WAIT failed or counted too few replicas. If a warning is
// due, it returns the warning's attributes.
func (w *replicaWaiter) recordShortfall(wait *redis.IntCmd, s *shortfalls) (attrs []any, due bool) {
	have, err := wait.Result()
	if err == nil && have >= int64(w.replicas) {
		return nil, false
	}

	n := s.batches.Add(1)
	now := time.Now().UnixMilli()
	last := s.reported.Load()
	if now-last < reportInterval.Milliseconds() {
		return nil, false
	}
	if !s.reported.CompareAndSwap(last, now) { // a concurrent call logs the warning
		return nil, false
	}

	attrs = []any{"wanted", w.replicas, "have", have, "within", w.timeout.String(), "batchesSoFar", n}
	if err != nil {
		attrs = append(attrs, "error", err)
	}
	return attrs, true
}
