package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A claim whose server process is terminated while it waits for a lock returns an error, and is not
// applied.
func TestTerminated(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	q := raceClaim("j", time.Now().UnixMilli())
	mustClaim(t, b, raceClaim("j", q.Slot-1), store.VerdictWon)

	tx := a.hold("SELECT FROM job FOR UPDATE")
	defer tx.Rollback(context.Background())
	for _, function := range []string{"pg_cancel_backend", "pg_terminate_backend"} {
		answer := make(chan error, 1)
		go func() {
			_, err := b.Claim(t.Context(), q)
			answer <- err
		}()
		awaitBlocked(a, 1)
		if !get[bool](a, "SELECT "+function+"($1)", blocked(a)[0]) {
			t.Fatalf("%s did not signal the server process", function)
		}

		err := <-answer
		want := map[string]error{"pg_cancel_backend": store.ErrNotApplied, "pg_terminate_backend": store.ErrUnknown}[function]
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v; want %v", function, err, want)
		}
	}

	if err := tx.Rollback(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	mustClaim(t, b, q, store.VerdictWon)
	if h := history(t, b, "j"); len(h) != 2 || h[0].Attempt != 1 {
		t.Errorf("history %+v; want one attempt of each slot", h)
	}
}

// While server processes are terminated at random, every run is won exactly once by callers that
// retry until they get a verdict.
func TestTerminatedAtRandom(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	b := open(t, set)
	const workers, slots = 3, 40

	ctx, stop := context.WithCancel(t.Context())
	var killer, wait sync.WaitGroup
	killed := 0
	var answered atomic.Bool
	killer.Go(func() {
		for pause := 0; ctx.Err() == nil; {
			n := 0
			err := a.pool.QueryRow(ctx, `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
				WHERE application_name = 'anarchon' AND query LIKE '%' || current_schema() || '%' AND random() < 0.5`).Scan(&n)
			if err != nil && ctx.Err() == nil {
				t.Error(err)
			}
			killed += n

			// Wait longer while no claim is answered. Otherwise, on a busy machine, no new connection
			// would survive until its first response.
			pause += 20
			if answered.Swap(false) {
				pause = 20
			}
			time.Sleep(time.Duration(rand.IntN(pause)) * time.Millisecond)
		}
	})

	first := time.Now().UnixMilli()
	for worker := range workers {
		wait.Go(func() {
			job := fmt.Sprint("j", worker)
			for slot := first; slot < first+slots; slot++ {
				if r := await.Answer(t, b.Claim, raceClaim(job, slot)); r.Verdict != store.VerdictWon || r.Attempt != 1 {
					t.Errorf("%s %d: %+v; want attempt 1, won", job, slot, r)
				}
				answered.Store(true)
			}
		})
	}
	wait.Wait()
	stop()
	killer.Wait()

	if killed < workers {
		t.Errorf("%d server processes were ended; the test proves little", killed)
	}
	for worker := range workers {
		if n := get[int](a, "SELECT count(*) FROM attempt JOIN job ON id = job WHERE convert_from(name, 'UTF8') = $1", fmt.Sprint("j", worker)); n != slots {
			t.Errorf("job %d has %d attempts; want %d", worker, n, slots)
		}
	}
	t.Logf("%d server processes were ended", killed)
	checkTables(a)
}

// TestBrokenServer injects failures into a private server.
func TestBrokenServer(t *testing.T) {
	// The server commits asynchronously and is configured to lose such commits in a crash. The
	// plugin's commits must survive anyway.
	c := privateServer(t, "postgres-18", "-c", "synchronous_commit=off", "-c", "wal_writer_delay=10s", "-c", "wal_writer_flush_after=1GB")
	set := settingsOn(t, serverURL(c))
	set.callTimeout = 2 * time.Second
	b := open(t, set)
	if got := setting(b.schema.Load().description, "synchronous_commit"); !strings.HasPrefix(got, "off (on") {
		t.Errorf("synchronous_commit is %q", got)
	}

	slot := time.Now().UnixMilli()
	signal := func(name string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, _ = c.Exec(ctx, "sh", "-c", "kill -"+name+" 1") // the command ends with the container, so it may fail

			// Stop waits for the exit. Its own signal does not change a shutdown that has begun.
			return c.Stop(ctx)
		}
	}

	for _, fault := range []struct {
		name string
		end  func(context.Context) error
	}{
		{"immediate shutdown", signal("QUIT")}, // as pg_ctl stop -m immediate
		{"killed", c.Kill},
	} {
		t.Run(fault.name, func(t *testing.T) {
			slot += 1000
			won := map[int]store.ClaimAnswer{}
			claimOfJob := func(i int) store.ClaimRequest {
				q := raceClaim(fmt.Sprint("j", i), slot)
				// The ID is the same before and after the restart, so that the claim is a repetition.
				q.ID = store.ClaimID{byte(i), byte(slot), byte(slot >> 8), 1}
				return q
			}

			for i := range 20 {
				won[i] = await.Answer(t, b.Claim, claimOfJob(i))
				if won[i].Verdict != store.VerdictWon {
					t.Fatalf("job %d: %+v; want a grant", i, won[i])
				}
			}
			end := store.FinishRequest{Job: "j0", Slot: slot, Token: won[0].Token, Outcome: store.OutcomeSuccess}
			if r := await.Answer(t, b.Finish, end); !r.Recorded {
				t.Fatalf("finish: %+v; want it recorded", r)
			}

			restart(t, c, fault.end)
			if r := await.Answer(t, b.Claim, claimOfJob(0)); r.Verdict != store.VerdictFinished || r.Status != store.StatusSuccess {
				t.Errorf("a finished run: %+v", r)
			}
			for i := 1; i < 20; i++ {
				if r := await.Answer(t, b.Claim, claimOfJob(i)); r.Verdict != store.VerdictWon || r.Token != won[i].Token {
					t.Errorf("job %d: %+v after the restart; it was won with token %d", i, r, won[i].Token)
				}
			}
		})
	}

	t.Run("commit without its standby", func(t *testing.T) { testUnreplicatedCommit(t, set) })
	t.Run("standby", func(t *testing.T) {
		if _, err := c.Exec(t.Context(), "sh", "-c", "touch $PGDATA/standby.signal && chown postgres $PGDATA/standby.signal"); err != nil {
			testerr.Fatal(t, err)
		}
		restart(t, c, signal("INT")) // as pg_ctl stop -m fast

		begin := time.Now()
		expectError(t, "opening a standby", tryOpen(t, set), store.ErrUnavailable, "standby", "name the primary")
		if took := time.Since(begin); took > 5*time.Second {
			inconclusive.Errorf(t, "took %v", took)
		}

		// The server also becomes a standby while the plugin is connected.
		await.Until(t, "an answer of the standby", func() bool {
			_, err := b.Claim(t.Context(), raceClaim("late", time.Now().UnixMilli()))
			if err == nil {
				t.Fatal("a standby granted a run")
			}
			return errors.Is(err, store.ErrNotApplied) && sqlState(err) == readOnly && strings.Contains(err.Error(), "read-only")
		})
	})
}

// restart stops the server, starts it again and waits until it accepts connections. end must wait
// for the server's exit, because starting a container that is still shutting down has no effect.
func restart(t *testing.T, c *containers.Container, end func(context.Context) error) {
	t.Helper()
	if err := end(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	await.Until(t, "the server's start", func() bool { return c.Again(t.Context()) == nil })
	if err := awaitServer(t.Context(), serverURL(c)); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
}

// testUnreplicatedCommit checks that a commit that stops waiting for its synchronous standby has an
// unknown outcome, because a failover may undo it, and that a repeated request waits again. The
// server's warning must arrive even if the role has client_min_messages = error.
func testUnreplicatedCommit(t *testing.T, set settings) {
	set.callTimeout = time.Minute
	b := open(t, set.with(t, map[string]string{"client_min_messages": "error"}))
	a := newAdmin(t, set.withURL(t, func(u *url.URL) { u.RawQuery = "synchronous_commit=local" }))
	q := claimOf("replicated", time.Now().UnixMilli())
	mustClaim(t, b, claimOf("warm", q.Slot), store.VerdictWon)

	setStandbyNames := func(s string) {
		a.exec("ALTER SYSTEM SET synchronous_standby_names = '" + s + "'")
		a.exec("SELECT pg_reload_conf()")
		await.Until(t, "the new setting", func() bool { return get[string](a, "SHOW synchronous_standby_names") == s })
	}
	send := func() chan store.Result[store.ClaimAnswer] {
		answer := make(chan store.Result[store.ClaimAnswer], 1)
		go func() {
			r, err := b.Claim(t.Context(), q)
			answer <- store.Result[store.ClaimAnswer]{Answer: r, Err: err}
		}()
		return answer
	}

	setStandbyNames("nowhere")
	defer setStandbyNames("")
	awaitSynchronous(t, set, a)
	for _, function := range []string{"pg_cancel_backend", "pg_terminate_backend"} {
		answer := send()
		await.Until(t, "a commit that waits for its standby", func() bool { return len(unreplicatedCommits(a)) == 1 })
		if !get[bool](a, "SELECT "+function+"($1)", unreplicatedCommits(a)[0]) {
			t.Fatalf("%s did not signal the server process", function)
		}

		r := <-answer
		if !errors.Is(r.Err, store.ErrUnknown) || r.Answer != (store.ClaimAnswer{}) {
			t.Errorf("%s: got %+v, %v; want ErrUnknown", function, r.Answer, r.Err)
		}
		if function == "pg_cancel_backend" && !strings.Contains(r.Err.Error(), "standbys") {
			t.Errorf("%v does not describe the failure", r.Err)
		}
	}

	// A refusal does not wait for the standby, but a repeated successful request does.
	if r := mustClaim(t, b, claimOf("replicated", q.Slot), store.VerdictRunning); r.Attempt != 1 {
		t.Errorf("another claim: %+v", r)
	}

	answer := send()
	await.Until(t, "a commit that waits for its standby", func() bool { return len(unreplicatedCommits(a)) == 1 })
	setStandbyNames("")
	if r := <-answer; r.Err != nil || r.Answer.Verdict != store.VerdictWon || r.Answer.Attempt != 1 {
		t.Errorf("got %+v, %v; want attempt 1, won", r.Answer, r.Err)
	}
}

// unreplicatedCommits returns the server processes that are waiting for a synchronous standby.
func unreplicatedCommits(a *admin) []int {
	a.t.Helper()
	return get[[]int](a, "SELECT coalesce(array_agg(pid), '{}') FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
}

// awaitSynchronous waits until commits wait for standbys. That starts when the checkpointer has
// published the setting, which is later than when a session shows it. The function commits
// repeatedly until a commit waits, and then releases that commit.
func awaitSynchronous(t *testing.T, set settings, a *admin) {
	t.Helper()
	synchronous := set.withURL(t, func(u *url.URL) { u.RawQuery = "synchronous_commit=on" })
	conn, err := pgx.Connect(t.Context(), synchronous.url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer conn.Close(context.Background())
	pid := int(conn.PgConn().PID())

	ctx, cancel := context.WithCancel(t.Context())
	var seen atomic.Bool
	var commits sync.WaitGroup
	defer commits.Wait()
	defer cancel()
	commits.Go(func() {
		for !seen.Load() {
			if _, err := conn.Exec(ctx, "SELECT pg_logical_emit_message(true, 'test', '')"); err != nil {
				if ctx.Err() == nil {
					t.Errorf("a commit: %v", err)
				}
				return
			}
		}
	})

	await.Until(t, "a commit that waits for its standby", func() bool { return slices.Contains(unreplicatedCommits(a), pid) })
	seen.Store(true)
	if !get[bool](a, "SELECT pg_cancel_backend($1)", pid) {
		t.Fatal("pg_cancel_backend did not signal the server process")
	}
	commits.Wait()
}
