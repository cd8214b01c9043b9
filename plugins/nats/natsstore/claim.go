package natsstore

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
)

// Claim judges one claim.
func (b *Backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	r := b.ClaimBatch(ctx, []store.ClaimRequest{q})[0]
	return r.Answer, r.Err
}

// ClaimBatch judges claims in order, each by a publish of its own; the publishes
// are pipelined. Whose publish is refused, the record that is in the way answers.
func (b *Backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	results := make([]store.Result[store.ClaimAnswer], len(qs))
	h, err := b.home(ctx)
	if err != nil {
		return allFailed(results, err)
	}
	var requests []request
	var sent, left []int // left are those that wait for a look at their slot
	subjects, refusedBy := make([]string, len(qs)), make([]*jetstream.APIError, len(qs))
	for i, q := range qs {
		if subjects[i] = b.settings.layout.slot(h.era, q.Job, q.Slot); q.After > 0 {
			left = append(left, i)
			continue
		}
		requests = append(requests, conditional(subjects[i], 0, h.claims.Name, claimRecord(&q).encode()))
		sent = append(sent, i)
	}
	for n, p := range b.publish(ctx, requests) {
		switch i := sent[n]; {
		case p.err != nil:
			results[i].Err = p.err
		case p.refusal != nil:
			left, refusedBy[i] = append(left, i), p.refusal
		default:
			results[i].Answer = won(h.era.token(p.seq))
			b.trimmer.granted(qs[i].Job, qs[i].HistorySize)
		}
	}
	untilSettled(ctx, left, func(left []int) (again []int) {
		finds := make([]find, len(left))
		for n, i := range left {
			finds[n] = find{h.claims.Name, subjects[i]}
		}
		for n, f := range b.api.last(ctx, finds) {
			i := left[n]
			if results[i].Answer, results[i].Err = f.answer(&qs[i], refusedBy[i]); errors.Is(results[i].Err, errInFlight) {
				again = append(again, i)
			}
		}
		return again
	})
	return results
}

var errInFlight = errors.New("another claim of it is being stored, and the server does not say whose yet; ask again with the same claim id")

// answer is what a look at its slot tells a claim that was refused, or was not published since it
// says itself that the slot was granted before.
func (f found) answer(q *store.ClaimRequest, refusal *jetstream.APIError) (none store.ClaimAnswer, err error) {
	switch {
	case f.err != nil && refusal != nil: // it may be this claim, sent before, that is in the way
		return none, asUnknown("the claim was refused, and the record in its way could not be read", f.err)
	case f.err != nil:
		return none, f.err
	case f.stored != nil:
		return decideClaim(f.stored, q), nil
	case refusal == nil: // the slot was forgotten
		return store.ClaimAnswer{Verdict: store.VerdictFinished}, nil
	case fateOf(refusal) == fateInFlight:
		return none, unknown("claim of slot %d of job %.60q: %w: %w", q.Slot, q.Job, errInFlight, refusal)
	case fateOf(refusal) == fateTaken:
		return none, notApplied("claim of slot %d of job %.60q: it was taken, and forgotten just now: %w", q.Slot, q.Job, refusal)
	}
	return none, refused(refusal)
}
