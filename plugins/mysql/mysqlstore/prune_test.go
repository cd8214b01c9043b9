package mysqlstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestPrune checks that a service's privileges are enough to delete every row of a job, and that
// the error names them if DELETE is missing.
func TestPrune(t *testing.T) {
	o := freshOptions(t)
	url, table := o["url"].(string), o["table"].(string)
	b := mustStart(t, o)
	a := newAdmin(t, url)

	startAs := func(name, privileges string) storekit.Backend {
		user := name + table
		a.exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'pw'", user))
		t.Cleanup(func() { a.exec("DROP USER " + user) })
		a.exec(fmt.Sprintf("GRANT %s ON %s TO %s", privileges, table, user))
		return mustStart(t, with(o, "url", urlForUser(t, url, user, "pw"), "create", false))
	}
	countRows := func() (n int) {
		if err := a.db.QueryRowContext(t.Context(), "SELECT COUNT(*) FROM "+table+" WHERE k LIKE '%.default.%'").Scan(&n); err != nil {
			testerr.Fatal(t, err)
		}
		return n
	}

	claim := backendtest.ClaimOf("j", time.Now().UnixMilli())
	token := backendtest.MustClaim(t, b, claim, store.VerdictWon).Token
	backendtest.MustFinish(t, b, store.FinishRequest{Job: "j", Slot: claim.Slot, Token: token, Outcome: store.OutcomeSuccess}, true)
	record := store.ControlRecord{Key: "job/j", Value: "{}"}
	if _, err := store.PutControl(t.Context(), b, store.PutControlRequest{Records: []store.ControlRecord{record}}); err != nil {
		testerr.Fatal(t, err)
	}
	record.Version++
	q := store.PruneRequest{Before: max(claim.Slot, int64(token)) + 1, Jobs: []store.PruneJob{{Job: "j", Record: record}, {Job: "unknown"}}}
	await.Until(t, "the server's clock to pass the run", func() bool {
		u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
		return err == nil && u.Now >= q.Before
	})

	_, err := store.Prune(t.Context(), startAs("w", "SELECT, INSERT, UPDATE"), q)
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "GRANT SELECT, INSERT, UPDATE, DELETE ON") {
		t.Errorf("without DELETE: %v; want ErrNotApplied with the privileges", err)
	}
	if n := countRows(); n != 3 { // the job, its attempt and its control record
		t.Errorf("without DELETE: %d rows remain, want 3", n)
	}

	answer, err := store.Prune(t.Context(), startAs("s", "SELECT, INSERT, UPDATE, DELETE"), q)
	if err != nil {
		t.Fatalf("with DELETE: %v", err)
	}
	if slices.Max(answer.Kept) != 0 {
		t.Errorf("Kept = %v, want all jobs pruned", answer.Kept)
	}
	if n := countRows(); n != 0 {
		t.Errorf("%d rows remain, want 0", n)
	}
}
