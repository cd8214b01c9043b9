package main

import (
	"context"
	_ "embed"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

//go:embed schema.sql
var schema string

// TestReplicasFollowTheTable changes the table while three replicas run.
func TestReplicasFollowTheTable(t *testing.T) {
	db := containertest.Start(t, containers.Spec{
		Image: "postgres-18", Port: 5432, Env: map[string]string{"POSTGRES_PASSWORD": "secret"},
		Command: []string{"postgres"}, Ready: "database system is ready to accept",
	})
	url := "postgres://postgres:secret@" + db.Addr() + "/postgres"
	pool, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	await.Success(t, "PostgreSQL to accept connections", func() error { return pool.Ping(t.Context()) })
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

	// Rows with infinite times stay in the table, and must not stop the other rows.
	exec(`INSERT INTO schedules (tenant, message, schedule, remind_at, starts_at) VALUES ('d', 'infinite', NULL, 'infinity', now()),
		('d', 'infinite', 'every 1s', NULL, 'infinity'), ('d', 'infinite', 'every 1s', NULL, '-infinity')`)
	rows, err := postgresTable{pool}.loadRows(t.Context())
	if err != nil || len(rows) != 3 {
		t.Fatalf("loadRows returned %d rows and the error %v, want 3 rows", len(rows), err)
	}
	for _, r := range rows {
		if _, err := r.job(); err == nil || !strings.Contains(err.Error(), "infinity") {
			t.Errorf("row %d: error = %v, want one that names the value", r.ID, err)
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	var replicas sync.WaitGroup
	defer replicas.Wait()
	defer stop()
	for range 3 {
		replicas.Go(func() {
			for ctx.Err() == nil { // restart like a supervisor, because a stalled machine can make the startup time out
				if err := run(ctx, url, 200*time.Millisecond); err != nil && !errors.Is(err, context.Canceled) {
					t.Log(err)
					time.Sleep(time.Second)
				}
			}
		})
	}

	exec(`INSERT INTO schedules (tenant, message, schedule, remind_at) VALUES
		('a', 'invalid', 'sometimes', NULL), ('a', 'report', 'every 1s', NULL), ('b', 'reminder', NULL, now() + interval '1 second')`)
	// The newest slot of this schedule is within CatchUp, but precedes starts_at.
	exec(`INSERT INTO schedules (tenant, message, schedule, starts_at) VALUES ('c', 'not started', 'every 1h', now() + interval '1 day')`)
	await.Until(t, "the report and the reminder", func() bool { return count("report") > 0 && count("reminder") > 0 })

	exec(`UPDATE schedules SET message = 'new text' WHERE message = 'report'`)
	exec(`UPDATE schedules SET schedule = 'every 1s', message = 'corrected', starts_at = now() WHERE message = 'invalid'`)
	await.Until(t, "the changed rows to take effect", func() bool { return count("new text") > 0 && count("corrected") > 0 })

	for message, want := range map[string]int{"reminder": 1, "invalid": 0, "infinite": 0, "not started": 0} {
		if got := count(message); got != want {
			t.Errorf("%q was delivered %d times, want %d", message, got, want)
		}
	}
}
