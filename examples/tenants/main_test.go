package main

import (
	"context"
	_ "embed"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

//go:embed schema.sql
var schema string

// TestReplicasFollowTheTable changes the table while three replicas run.
func TestReplicasFollowTheTable(t *testing.T) {
	db := containertest.Start(t, containertest.Postgres("secret"))
	url := "postgres://postgres:secret@" + db.Addr() + "/postgres"
	pool, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()

	exec := func(sql string) {
		t.Helper()
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	count := func(message string) (n int) {
		t.Helper()
		if err := pool.QueryRow(t.Context(), `SELECT count(*) FROM calls WHERE message = $1`, message).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}

	exec(schema)
	// Count the handlers' calls, because the primary key of deliveries hides a repeat.
	exec(`CREATE TABLE calls (message text);
		CREATE FUNCTION record_call() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO calls VALUES (NEW.message); RETURN NEW; END';
		CREATE TRIGGER record_call BEFORE INSERT ON deliveries FOR EACH ROW EXECUTE FUNCTION record_call()`)

	const insertInfinite = `INSERT INTO schedules (tenant, message, schedule, starts_at) VALUES ('d', 'infinite', 'every 1s', 'infinity')`
	if _, err := pool.Exec(t.Context(), insertInfinite); err == nil {
		t.Fatal("the table accepts an infinite time, which would stop the other rows")
	}

	// A refused reminder fails the run, is postponed, and does not hold up the next reminder.
	exec(`ALTER TABLE deliveries ADD CONSTRAINT outage CHECK (message <> 'refused');
		INSERT INTO reminders (tenant, message, send_at) VALUES ('b', 'refused', '-infinity'), ('b', 'next', now()), ('b', 'not due', 'infinity')`)
	if err := (postgresTable{pool}).sendReminders(t.Context(), core.Run{}); err == nil || count("next") != 1 {
		t.Errorf("sendReminders returned %v and sent the next reminder %d times, want an error and 1", err, count("next"))
	}
	exec(`ALTER TABLE deliveries DROP CONSTRAINT outage`)
	retried, err := pool.Exec(t.Context(), `UPDATE reminders SET send_at = now() WHERE failures = 1 AND last_error LIKE '%outage%' AND send_at > now()`)
	if err != nil || retried.RowsAffected() != 1 {
		t.Fatalf("%d rows record the failure (%v), want 1", retried.RowsAffected(), err)
	}

	ctx, stop := context.WithCancel(t.Context())
	var replicas sync.WaitGroup
	defer replicas.Wait()
	defer stop()
	for range 3 {
		replicas.Go(func() {
			for ctx.Err() == nil { // restart like a supervisor, because a stalled machine can make the startup time out
				if err := run(ctx, url, time.Second); err != nil && !errors.Is(err, context.Canceled) {
					t.Log(err)
					time.Sleep(time.Second)
				}
			}
		})
	}

	exec(`INSERT INTO schedules (tenant, message, schedule) VALUES ('a', 'invalid', 'sometimes'), ('a', 'report', 'every 1s');
		INSERT INTO reminders (tenant, message, send_at) VALUES ('b', 'reminder', now() + interval '1 second')`)
	// The newest slot of this schedule is within CatchUp, but precedes starts_at.
	exec(`INSERT INTO schedules (tenant, message, schedule, starts_at) VALUES ('c', 'not started', 'every 1h', now() + interval '1 day')`)
	await.Until(t, "the report and the reminder", func() bool { return count("report") > 0 && count("reminder") > 0 })

	exec(`UPDATE schedules SET message = 'new text' WHERE message = 'report'`)
	exec(`UPDATE schedules SET schedule = 'every 1s', message = 'corrected', starts_at = now() WHERE message = 'invalid'`)
	await.Until(t, "the changed rows to take effect", func() bool { return count("new text") > 0 && count("corrected") > 0 })

	for message, want := range map[string]int{"reminder": 1, "invalid": 0, "refused": 1, "next": 1, "not due": 0, "not started": 0} {
		if got := count(message); got != want {
			t.Errorf("%q was delivered %d times, want %d", message, got, want)
		}
	}
}
