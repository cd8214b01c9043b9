package redisstore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// confirmer asks after claims how many replicas have them, if the operator wants
// that. WAIT does not make Redis consistent, and a grant that few replicas have
// is a grant all the same: taking it back could as well get lost. So it stands,
// and the log says what a failover might forget.
type confirmer struct {
	replicas int
	timeout  time.Duration
	log      *slog.Logger

	short    atomic.Int64 // batches that fewer replicas have
	reported atomic.Int64 // when that was last said, Unix milliseconds
}

// reportEvery bounds how often the log says the same.
const reportEvery = 10 * time.Second

// onceInt is a WAIT that the driver must not send twice: it would send the
// batch again with it.
type onceInt struct{ *redis.IntCmd }

func (onceInt) NoRetry() bool { return true }

// ask returns the question, nil if nothing is to be asked.
func (c *confirmer) ask(ctx context.Context) *redis.IntCmd {
	if c.replicas == 0 {
		return nil
	}
	return redis.NewIntCmd(ctx, "wait", c.replicas, c.timeout.Milliseconds())
}

// report says so if fewer replicas have the batch, or if nobody knows.
func (c *confirmer) report(question *redis.IntCmd, results []store.Result[store.ClaimAnswer]) {
	grants := 0
	for i := range results {
		if results[i].Answer.Verdict == store.VerdictWon {
			grants++
		}
	}
	have, err := question.Result()
	if grants == 0 || err == nil && have >= int64(c.replicas) {
		return
	}
	n := c.short.Add(1)
	now, last := time.Now().UnixMilli(), c.reported.Load()
	if now-last < reportEvery.Milliseconds() || !c.reported.CompareAndSwap(last, now) {
		return
	}
	attrs := []any{"wanted", c.replicas, "have", have, "within", c.timeout, "grants", grants, "batchesSoFar", n}
	if err != nil {
		attrs = append(attrs, "error", err)
	}
	c.log.Warn("grants stand that fewer replicas have than waitReplicas asks for: a failover now may forget them, and run their slots again", attrs...)
}
