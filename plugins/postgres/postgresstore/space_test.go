package postgresstore

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Renewing a lease is a HOT update: it touches no index and does not grow the table.
func TestHeartbeatsStayInTheirPage(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)

	const jobs, rounds = 300, 30
	now := time.Now().UnixMilli()
	var beats []store.HeartbeatRequest
	for i, r := range b.ClaimBatch(t.Context(), claims(jobs, now)) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		beats = append(beats, store.HeartbeatRequest{Job: fmt.Sprint("j", i), Slot: now, Token: r.Answer.Token, Lease: time.Minute})
	}

	size := func() int { return get[int](a, "SELECT pg_relation_size('attempt')") }
	before := size()
	for round := range rounds {
		for i := range beats {
			beats[i].Lease += time.Second
		}

		// Alternate between one large batch and several small ones, as an instance does.
		batchSize := jobs
		if round%2 == 1 {
			batchSize = 25
		}
		for chunk := range slices.Chunk(beats, batchSize) {
			for _, r := range b.HeartbeatBatch(t.Context(), chunk) {
				if r.Err != nil || !r.Answer.Renewed {
					t.Fatalf("heartbeat = %+v, %v; want renewed", r.Answer, r.Err)
				}
			}
		}
	}

	flushStats(t, a, b)
	updates := get[int](a, "SELECT n_tup_upd FROM pg_stat_user_tables WHERE relid = 'attempt'::regclass")
	hot := get[int](a, "SELECT n_tup_hot_upd FROM pg_stat_user_tables WHERE relid = 'attempt'::regclass")
	if updates != jobs*rounds {
		t.Fatalf("%d updates are counted; want %d", updates, jobs*rounds)
	}
	if share := float64(hot) / float64(updates); share < 0.95 {
		t.Errorf("%.1f %% of the updates stayed in their page; want 95 %%", 100*share)
	} else {
		t.Logf("%.1f %% of the updates stayed in their page; the table grew from %d to %d bytes", 100*share, before, size())
	}
	if after := size(); after > 3*before {
		t.Errorf("the table grew from %d to %d bytes", before, after)
	}
}

// A job's history has HistorySize runs, and with regular vacuuming the tables stop growing.
func TestRetention(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)

	const jobs, history, rounds = 50, 3, 20
	slot := time.Now().UnixMilli()
	run := func() {
		for range rounds {
			slot++
			qs := claims(jobs, slot)
			for i := range qs {
				qs[i].Overlap = store.OverlapAllow
				qs[i].HistorySize = history
				qs[i].MaxEarly = store.MaxBound
			}

			var ends []store.FinishRequest
			for i, r := range b.ClaimBatch(t.Context(), qs) {
				if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
					t.Fatalf("claim = %+v, %v; want won", r.Answer, r.Err)
				}
				ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
			}

			for _, r := range b.FinishBatch(t.Context(), ends) {
				if r.Err != nil || !r.Answer.Recorded {
					t.Fatalf("finish = %+v, %v; want recorded", r.Answer, r.Err)
				}
			}
		}

		a.exec("VACUUM ANALYZE job")
		a.exec("VACUUM ANALYZE attempt")
	}

	run()
	run()
	size := func() int {
		return get[int](a, "SELECT pg_total_relation_size('attempt') + pg_total_relation_size('job')")
	}
	before := size()

	for range 3 {
		run()
	}
	if n := get[int](a, "SELECT count(*) FROM attempt"); n != jobs*history {
		t.Errorf("%d attempts are kept; want %d", n, jobs*history)
	}
	if after := size(); after > before*3/2 {
		t.Errorf("the tables grew from %d to %d bytes", before, after)
	}
	checkTables(a)
}

// A much smaller HistorySize takes effect over several calls, so that no call takes long.
func TestTrimIsBounded(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	slot := time.Now().UnixMilli()
	q := claimOf("j", slot)
	q.HistorySize = store.MaxHistory
	won := mustClaim(t, b, q, store.VerdictWon)
	mustFinish(t, b, store.FinishRequest{Job: "j", Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)

	const more = 2500
	a.exec(`INSERT INTO attempt SELECT job, slot - g, token - g, lease, lease_end, started_at, ended_at, attempt, max_attempts,
		counted, unfinished, handed_over, reason, overlap, status, claim, instance, error FROM attempt, generate_series(1, $1::int) g`, more)
	a.exec("UPDATE job SET ended = ended + $1, oldest = oldest - $1, gaps = '{}'", more)
	checkTables(a)

	const maxTrimmed = 1000 // runs per call
	for _, want := range []int{more + 1 - maxTrimmed, more + 1 - 2*maxTrimmed, 2, 2} {
		q := claimOf("j", slot) // refused, but still trims
		q.HistorySize = 2
		mustClaim(t, b, q, store.VerdictFinished)
		if n := len(history(t, b, "j")); n != want {
			t.Errorf("%d attempts are left; want %d", n, want)
		}
		checkTables(a)
	}
}

// With many jobs, long histories and no table statistics, no call reads rows of unrelated jobs.
func TestNoTableIsScanned(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	for _, table := range []string{"job", "attempt"} {
		a.exec("ALTER TABLE " + table + " SET (autovacuum_enabled = off)")
	}

	exerciseAll(t, b, b) // plans are made for tables that are almost empty
	for range 8 {        // and cached
		exerciseTwoRuns(t, b)
	}

	// Add many jobs that the measured calls do not use.
	a.exec(`INSERT INTO job (namespace, name, newest, last_token, history, ended, oldest)
		SELECT 'default', convert_to('job ' || g, 'UTF8'), 40, 40, 100, 40, 1 FROM generate_series(1, 1000) g`)
	a.exec(`INSERT INTO attempt SELECT j.id, s, s, 1000, 1000, 1, 2, 1, 3, 1, false, false, 'scheduled', 'skip', 'success', decode(repeat('00', 16), 'hex'), 'i', ''
		FROM job j, generate_series(1, 40) s WHERE name LIKE 'job %'::bytea`)
	flushStats(t, a, b)

	read := func(what string) int {
		return get[int](a, "SELECT coalesce(sum("+what+"), 0)::int FROM pg_stat_user_tables "+
			"WHERE schemaname = current_schema() AND relname IN ('job', 'attempt')")
	}
	index := func() int {
		return get[int](a, "SELECT coalesce(sum(idx_tup_read), 0)::int FROM pg_stat_user_indexes WHERE schemaname = current_schema()")
	}
	scans, entries := read("seq_tup_read"), index()

	const n = 20
	for range n {
		exerciseTwoRuns(t, b)
	}
	flushStats(t, a, b)
	if got := read("seq_tup_read") - scans; got != 0 {
		t.Errorf("%d rows were read by sequential scans", got)
	}
	if got := (index() - entries) / n; got > 400 {
		t.Errorf("%d index entries were read for two runs of a job; want at most 400", got)
	}
}

// exerciseTwoRuns performs two runs of one job, with each operation twice.
func exerciseTwoRuns(t *testing.T, b *postgresBackend) {
	t.Helper()
	job := "day " + store.NewClaimID().String()
	now := time.Now().UnixMilli()
	for slot := now; slot < now+2; slot++ {
		won := mustClaim(t, b, raceClaim(job, slot), store.VerdictWon)
		mustClaim(t, b, raceClaim(job, slot), store.VerdictRunning)
		mustRenew(t, b, store.HeartbeatRequest{Job: job, Slot: slot, Token: won.Token, Lease: time.Minute})
		for _, jobs := range [][]string{nil, {job}} {
			if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: jobs}); err != nil || len(u.Runs) != 1 {
				t.Fatalf("%d unfinished runs, %v; want this one", len(u.Runs), err)
			}
		}

		mustFinish(t, b, store.FinishRequest{Job: job, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
		if h := history(t, b, job); len(h) != int(slot-now)+1 {
			t.Fatalf("%d attempts", len(h))
		}
	}
}
