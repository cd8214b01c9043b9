package record

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file paces the claims on an overloaded store; see cas_overload.go.

var errOverloaded = errors.New("the claim is postponed, because the store has responded too slowly to earlier claims; " +
	"if this recurs, schedule fewer jobs at the same time, or use a faster disk")

// grantMemory is how long recentGrants keeps an id. It is twice the default lease.
const grantMemory = time.Minute

// recentGrants holds the ids of claims that a slow store may have granted. If such a claim arrives again,
// its caller has missed the response, and postponing it would let its lease expire before the run starts.
// A claim that arrives alone is not recorded, because an overloaded store receives batches.
type recentGrants struct {
	mu  sync.Mutex
	ids map[store.ClaimID]time.Time
}

// add records ids, and deletes those that are older than grantMemory.
func (g *recentGrants) add(ids []store.ClaimID) {
	g.mu.Lock()
	defer g.mu.Unlock()

	now := time.Now()
	maps.DeleteFunc(g.ids, func(_ store.ClaimID, added time.Time) bool { return now.Sub(added) > grantMemory })
	for _, id := range ids {
		g.ids[id] = now
	}
}

func (g *recentGrants) contains(id store.ClaimID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(g.ids[id]) <= grantMemory
}

// applyClaims passes a batch of claims to apply, in waves if the store is overloaded.
func applyClaims[Q, A any](ctx context.Context, c *casStore, qs []Q, op operation[Q, A], apply func([]Q) []store.Result[A]) []store.Result[A] {
	applyAndRecord := func(qs []Q) []store.Result[A] {
		results := apply(qs)
		if c.load.isOverloaded() || c.load.wasSlowWithin(grantMemory) {
			c.grants.add(op.maybeGranted(qs, results))
		}
		return results
	}
	if !c.load.isOverloaded() {
		return applyAndRecord(qs)
	}

	order := op.resentFirst(qs, &c.grants)
	ordered := mapSlice(order, func(position int) Q { return qs[position] })

	results := make([]store.Result[A], len(qs))
	for i, result := range applyInWaves(ctx, ordered, applyAndRecord) {
		results[order[i]] = result
	}
	return results
}

// maybeGranted returns the ids of the claims that were granted or have an unknown outcome.
func (op operation[Q, A]) maybeGranted(qs []Q, results []store.Result[A]) (ids []store.ClaimID) {
	for i, r := range results {
		if op.accepts(r.Answer) || store.IsUnknown(r.Err) {
			ids = append(ids, op.id(&qs[i]))
		}
	}
	return ids
}

// resentFirst returns the positions in qs, beginning with the jobs that have a claim in grants. The claims
// of one job keep their order.
func (op operation[Q, A]) resentFirst(qs []Q, grants *recentGrants) []int {
	isUrgent := map[string]bool{}
	for i := range qs {
		if grants.contains(op.id(&qs[i])) {
			isUrgent[op.job(&qs[i])] = true
		}
	}

	var urgent, others []int
	for i := range qs {
		if isUrgent[op.job(&qs[i])] {
			urgent = append(urgent, i)
		} else {
			others = append(others, i)
		}
	}
	return append(urgent, others...)
}

// applyInWaves calls apply for successive parts of qs, which grow while the store is fast. It starts no
// wave after a third of the time that ctx has left, because the deadline of a batch is that of its newest
// request, and further batches wait behind it.
func applyInWaves[Q, A any](ctx context.Context, qs []Q, apply func([]Q) []store.Result[A]) (results []store.Result[A]) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return apply(qs)
	}
	lastStart := time.Now().Add(time.Until(deadline) / 3)

	size := firstWave
	for len(qs) > 0 {
		wave := qs[:min(size, len(qs))]
		qs = qs[len(wave):]

		start := time.Now()
		results = append(results, apply(wave)...)
		if time.Now().After(lastStart) {
			break
		}
		if time.Since(start) < slowCall/2 {
			size *= 2
		}
	}

	postponed := make([]store.Result[A], len(qs))
	return append(results, withStepError(postponed, notApplied(errOverloaded))...)
}
