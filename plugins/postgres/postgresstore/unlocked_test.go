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

// A run that is due alone needs only the fast path, and the claims that lose do not lock the job.
func TestSingleRefusalTakesNoLock(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	sql := &b.schema.Load().sql
	sql.claim = ""
	sql.finish = ""

	slot := time.Now().UnixMilli()
	refuse := func(want store.Verdict) {
		t.Helper()
		const lastLocker = "SELECT xmax::text FROM job"
		before := get[string](a, lastLocker)
		mustClaim(t, b, claimOf("j", slot), want)
		if after := get[string](a, lastLocker); after != before {
			t.Errorf("the refusal %v locked the job in transaction %s", want, after)
		}
	}

	won := mustClaim(t, b, claimOf("j", slot), store.VerdictWon)
	refuse(store.VerdictRunning)
	mustFinish(t, b, store.FinishRequest{Job: "j", Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
	refuse(store.VerdictFinished)
}

// A refusal must reflect a heartbeat that has read the clock earlier, but has not committed yet. The
// heartbeat starts while the claim is reading the clock, so an earlier check for writers would miss it.
func TestRefusalWaitsForEarlierHeartbeat(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)

	// The clock stands still, and blocks while another session holds an advisory lock.
	const clockLock = "hashtext(current_schema())"
	a.exec("CREATE SCHEMA " + quoteName(set.schema))
	a.exec(fmt.Sprintf(`CREATE FUNCTION test_clock() RETURNS bigint LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
		BEGIN PERFORM pg_advisory_xact_lock_shared(%s); RETURN %d; END $$`, clockLock, noon))
	b := open(t, set, func(b *postgresBackend) { b.now = quoteName(set.schema) + ".test_clock()" })
	won := mustClaim(t, b, claimOf("j", noon), store.VerdictWon)

	holder := a.hold("SELECT pg_advisory_lock(" + clockLock + ")")
	defer holder.Rollback(context.Background())
	responses := make(chan store.Result[store.ClaimAnswer], 1)
	go func() {
		answer, err := b.Claim(t.Context(), claimOf("j", noon))
		responses <- store.Result[store.ClaimAnswer]{Answer: answer, Err: err}
	}()
	awaitBlocked(a, 1)

	renewed := won.Left + time.Hour
	heartbeat := fmt.Sprintf("SELECT heartbeat_v1('default', '{j}', '{%d}', '{%d}', '{%d}')", noon, won.Token, renewed.Milliseconds())
	if _, err := holder.Exec(t.Context(), heartbeat+"; SELECT pg_advisory_unlock("+clockLock+")"); err != nil {
		testerr.Fatal(t, err)
	}

	const waitsForRow = `SELECT EXISTS (SELECT FROM pg_stat_activity
		WHERE wait_event = 'transactionid' AND query LIKE '%' || current_schema() || '%')`
	await.Until(t, "the claim returns or waits for the heartbeat", func() bool {
		return len(responses) > 0 || get[bool](a, waitsForRow)
	})
	if err := holder.Commit(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	r := <-responses
	if r.Err != nil {
		testerr.Fatal(t, r.Err)
	}
	if r.Answer.Left != renewed {
		t.Errorf("the claim (%v) has Left = %v, want the renewed lease, %v", r.Answer.Verdict, r.Answer.Left, renewed)
	}
}

// The scheduler takes a refusal as proof that the store accepts writes.
func TestRefusalFailsIfReadOnly(t *testing.T) {
	set := testSettings(t)
	slot := time.Now().UnixMilli()
	mustClaim(t, open(t, set), claimOf("j", slot), store.VerdictWon)

	tx := newAdmin(t, set).hold("SET TRANSACTION READ ONLY")
	defer tx.Rollback(context.Background())
	_, err := tx.Exec(t.Context(), `SELECT claim_v5('default', '{j}', ARRAY[uuid_send(gen_random_uuid())], ARRAY[fingerprint], '{""}', '{1}',
		ARRAY[newest], '{other}', '{scheduled}', '{60000}', '{60000}', '{60000}', '{skip}', '{3}', ARRAY[history]) FROM job`)
	if sqlState(err) != readOnly {
		t.Errorf("error = %v, want SQLSTATE %s", err, readOnly)
	}
}
