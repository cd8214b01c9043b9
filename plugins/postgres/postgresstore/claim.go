package postgresstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// claimBatch are claims on their way. Its askers take which of them to send.
type claimBatch struct {
	b  *Backend
	qs []store.ClaimRequest
}

// plain returns those that claim_v5 takes; none if an id comes twice: then their order matters.
func (c claimBatch) plain() []int {
	which := plainOnes(c.b, c.qs, func(q *store.ClaimRequest) string { return q.Job }, func(q *store.ClaimRequest) bool { return q.After == 0 && !q.ByHand })
	if which == nil || !apart(c.qs, func(q *store.ClaimRequest) store.ClaimID { return q.ID }) {
		return nil
	}
	return which
}

// together sends the terms of a claim only if no claim before it has the same.
func (c claimBatch) together(ctx context.Context, which []int) ([]store.Result[store.ClaimAnswer], error) {
	own, terms := newClaimOwn(len(which)), claimTerms{}
	known, termsOf := map[store.ClaimRequest]int32{}, make([]int32, len(which))
	for k, i := range which {
		own.add(&c.qs[i])
		shared := c.qs[i]
		shared.Job, shared.ID, shared.Fingerprint, shared.Schedule = "", store.ClaimID{}, "", ""
		if termsOf[k] = known[shared]; termsOf[k] == 0 {
			terms.add(&shared)
			termsOf[k] = int32(len(known) + 1)
			known[shared] = termsOf[k]
		}
	}
	call := func(s *schema) (string, []any) {
		return s.sql.plainClaims, []any{
			c.b.namespace(), own.jobs, own.ids, own.fingerprints, own.schedules, termsOf,
			terms.slots, terms.instances, terms.reasons, terms.leases, terms.early, terms.late, terms.overlaps, terms.attempts, terms.sizes,
		}
	}
	return askSome(ctx, c.b, c.b.claims, len(which), call, c.scanner(which))
}

func (c claimBatch) oneByOne(ctx context.Context, which []int) ([]store.Result[store.ClaimAnswer], error) {
	own, terms := newClaimOwn(len(which)), claimTerms{}
	after, byHand := make([]int32, len(which)), make([]bool, len(which))
	for k, i := range which {
		q := &c.qs[i]
		own.add(q)
		terms.add(q)
		after[k], byHand[k] = int32(q.After), q.ByHand
	}
	call := func(s *schema) (string, []any) {
		args := []any{
			c.b.namespace(), own.jobs, terms.slots, own.ids, after, terms.instances, terms.reasons,
			terms.leases, terms.early, terms.late, terms.overlaps, terms.attempts, terms.sizes, own.fingerprints,
		}
		if !s.first { // claim_v1 does not know these
			args = append(args, own.schedules, byHand)
		}
		if c.b.many(len(which)) {
			return s.sql.claims, args
		}
		return s.sql.claim, args
	}
	return askAll(ctx, c.b, c.b.claims, len(which), call, c.scanner(which))
}

// claimOwn is what claims do not share, as the functions want it: an array per field.
type claimOwn struct{ jobs, ids, fingerprints, schedules [][]byte }

func newClaimOwn(n int) claimOwn {
	return claimOwn{make([][]byte, 0, n), make([][]byte, 0, n), make([][]byte, 0, n), make([][]byte, 0, n)}
}

func (o *claimOwn) add(q *store.ClaimRequest) {
	o.jobs, o.ids = append(o.jobs, []byte(q.Job)), append(o.ids, q.ID[:])
	o.fingerprints, o.schedules = append(o.fingerprints, []byte(q.Fingerprint)), append(o.schedules, []byte(q.Schedule))
}

// claimTerms is what many claims have in common, likewise.
type claimTerms struct {
	slots, leases, early, late []int64
	attempts, sizes            []int32
	instances                  [][]byte
	reasons, overlaps          []string
}

func (t *claimTerms) add(q *store.ClaimRequest) {
	t.slots, t.leases = append(t.slots, q.Slot), append(t.leases, rules.MS(q.Lease))
	t.early, t.late = append(t.early, rules.MS(q.MaxEarly)), append(t.late, rules.MS(q.MaxLate))
	t.attempts, t.sizes = append(t.attempts, int32(q.MaxAttempts)), append(t.sizes, int32(q.HistorySize))
	t.instances = append(t.instances, []byte(q.Instance))
	t.reasons, t.overlaps = append(t.reasons, q.Reason.String()), append(t.overlaps, q.Overlap.String())
}

// scanner reads the rows of one call, all into the same variables.
func (c claimBatch) scanner(which []int) scanner[store.ClaimAnswer] {
	var verdict, status, misuse, holder, fingerprint pgtype.DriverBytes
	var token, left, slot, by, now int64
	var attempt, item int
	row := []any{&verdict, &attempt, &token, &left, &holder, &slot, &status, &by, &fingerprint, &now, &misuse, &item}
	return func(rows pgx.Rows) (_ int, r store.Result[store.ClaimAnswer], err error) {
		if err := rows.Scan(row...); err != nil || item < 1 || item > len(which) {
			return item, r, err
		}
		q, a := &c.qs[which[item-1]], &r.Answer
		if len(misuse) > 0 {
			r.Err = misusedID(q.ID, string(misuse), string(holder), slot)
			return item, r, nil
		}
		*a = store.ClaimAnswer{
			Attempt: attempt, Token: store.Token(token), Left: rules.Span(left), Holder: string(holder),
			Slot: slot, By: rules.Span(by), Fingerprint: string(fingerprint), Now: now,
		}
		if err = a.Verdict.UnmarshalText(verdict); err == nil && len(status) > 0 {
			err = a.Status.UnmarshalText(status)
		}
		a.Paused = a.Verdict == store.VerdictOverlap && a.Slot == q.Slot // no run is in its own way
		return item, r, err
	}
}

// misusedID refuses an id that an unfinished run holds for another wish.
func misusedID(id store.ClaimID, misuse, name string, slot int64) error {
	var used string
	switch misuse {
	case "job":
		used = fmt.Sprintf("for job %q", name)
	case "slot":
		used = fmt.Sprintf("for slot %d of the job", slot)
	default:
		used = fmt.Sprintf("by instance %q", name)
	}
	return &store.InvalidError{Field: "claim id", Value: id.String(), Rule: "a fresh one: this one was used " + used}
}
