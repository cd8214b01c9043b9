package postgresstore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The fast path records the same gaps between granted slots as the general path.
func TestFastPathKeepsGaps(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)

	set.namespace = "together"
	together := open(t, set, func(b *Backend) { b.bulkThreshold = 1 })
	set.namespace = "one by one"
	oneByOne := open(t, set, func(b *Backend) { b.bulkThreshold = 100 })

	repeat := func(n int, gaps ...time.Duration) (all []time.Duration) {
		for range n {
			all = append(all, gaps...)
		}
		return all
	}
	const day = 24 * time.Hour
	for name, gaps := range map[string][]time.Duration{
		"each hour":             repeat(5*24, time.Hour),
		"by day":                repeat(3, append(repeat(3, time.Hour), 21*time.Hour)...),
		"rests, and an outage":  append(append(repeat(5, time.Minute), 3*time.Hour), repeat(20, time.Minute)...),
		"longer than the first": repeat(6, 2*day, day),
	} {
		slot := time.Now().UnixMilli()
		for i, gap := range gaps {
			slot += gap.Milliseconds()
			for _, b := range []*Backend{together, oneByOne} {
				q := claimOf(name, slot)
				q.MaxEarly = store.MaxBound
				won := mustClaim(t, b, q, store.VerdictWon)
				mustFinish(t, b, store.FinishRequest{Job: name, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
			}

			kept := get[[]string](a, "SELECT array_agg(gaps::text ORDER BY namespace DESC) FROM job WHERE name = $1", []byte(name))
			if len(kept) != 2 || kept[0] != kept[1] {
				t.Fatalf("%s, slot %d: gaps differ between batched and single claims: %q", name, i, kept)
			}
		}
	}
}
