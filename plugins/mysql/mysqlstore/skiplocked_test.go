package mysqlstore

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// fullBatch is the size of a host's largest batch.
const fullBatch = 256

// hold runs a statement in a transaction that stays open until release is called or the test ends.
func (a *admin) hold(statement string) (release func()) {
	a.t.Helper()
	tx, err := a.db.Begin()
	if err != nil {
		testerr.Fatal(a.t, err)
	}
	release = func() { _ = tx.Rollback() }
	a.t.Cleanup(release)

	if _, err := tx.Exec(statement); err != nil {
		testerr.Fatal(a.t, err)
	}
	return release
}

func lockedJobFailsAlone(t *testing.T, b storekit.Backend, o map[string]any) {
	a := newAdmin(t, o["url"].(string))
	backendtest.LockedJobFailsAlone(t, b.(backendtest.Batcher), func(job string) func() {
		return a.hold(fmt.Sprintf("SELECT k FROM %s WHERE k = 'job.default.%s' FOR UPDATE", o["table"], job))
	})
}

func TestLockedJobFailsAlone(t *testing.T) {
	t.Run("New", func(t *testing.T) {
		t.Parallel()
		o := freshOptions(t)
		lockedJobFailsAlone(t, mustStart(t, o), o)
	})
	t.Run("FromDB", func(t *testing.T) {
		t.Parallel()
		o := freshOptions(t)
		lockedJobFailsAlone(t, mustStartOn(t, serviceDB(t, o["url"].(string)), o), o)
	})
	t.Run("MySQL", func(t *testing.T) {
		tier.Slow(t, "starts a MySQL server")
		o := map[string]any{"url": serverURL(privateServer(t, containers.Spec{Image: "mysql-9.7"})), "table": "locked"}
		b := mustStart(t, o)
		lockedJobFailsAlone(t, b, o)
		checkInsertDelaysNoOther(t, b, o)
		checkBatchesWork(t, b, "full", fullBatch)
	})
}

// TestLockedRowFailsAlone covers the locks that a batch cannot skip.
func TestLockedRowFailsAlone(t *testing.T) {
	t.Run("the record of a claim id", func(t *testing.T) {
		checkLockedRowFailsAlone(t, freshOptions(t), "k = 'claim.default."+lockedClaimID.String()+"'")
	})
	t.Run("a job on MariaDB 10.5", func(t *testing.T) {
		tier.Nightly(t, "starts an older server")
		o := map[string]any{"url": serverURL(privateServer(t, containers.Spec{Image: "mariadb-10.5"})), "table": "locked"}
		checkLockedRowFailsAlone(t, o, "k = 'job.default.j0'")
	})
}

var lockedClaimID = store.NewClaimID()

// checkLockedRowFailsAlone starts runs of j0, with lockedClaimID, and of j1. It then locks the row that
// matches condition, and checks that only the finish of j0 fails.
func checkLockedRowFailsAlone(t *testing.T, o map[string]any, condition string) {
	b := mustStart(t, o).(backendtest.Batcher)
	claims := backendtest.Claims(2, time.Now().UnixMilli())
	claims[0].ID = lockedClaimID
	finishes := winAll(t, b, claims)

	newAdmin(t, o["url"].(string)).hold(fmt.Sprintf("SELECT k FROM %s WHERE %s FOR UPDATE", o["table"], condition))
	results := b.FinishBatch(t.Context(), finishes)
	if err := results[0].Err; !errors.Is(err, record.ErrHeld) {
		t.Errorf("the finish of the locked job has the error %v, want %v", err, record.ErrHeld)
	}
	if !results[1].Answer.Recorded {
		t.Errorf("the finish of the free job = %+v, want it recorded", results[1])
	}

	winAll(t, b, []store.ClaimRequest{claimOf("j1"), claimOf("new")}) // the server must accept probeSQL
}

func TestJobThatIsBeingCreatedDelaysNoOther(t *testing.T) {
	t.Run("New", func(t *testing.T) {
		o := freshOptions(t)
		checkInsertDelaysNoOther(t, mustStart(t, o), o)
	})
	t.Run("FromDB", func(t *testing.T) {
		o := freshOptions(t)
		checkInsertDelaysNoOther(t, mustStartOn(t, serviceDB(t, o["url"].(string)), o), o)
	})
}

// checkInsertDelaysNoOther checks that the known jobs of a batch are granted together, and without a
// wait, while another transaction inserts the row of the batch's new job.
func checkInsertDelaysNoOther(t *testing.T, b storekit.Backend, o map[string]any) {
	checkBatchesWork(t, b, "known", 2)
	a := newAdmin(t, o["url"].(string))
	a.hold(fmt.Sprintf("INSERT INTO %s VALUES ('job.default.new', '{}')", o["table"]))

	sent, err := strconv.ParseInt(a.value(clockSQL), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	results := b.(storekit.ClaimBatcher).ClaimBatch(t.Context(), []store.ClaimRequest{claimOf("new"), claimOf("known-j0"), claimOf("known-j1")})

	if err := results[0].Err; !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("the claim of the new job has the error %v, want ErrNotApplied", err)
	}
	for _, r := range results[1:] {
		if r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("the claim of a known job = %+v, want a grant", r)
		}
	}
	if first, second := results[1].Answer.Now, results[2].Answer.Now; first != second {
		t.Errorf("the known jobs were granted at %d and %d, want one transaction", first, second)
	}
	if took := time.Duration(results[1].Answer.Now-sent) * time.Millisecond; took >= time.Second {
		inconclusive.Errorf(t, "the known jobs were granted after %v, want less than the lock timeout of 1s", took)
	}
}

func TestFullBatches(t *testing.T) {
	checkBatchesWork(t, mustStart(t, freshOptions(t)), "full", fullBatch)
}

// checkBatchesWork claims and finishes n new jobs, whose names begin with prefix, in one batch each.
func checkBatchesWork(t *testing.T, b storekit.Backend, prefix string, n int) {
	t.Helper()
	claims := backendtest.Claims(n, time.Now().Add(-time.Second).UnixMilli())
	for i := range claims {
		claims[i].Job = prefix + "-" + claims[i].Job
	}

	batcher := b.(backendtest.Batcher)
	for i, r := range batcher.FinishBatch(t.Context(), winAll(t, batcher, claims)) {
		endIfStalled(t, r.Err)
		if !r.Answer.Recorded {
			t.Fatalf("finish of %s = %+v, want it recorded", claims[i].Job, r)
		}
	}
}

// winAll sends the claims in one batch, and returns the finishes of their runs.
func winAll(t *testing.T, b backendtest.Batcher, claims []store.ClaimRequest) (finishes []store.FinishRequest) {
	t.Helper()
	for i, r := range b.ClaimBatch(t.Context(), claims) {
		q := claims[i]
		endIfStalled(t, r.Err)
		if r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("claim of %s = %+v, want a grant", q.Job, r)
		}
		finishes = append(finishes, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
	}
	return finishes
}
