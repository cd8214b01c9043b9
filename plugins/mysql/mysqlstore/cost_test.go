package mysqlstore

import (
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestCost measures the redo log and table sizes that docs/reference/benchmarks.md states. Run it with -budget -v.
func TestCost(t *testing.T) {
	budget.Only(t)
	const n = 1000
	o := freshOptions(t)
	a, b := newAdmin(t, o["url"].(string)), mustStart(t, o)
	get := func(query string) (n int64) {
		t.Helper()
		var name string
		if err := a.db.QueryRow(query).Scan(&name, &n); err != nil {
			testerr.Fatal(t, err)
		}
		return n
	}
	logged := func() int64 { return get("SHOW GLOBAL STATUS LIKE 'Innodb_os_log_written'") }
	cost := func(what string, do func(i int)) {
		before := logged()
		for i := range n {
			do(i)
		}
		t.Logf("redo log of %s: %d bytes", what, (logged()-before)/n)
	}
	jobs := make([]store.ClaimRequest, n)
	tokens := make([]store.Token, n)
	cost("a granted claim and a finish", func(i int) {
		q := claimOf(fmt.Sprint("reports/customer-", i%10))
		q.Slot, q.HistorySize = q.Slot+int64(i), store.MaxHistory
		won, err := b.Claim(t.Context(), q)
		if err != nil || won.Verdict != store.VerdictWon {
			t.Fatal(won, err)
		}
		jobs[i], tokens[i] = q, won.Token
		if i >= 10 { // or the job's record would grow
			finish(t, b, jobs[i-10], tokens[i-10])
		}
	})
	q := jobs[n-1]
	cost("a heartbeat", func(int) {
		if a, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: tokens[n-1], Lease: q.Lease}); err != nil || !a.Renewed {
			t.Fatal(a, err)
		}
	})
	cost("a refused claim", func(int) {
		other := q
		other.ID = store.NewClaimID()
		if a, err := b.Claim(t.Context(), other); err != nil || a.Verdict != store.VerdictRunning {
			t.Fatal(a, err)
		}
	})
	a.exec("ANALYZE TABLE " + o["table"].(string))
	t.Logf("an attempt in the history: %d bytes", get("SELECT TABLE_NAME, DATA_LENGTH FROM information_schema.TABLES WHERE TABLE_NAME = '"+o["table"].(string)+"'")/n)
}

func finish(t testing.TB, b storekit.Backend, q store.ClaimRequest, token store.Token) {
	t.Helper()
	if a, err := b.Finish(t.Context(), store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: token, Outcome: store.OutcomeSuccess}); err != nil || !a.Recorded {
		t.Fatal(a, err)
	}
}
