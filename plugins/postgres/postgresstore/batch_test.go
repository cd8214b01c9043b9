package postgresstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

var claims = backendtest.Claims

// An item that the database rejects, immediately or at commit, stores nothing and does not fail the
// other items.
func TestBadItem(t *testing.T) {
	for when, trigger := range map[string]string{
		"in its step":   "CREATE TRIGGER bad BEFORE INSERT ON attempt FOR EACH ROW EXECUTE FUNCTION disturb()",
		"at the commit": "CREATE CONSTRAINT TRIGGER bad AFTER INSERT ON attempt DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION disturb()",
	} {
		t.Run(when, func(t *testing.T) {
			set := testSettings(t)
			b := open(t, set)
			a := newAdmin(t, set)
			a.exec(`CREATE FUNCTION disturb() RETURNS trigger LANGUAGE plpgsql AS $$
				BEGIN
					IF (SELECT name FROM job WHERE id = NEW.job) = 'j2' THEN
						RAISE EXCEPTION 'disturbed';
					END IF;
					RETURN NEW;
				END $$`)
			a.exec("ALTER FUNCTION disturb SET search_path = " + quoteName(set.schema))
			a.exec(trigger)

			countAttempts := func() int { return get[int](a, "SELECT count(*) FROM attempt") }
			backendtest.BadItemFailsAlone(t, b, countAttempts, func() { a.exec("DROP TRIGGER bad ON attempt") })
			checkTables(a)
		})
	}
}

// A batch of the maximum size works.
func TestLargeBatch(t *testing.T) {
	b := open(t, testSettings(t))
	now := time.Now().UnixMilli()
	qs := claims(1024, now)

	var beats []store.HeartbeatRequest
	var ends []store.FinishRequest
	for i, r := range b.ClaimBatch(t.Context(), qs) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("item %d: %+v, %v", i, r.Answer, r.Err)
		}
		beats = append(beats, store.HeartbeatRequest{Job: qs[i].Job, Slot: now, Token: r.Answer.Token, Lease: time.Minute})
		ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: now, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
	}

	for i, r := range b.HeartbeatBatch(t.Context(), beats) {
		if r.Err != nil || !r.Answer.Renewed {
			t.Fatalf("heartbeat %d: %+v, %v", i, r.Answer, r.Err)
		}
	}
	if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != len(qs) {
		t.Errorf("%d unfinished runs, %v; want %d", len(u.Runs), err, len(qs))
	}

	for i, r := range b.FinishBatch(t.Context(), ends) {
		if r.Err != nil || !r.Answer.Recorded {
			t.Fatalf("finish %d: %+v, %v", i, r.Answer, r.Err)
		}
	}
}

// A batch of plain items takes one round trip regardless of its size, even with an explicit
// transaction.
func TestOneRoundTrip(t *testing.T) {
	for _, level := range []string{"read committed", "serializable"} {
		t.Run(level, func(t *testing.T) {
			through, p := newProxy(t, testSettings(t).with(t, map[string]string{"default_transaction_isolation": level}))
			through.poolSize = 1
			through.heartbeatPoolSize = 1
			b := open(t, through)

			slot := time.Now().UnixMilli()
			// Send four batches: granted claims, refused claims, heartbeats and finishes.
			sendBatches := func(size int) {
				slot++
				runOfAll(t, b, size, slot, 3, func(do func()) { do() })
			}

			for _, size := range []int{1, 30} {
				// The pool pings connections that were idle for a second. Those pings must not be
				// counted.
				await.Until(t, "two runs within a second", func() bool {
					begin := time.Now()
					sendBatches(size) // connects and prepares
					before := p.trips.Load()
					sendBatches(size)
					got := p.trips.Load() - before

					quick := time.Since(begin) < time.Second
					if quick && got != 4 {
						t.Errorf("batches of %d: four calls took %d round trips", size, got)
					}
					return quick
				})
			}
		})
	}
}

func TestBatchIsEvaluatedInOrder(t *testing.T) {
	backendtest.BatchIsEvaluatedInOrder(t, open(t, testSettings(t)))
}

// On the general path, the clock is read for each item.
func TestClockIsReadPerItem(t *testing.T) {
	set := testSettings(t)
	b := open(t, set, func(b *postgresBackend) { b.bulkThreshold = 10 })
	a := newAdmin(t, set)
	a.exec(`CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.02); RETURN NEW; END $$`)
	a.exec("CREATE TRIGGER slow BEFORE INSERT ON attempt FOR EACH ROW EXECUTE FUNCTION dawdle()")

	last := int64(0)
	for i, r := range b.ClaimBatch(t.Context(), claims(5, time.Now().UnixMilli())) {
		if r.Err != nil {
			t.Fatalf("item %d: %v", i, r.Err)
		}
		if i > 0 && r.Answer.Now < last+20 {
			t.Errorf("item %d was evaluated at %d, the previous item at %d; want 20 ms between them", i, r.Answer.Now, last)
		}
		last = r.Answer.Now
	}
}

// A claim that waits for the job's lock is evaluated at the time when it gets the lock, so a lease
// that ends during the wait has expired.
func TestClockAfterLock(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	q := claimOf("j", time.Now().UnixMilli())
	q.Lease = 300 * time.Millisecond
	mustClaim(t, b, q, store.VerdictWon)

	tx := a.hold("SELECT FROM job FOR UPDATE")
	defer tx.Rollback(t.Context())
	next := claimOf("j", q.Slot)
	next.After = 1
	answer := make(chan store.Result[store.ClaimAnswer], 1)
	go func() {
		a, err := b.Claim(t.Context(), next)
		answer <- store.Result[store.ClaimAnswer]{Answer: a, Err: err}
	}()
	awaitBlocked(a, 1)

	time.Sleep(q.Lease) // the lease is over when the lock is free
	if err := tx.Commit(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if r := <-answer; r.Err != nil || r.Answer.Verdict != store.VerdictWon || r.Answer.Attempt != 2 {
		t.Errorf("got %+v, %v; want attempt 2", r.Answer, r.Err)
	}
}

// awaitBlocked waits until the given number of statements on the schema are waiting for a lock.
func awaitBlocked(a *admin, n int) {
	a.t.Helper()
	await.Until(a.t, fmt.Sprint(n, " statements that wait for a lock"), func() bool { return len(blocked(a)) == n })
}

// blocked returns the server processes that are waiting for a lock in a statement on the admin's
// schema.
func blocked(a *admin) []int {
	a.t.Helper()
	return get[[]int](a, `SELECT coalesce(array_agg(pid), '{}') FROM pg_stat_activity
		WHERE application_name <> 'admin' AND wait_event_type = 'Lock' AND query LIKE '%' || current_schema() || '%'`)
}
