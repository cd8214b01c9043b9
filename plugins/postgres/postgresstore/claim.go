package postgresstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

func (b *Backend) askClaims(ctx context.Context, qs []store.ClaimRequest) ([]store.Result[store.ClaimAnswer], error) {
	args := claimArgs(b.namespace(), qs)
	together := b.together(len(qs)) && apart(qs, func(q *store.ClaimRequest) string { return q.Job }) &&
		apart(qs, func(q *store.ClaimRequest) store.ClaimID { return q.ID })
	call := func(s *schema) (string, []any) {
		switch {
		case s.first:
			return s.sql.claim, args[:len(args)-2]
		case together:
			return s.sql.claims, args
		}
		return s.sql.claim, args
	}
	return askAll(ctx, b, b.claims, qs, call, claimScanner())
}

// claimArgs makes one array per field, as claim_v2 wants it; claim_v1 does not know the last two.
func claimArgs(namespace []byte, qs []store.ClaimRequest) []any {
	n := len(qs)
	jobs, ids, instances, fingerprints, schedules := make([][]byte, n), make([][]byte, n), make([][]byte, n), make([][]byte, n), make([][]byte, n)
	slots, leases, early, late := make([]int64, n), make([]int64, n), make([]int64, n), make([]int64, n)
	after, attempts, sizes := make([]int32, n), make([]int32, n), make([]int32, n)
	reasons, overlaps, byHand := make([]string, n), make([]string, n), make([]bool, n)
	for i := range qs {
		q := &qs[i]
		jobs[i], slots[i], ids[i], after[i] = []byte(q.Job), q.Slot, q.ID[:], int32(q.After)
		instances[i], reasons[i], overlaps[i] = []byte(q.Instance), q.Reason.String(), q.Overlap.String()
		leases[i], early[i], late[i] = rules.MS(q.Lease), rules.MS(q.MaxEarly), rules.MS(q.MaxLate)
		attempts[i], sizes[i], fingerprints[i] = int32(q.MaxAttempts), int32(q.HistorySize), []byte(q.Fingerprint)
		schedules[i], byHand[i] = []byte(q.Schedule), q.ByHand
	}
	return []any{namespace, jobs, slots, ids, after, instances, reasons, leases, early, late, overlaps, attempts, sizes, fingerprints, schedules, byHand}
}

// claimScanner returns what reads the rows of one call, all into the same variables.
func claimScanner() func(pgx.Rows, []store.ClaimRequest) (int, store.Result[store.ClaimAnswer], error) {
	var verdict, status, misuse, holder, fingerprint pgtype.DriverBytes
	var token, left, slot, by, now int64
	var attempt, item int
	row := []any{&verdict, &attempt, &token, &left, &holder, &slot, &status, &by, &fingerprint, &now, &misuse, &item}
	return func(rows pgx.Rows, qs []store.ClaimRequest) (_ int, r store.Result[store.ClaimAnswer], err error) {
		if err := rows.Scan(row...); err != nil || item < 1 || item > len(qs) {
			return item, r, err
		}
		q, a := &qs[item-1], &r.Answer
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
