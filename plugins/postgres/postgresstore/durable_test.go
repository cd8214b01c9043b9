package postgresstore

import (
	"net/url"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Refusals turn synchronous_commit off. A batch that grants or records anything must still commit
// synchronously, even if its other items are refused and whatever the session's setting is.
func TestBatchesWaitForTheDisk(t *testing.T) {
	for _, session := range []string{"on", "off"} {
		t.Run(session, func(t *testing.T) {
			set := testSettings(t)
			b := open(t, set.withURL(t, func(u *url.URL) { u.RawQuery = "synchronous_commit=" + session }))
			a := newAdmin(t, set)

			// A deferred trigger records the setting at the commit, once for each attempt that was written.
			a.exec("CREATE TABLE commits (waits text)")
			a.exec(`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
				BEGIN INSERT INTO commits VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$`)
			a.exec("CREATE CONSTRAINT TRIGGER note AFTER INSERT OR UPDATE ON attempt DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()")

			// Plain items take the fast path, and the others a second call; see sendBatch.
			now := time.Now().UnixMilli()
			for round, kind := range []string{"all plain", "one refused beside them", "one refused by a second call", "none plain"} {
				slot := now + int64(round)
				qs := claims(minBulkItems, slot)
				outcome := store.OutcomeSuccess
				switch kind {
				case "one refused beside them":
					mustClaim(t, b, claimOf("held", slot), store.VerdictWon)
					qs = append(qs, claimOf("held", slot))
				case "one refused by a second call":
					qs = append(qs, claimOf("late", slot-time.Hour.Milliseconds()))
				case "none plain":
					outcome = store.OutcomeReleased
					for i := range qs {
						qs[i].ByHand = true
					}
				}

				a.exec("DELETE FROM commits")
				var ends []store.FinishRequest // the finish of a refused claim is not recorded
				for i, r := range b.ClaimBatch(t.Context(), qs) {
					ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: qs[i].Slot, Token: max(r.Answer.Token, 1), Outcome: outcome})
				}
				b.FinishBatch(t.Context(), ends)

				if n := get[int](a, "SELECT count(*) FROM commits WHERE waits = 'on'"); n != 2*minBulkItems {
					t.Errorf("%s: %d of %d grants and finishes were committed synchronously", kind, n, 2*minBulkItems)
				}
			}
		})
	}
}

// Refusals commit asynchronously, so that the losers of a race release the job's lock quickly.
func TestRefusalsDontWaitForTheDisk(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	now := time.Now().UnixMilli()
	b.ClaimBatch(t.Context(), claims(minBulkItems, now))

	// Let the fast path return rows only if the commit is asynchronous, and disable the general path.
	sql := &b.schema.Load().sql
	// Referring to the empty column makes the setting be read after the function has run.
	sql.plainClaims += " WHERE current_setting('synchronous_commit' || r.o_misuse) = 'off'"
	sql.claim = ""
	sql.bulkClaims = ""

	for i, r := range b.ClaimBatch(t.Context(), claims(minBulkItems, now)) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictRunning {
			t.Errorf("claim %d: %+v, %v; want it refused, in a transaction that does not wait", i, r.Answer, r.Err)
		}
	}
}
