package redisstore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// replicaWaiter implements the option waitReplicas: after a batch of claims it sends WAIT to find
// out how many replicas have the batch.
//
// WAIT does not make Redis strongly consistent. A grant that reached too few replicas remains
// valid, because a write that revoked it could be lost just as well. The backend only logs a
// warning that a failover might lose the grant.
type replicaWaiter struct {
	replicas int
	timeout  time.Duration
	log      *slog.Logger

	short    atomic.Int64 // number of batches that reached too few replicas
	reported atomic.Int64 // time of the last warning, in Unix milliseconds
}

// reportInterval is the minimum time between two warnings.
const reportInterval = 10 * time.Second

// noRetryIntCmd is a WAIT that the driver must not retry, because it would resend the whole
// pipeline.
type noRetryIntCmd struct{ *redis.IntCmd }

func (noRetryIntCmd) NoRetry() bool { return true }

// newCommand returns the WAIT command, or nil if waitReplicas is 0.
func (c *replicaWaiter) newCommand(ctx context.Context) *redis.IntCmd {
	if c.replicas == 0 {
		return nil
	}
	return redis.NewIntCmd(ctx, "wait", c.replicas, c.timeout.Milliseconds())
}

// report logs a warning if the batch contains grants and WAIT failed or counted too few replicas.
func (c *replicaWaiter) report(wait *redis.IntCmd, results []store.Result[store.ClaimAnswer]) {
	grants := 0
	for i := range results {
		if results[i].Answer.Verdict == store.VerdictWon {
			grants++
		}
	}
	have, err := wait.Result()
	if grants == 0 || err == nil && have >= int64(c.replicas) {
		return
	}
	n := c.short.Add(1)
	now, last := time.Now().UnixMilli(), c.reported.Load()
	if now-last < reportInterval.Milliseconds() || !c.reported.CompareAndSwap(last, now) {
		return
	}
	attrs := []any{"wanted", c.replicas, "have", have, "within", c.timeout, "grants", grants, "batchesSoFar", n}
	if err != nil {
		attrs = append(attrs, "error", err)
	}
	c.log.Warn("granted claims reached fewer replicas than waitReplicas; a failover now could lose them and run their slots again", attrs...)
}
