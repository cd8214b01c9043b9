package redisstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// An error fails only its own item of a batch, even if its text is one that the driver converts to
// a special error type.
func TestErrorAmongItems(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyScript} {
		o := fresh(t).with(options{"strategy": strategy, "poolSize": 1})
		c := driver(t, o["url"].(string))
		b := open(t, o)

		const damaged = "remove unauthenticated"
		record := b.strategy.keys(escape(damaged, plainInKey))[jobKeyIndex]
		if err := c.HSet(t.Context(), record, "state", "nonsense").Err(); err != nil {
			testerr.Fatal(t, err)
		}

		for range 3 {
			var qs []store.ClaimRequest
			for i := range 3 * itemsPerCall {
				qs = append(qs, claimNow(fmt.Sprint("j", i)))
			}
			qs[1].Job = damaged
			for i, r := range b.ClaimBatch(t.Context(), qs) {
				if i == 1 {
					if !errors.Is(r.Err, store.ErrNotApplied) || !strings.Contains(r.Err.Error(), "DAMAGED") {
						t.Errorf("%s: claim of the damaged job = %+v, want ErrNotApplied with DAMAGED", strategy, r)
					}
				} else if r.Err != nil {
					t.Fatalf("%s: item %d, beside a damaged record: %v", strategy, i, r.Err)
				}
			}
		}
	}
}

// After a service crashes with thousands of concurrent runs of one job, the next claim closes them
// all.
func TestManyDeadRuns(t *testing.T) {
	o := fresh(t)
	clock := newClock(t, o, noon)
	c := driver(t, o["url"].(string))
	b := open(t, o, clock.use)
	q := claimOf("j", noon)
	mustClaim(t, b, q, store.VerdictWon)

	// Store 9000 copies of that run directly, each with an earlier slot and its own claim ID.
	record := b.strategy.keys("j")[jobKeyIndex]
	run := c.HGet(t.Context(), record, "runs").Val()
	var runs strings.Builder
	open := map[string]any{}
	for i := range int64(9000) {
		id := store.NewClaimID().String()
		replacer := strings.NewReplacer(fmt.Sprint(noon, " "), fmt.Sprint(noon-9000+i, " "), q.ID.String(), id)
		runs.WriteString(replacer.Replace(run))
		open[id] = "j"
	}
	if err := errors.Join(c.HSet(t.Context(), record, "runs", runs.String()+run).Err(), c.HSet(t.Context(), b.keys.open(), open).Err()); err != nil {
		testerr.Fatal(t, err)
	}

	clock.add(time.Minute)
	q = claimOf("j", clock.now)
	mustClaim(t, b, q, store.VerdictWon)
	if ids := c.HKeys(t.Context(), b.keys.open()).Val(); len(ids) != 1 || ids[0] != q.ID.String() {
		t.Errorf("%d claim ids are in the index; want only that of the last claim", len(ids))
	}
}
