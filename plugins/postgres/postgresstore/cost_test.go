package postgresstore

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestCost measures the write-ahead log volume of each operation, which replication and archiving
// must carry, and the disk space per stored attempt. The limits are about twice the measured values
// in docs/reference/benchmarks.md.
func TestCost(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	const history = 10
	bytesPerRow := func(table string) int {
		return get[int](a, fmt.Sprintf("SELECT pg_total_relation_size('%[1]s') / (SELECT count(*) FROM %[1]s)", table))
	}

	for _, size := range []int{64, 1} {
		slot := time.Now().UnixMilli()
		var wal [4][]int // bytes per item in each round, for claims, refused claims, heartbeats and finishes
		for round := range 2 * history {
			slot++
			operation := 0
			step := func(do func()) {
				before := get[string](a, "SELECT pg_current_wal_insert_lsn()::text")
				do()
				n := get[int](a, "SELECT pg_wal_lsn_diff(pg_current_wal_insert_lsn(), $1)::int", before)
				if round >= history { // histories are full
					wal[operation] = append(wal[operation], n/size)
				}
				operation++
			}

			runOfAll(t, b, size, slot, history, step)
			if size > 1 && round == history-1 {
				t.Logf("an attempt takes %d bytes with its indexes while the table grows", bytesPerRow("attempt"))
			}
		}

		// Use the minimum, because some rounds include the server's own writes, such as full-page
		// images after a checkpoint and page pruning.
		for operation, c := range []struct {
			name string
			most int
		}{{"claim", 1300}, {"refused claim", 200}, {"heartbeat", 800}, {"finish", 900}} {
			minimum, typical := minAndMedian(wal[operation])
			t.Logf("batch of %d: a %s writes %d bytes of log (median %d)", size, c.name, minimum, typical)
			if size > 1 && minimum > c.most {
				t.Errorf("a %s in a batch of %d writes %d bytes of log; want at most %d", c.name, size, minimum, c.most)
			}
		}
	}

	a.exec("VACUUM ANALYZE attempt")
	t.Logf("an attempt takes %d bytes with its indexes after as many were trimmed as are kept", bytesPerRow("attempt"))
	if n := bytesPerRow("attempt"); n > 2500 {
		t.Errorf("an attempt takes %d bytes with its indexes; want at most 2500", n)
	}
}

// runOfAll sends four batches for the given number of jobs: granted claims, refused claims,
// heartbeats and finishes. It passes each of them to step, which must call do and may measure it.
func runOfAll(t *testing.T, b *postgresBackend, jobs int, slot int64, history int, step func(do func())) {
	t.Helper()
	qs := claims(jobs, slot)
	var beats []store.HeartbeatRequest
	var ends []store.FinishRequest
	for i := range qs {
		qs[i].Job = fmt.Sprintf("reports/customer-%d", i)
		qs[i].Instance = "billing-7d4b9c6f5-x2x9q/1/3f9a"
		qs[i].Fingerprint = "fingerprint"
		qs[i].HistorySize = history
		qs[i].MaxEarly = store.MaxBound
	}

	step(func() {
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("claim = %+v, %v; want won", r.Answer, r.Err)
			}
			beats = append(beats, store.HeartbeatRequest{Job: qs[i].Job, Slot: slot, Token: r.Answer.Token, Lease: time.Minute})
			ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
		}
	})

	for i := range qs {
		qs[i].ID = store.NewClaimID()
		qs[i].Instance = "another"
	}
	step(func() {
		for _, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictRunning {
				t.Fatalf("another instance's claim = %+v, %v; want running", r.Answer, r.Err)
			}
		}
	})

	step(func() {
		for _, r := range b.HeartbeatBatch(t.Context(), beats) {
			if r.Err != nil || !r.Answer.Renewed {
				t.Fatalf("heartbeat = %+v, %v; want renewed", r.Answer, r.Err)
			}
		}
	})

	step(func() {
		for _, r := range b.FinishBatch(t.Context(), ends) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Fatalf("finish = %+v, %v; want recorded", r.Answer, r.Err)
			}
		}
	})
}

func minAndMedian(v []int) (minimum, median int) {
	s := slices.Sorted(slices.Values(v))
	return s[0], s[len(s)/2]
}
