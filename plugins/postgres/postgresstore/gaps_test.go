package postgresstore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A job's row records gaps: ranges between granted slots in which no slot was granted. They let the
// job continue after the store's clock was ahead; see rules.Job.Gaps. Two SQL functions maintain
// them, the fast path for batches and the general path, and both must store the same gaps.
func TestFastPathKeepsGaps(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)

	// Each backend has its own namespace. bulkThreshold is the batch size from which it takes the fast
	// path.
	set.namespace = "together"
	fastPath := open(t, set, func(b *postgresBackend) { b.bulkThreshold = 1 })
	set.namespace = "one by one"
	generalPath := open(t, set, func(b *postgresBackend) { b.bulkThreshold = 100 })

	repeat := func(n int, intervals ...time.Duration) (all []time.Duration) {
		for range n {
			all = append(all, intervals...)
		}
		return all
	}
	const day = 24 * time.Hour

	// Each schedule is a list of the intervals between its slots.
	for name, intervals := range map[string][]time.Duration{
		"each hour":             repeat(5*24, time.Hour),
		"by day":                repeat(3, append(repeat(3, time.Hour), 21*time.Hour)...),
		"rests, and an outage":  append(append(repeat(5, time.Minute), 3*time.Hour), repeat(20, time.Minute)...),
		"longer than the first": repeat(6, 2*day, day),
	} {
		slot := time.Now().UnixMilli()
		for i, interval := range intervals {
			slot += interval.Milliseconds()
			for _, b := range []*postgresBackend{fastPath, generalPath} {
				q := claimOf(name, slot)
				q.MaxEarly = store.MaxBound
				won := mustClaim(t, b, q, store.VerdictWon)
				mustFinish(t, b, store.FinishRequest{Job: name, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
			}

			stored := get[[]string](a, "SELECT array_agg(gaps::text ORDER BY namespace DESC) FROM job WHERE name = $1", []byte(name))
			if len(stored) != 2 {
				t.Fatalf("%s, slot %d: the job has %d rows, want one in each namespace", name, i, len(stored))
			}
			if fast, general := stored[0], stored[1]; fast != general {
				t.Fatalf("%s, slot %d: the fast path stored the gaps %s, want those of the general path, %s", name, i, fast, general)
			}
		}
	}
}
