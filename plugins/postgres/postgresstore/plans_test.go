package postgresstore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A claim reads only the relevant unfinished runs, even if its plan was made when the statistics
// showed none. The test uses the server's count of entries read from the two partial indexes.
func TestPlansWithEmptyStatistics(t *testing.T) {
	const jobs, size = 600, 100
	set := testSettings(t)
	a := newAdmin(t, set)
	slot := time.Now().UnixMilli()

	// Fill the tables with ended runs only, so that the statistics show no unfinished run.
	withBackend(t, set, a, func(b *postgresBackend) {
		for from := 0; from < jobs; from += size {
			runOfAll(t, b, size, slot+int64(from), 10, func(do func()) { do() })
		}
	})

	a.exec("VACUUM ANALYZE job, attempt")
	read := func() int {
		return get[int](a, `SELECT sum(idx_tup_read)::int FROM pg_stat_user_indexes
			WHERE schemaname = $1 AND indexrelname IN ('attempt_unfinished', 'attempt_claim')`, set.schema)
	}
	before := read()

	// Claim new jobs twice: the first pass starts their runs, and the second finds them running.
	withBackend(t, set, a, func(b *postgresBackend) {
		for _, want := range []store.Verdict{store.VerdictWon, store.VerdictRunning} {
			for from := 0; from < jobs; from += size {
				qs := claims(size, slot+jobs)
				for i := range qs {
					qs[i].Job = fmt.Sprintf("plans/%d", from+i)
					qs[i].MaxEarly = store.MaxBound
				}
				for _, r := range b.ClaimBatch(t.Context(), qs) {
					if r.Err != nil || r.Answer.Verdict != want {
						t.Fatalf("%+v, %v; want %v", r.Answer, r.Err, want)
					}
				}
			}
		}
	})

	// Full scans would read 180,000 entries for the first claims alone.
	if n := read() - before; n > 10*jobs {
		t.Errorf("%d claims read %d entries of the indexes of unfinished runs; want at most %d", 2*jobs, n, 10*jobs)
	} else {
		t.Logf("%d entries", n)
	}
}

// withBackend runs a function with a backend and waits until its connections have ended, so that
// the server's statistics are complete.
func withBackend(t *testing.T, set settings, a *admin, use func(*postgresBackend)) {
	t.Helper()
	b := newBackend(testEnv(t))
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}
	use(b)

	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := b.Close(ctx); err != nil {
		testerr.Fatal(t, err)
	}
	await.Until(t, "the end of the connections", func() bool {
		return get[int](a, `SELECT count(*)::int FROM pg_stat_activity
			WHERE application_name <> 'admin' AND query LIKE '%' || current_schema() || '%'`) == 0
	})
}
