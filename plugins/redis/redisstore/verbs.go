package redisstore

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// Claim judges one claim.
func (b *Backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Heartbeat renews one lease.
func (b *Backend) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return single(b.HeartbeatBatch(ctx, []store.HeartbeatRequest{q}))
}

// Finish ends one attempt.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

func single[A any](rs []store.Result[A]) (A, error) { return rs[0].Answer, rs[0].Err }

// ClaimBatch judges claims in order, in one pipeline: one way to the server and
// back for all of them.
func (b *Backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	confirm := b.confirm.ask(ctx)
	results := batch(ctx, b, b.pools.claims, b.strategy.claim, qs, confirm, b.strategy.claimStep, claimAnswer)
	if confirm != nil {
		b.confirm.report(confirm, results)
	}
	return results
}

// HeartbeatBatch renews leases in order, in one pipeline.
func (b *Backend) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	if b.strategy.heartbeat == nil {
		return slices.Repeat([]store.Result[store.HeartbeatAnswer]{{Err: store.ErrUnsupported}}, len(qs))
	}
	return batch(ctx, b, b.pools.duties, b.strategy.heartbeat, qs, nil, b.strategy.heartbeatStep,
		func(_ *store.HeartbeatRequest, s *script, words []string) (store.HeartbeatAnswer, error) {
			renewed, now, err := yes(s, words, "renewed", "lost")
			return store.HeartbeatAnswer{Renewed: renewed, Now: now}, err
		})
}

// FinishBatch ends attempts in order, in one pipeline.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return batch(ctx, b, b.pools.duties, b.strategy.finish, qs, nil, b.strategy.finishStep,
		func(_ *store.FinishRequest, s *script, words []string) (store.FinishAnswer, error) {
			recorded, now, err := yes(s, words, "recorded", "lost")
			return store.FinishAnswer{Recorded: recorded, Now: now}, err
		})
}

// stepItems are so many that the server does nothing else for half a millisecond or so.
const stepItems = 32

// batch sends the items in one pipeline, some in a call, and reads their answers.
func batch[Q, A any](
	ctx context.Context, b *Backend, p *pool, s *script, qs []Q, confirm *redis.IntCmd,
	step func(*call, *Q), answer func(*Q, *script, []string) (A, error),
) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	if len(qs) == 0 {
		return results
	}
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	calls := make([]call, 0, (len(qs)+stepItems-1)/stepItems)
	for some := range slices.Chunk(qs, stepItems) {
		c := b.strategy.steps(s, len(some))
		for i := range some {
			step(&c, &some[i])
		}
		calls = append(calls, c)
	}
	i := 0
	for r := range p.answers(ctx, calls, confirm) {
		if results[i].Err = r.err; r.err == nil {
			results[i].Answer, results[i].Err = answer(&qs[i], s, r.words)
		}
		i++
	}
	return results
}

// ask runs a script whose answer is the store's now, and then records: read takes each.
func (b *Backend) ask(ctx context.Context, p *pool, c call, read func(*decoder)) (now int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	words, err := p.one(ctx, c)
	if err != nil {
		return 0, err
	}
	d := decoder{words: words}
	for now = d.number(); d.more(); {
		read(&d)
	}
	if d.err != nil {
		return 0, strange(c.script, words)
	}
	return now, nil
}

// Pause pauses a job, or ends its pause.
func (b *Backend) Pause(ctx context.Context, q store.PauseRequest) (a store.PauseAnswer, err error) {
	if b.strategy.pause == nil {
		return store.PauseAnswer{}, store.ErrUnsupported
	}
	c := b.strategy.call(b.strategy.pause, q.Job, q.Until, escape(q.By, plainInWord), escape(q.Why, plainInWord))
	a.Now, err = b.ask(ctx, b.pools.duties, c, func(d *decoder) {
		a.Pause = d.pause()
		d.words = nil // a later version may append some
	})
	return a, err
}

// pause reads a pause as it is stored.
func (d *decoder) pause() store.Pause {
	return store.Pause{From: d.number(), Until: d.number(), By: d.name(), Why: d.marked()}
}
