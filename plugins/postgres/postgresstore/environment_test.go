package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// with adds session parameters to the url.
func (s settings) with(t testing.TB, parameters map[string]string) settings {
	t.Helper()
	return s.withURL(t, func(u *url.URL) {
		q := u.Query()
		for k, v := range parameters {
			q.Set(k, v)
		}
		u.RawQuery = strings.ReplaceAll(q.Encode(), "+", "%20")
	})
}

// Every operation gives the same results under all session defaults.
func TestEnvironments(t *testing.T) {
	for name, parameters := range map[string]map[string]string{
		"time zone with daylight saving": {"timezone": "America/New_York"},
		"time zone of a half hour":       {"timezone": "Asia/Kolkata", "datestyle": "German", "intervalstyle": "iso_8601"},
		"repeatable read":                {"default_transaction_isolation": "repeatable read"},
		"serializable":                   {"default_transaction_isolation": "serializable", "default_transaction_deferrable": "on"},
		"asynchronous commit":            {"synchronous_commit": "off"},
		"idle in transaction":            {"idle_in_transaction_session_timeout": "50"},
		"idle in serializable":           {"idle_in_transaction_session_timeout": "50", "default_transaction_isolation": "serializable"},
		"another encoding":               {"client_encoding": "LATIN1", "bytea_output": "escape"},
		"odd planner":                    {"enable_indexscan": "off", "plan_cache_mode": "force_generic_plan", "jit_above_cost": "0"},
		"odd syntax":                     {"search_path": "pg_catalog", "transform_null_equals": "on", "array_nulls": "off"},
		"strict PL/pgSQL":                {"plpgsql.extra_errors": "all", "plpgsql.variable_conflict": "use_column", "standard_conforming_strings": "off"},
		"no statement cache":             {"default_query_exec_mode": "exec"},
		"cached descriptions":            {"default_query_exec_mode": "cache_describe"},
		"exec mode, escaped bytea":       {"default_query_exec_mode": "exec", "bytea_output": "escape"},
		"exec mode, odd output": {
			"default_query_exec_mode":     "exec",
			"datestyle":                   "German",
			"intervalstyle":               "iso_8601",
			"extra_float_digits":          "-15",
			"client_encoding":             "LATIN1",
			"standard_conforming_strings": "off",
			"array_nulls":                 "off",
		},
		"simple protocol, escaped bytea": {"default_query_exec_mode": "simple_protocol", "bytea_output": "escape", "datestyle": "German"},
		"describe_exec, escaped bytea":   {"default_query_exec_mode": "describe_exec", "bytea_output": "escape"},
		"exec mode, serializable":        {"default_query_exec_mode": "exec", "default_transaction_isolation": "serializable"},
	} {
		t.Run(name, func(t *testing.T) {
			set := testSettings(t)
			exerciseAll(t, open(t, set.with(t, parameters)), open(t, set))
			checkTables(newAdmin(t, set))
		})
	}
}

// exerciseAll runs every operation through two instances, and covers most verdicts.
func exerciseAll(t *testing.T, b, other *postgresBackend) {
	t.Helper()
	job, text := "é😀\x00j", "bad 😀\x00"
	now := time.Now().UnixMilli()

	q := claimOf(job, now)
	q.Instance = "\\xi\x00ñ"
	q.Fingerprint = "f"
	won := mustClaim(t, b, q, store.VerdictWon)
	if d := time.Duration(won.Now-time.Now().UnixMilli()) * time.Millisecond; d.Abs() > 5*time.Second {
		t.Errorf("the store's clock is %v ahead of this machine's", d)
	}
	if again := mustClaim(t, b, q, store.VerdictWon); again.Token != won.Token {
		t.Errorf("repeated claim: %+v; want token %d", again, won.Token)
	}

	if r := mustClaim(t, other, claimOf(job, now), store.VerdictRunning); r.Holder != q.Instance || r.Fingerprint != "f" {
		t.Errorf("running: %+v", r)
	}
	mustClaim(t, b, claimOf(job, now+1), store.VerdictOverlap)
	mustClaim(t, b, claimOf("late", now-1e6), store.VerdictLate)
	mustClaim(t, b, claimOf("early", now+1e6), store.VerdictEarly)

	mustRenew(t, b, store.HeartbeatRequest{Job: job, Slot: now, Token: won.Token, Lease: time.Minute})
	u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"x", job}})
	if err != nil || len(u.Runs) != 1 {
		t.Fatalf("unfinished: %+v, %v; want one run", u, err)
	}
	if got := u.Runs[0].Job; got != job {
		t.Errorf("the unfinished run's Job = %q, want %q", got, job)
	}
	if left := u.Runs[0].Left; left > time.Minute || left < 30*time.Second {
		t.Errorf("the unfinished run's Left = %v, want 30s to 1m", left)
	}

	// Release the run, which is idempotent, and let the other instance take it over.
	end := store.FinishRequest{Job: job, Slot: now, Token: won.Token, Outcome: store.OutcomeReleased, Error: "bye"}
	mustFinish(t, b, end, true)
	mustFinish(t, b, end, true)

	next := claimOf(job, now)
	next.After = 1
	next.Reason = store.ReasonTakeover
	second := mustClaim(t, other, next, store.VerdictWon)
	if second.Attempt != 2 || second.Token <= won.Token {
		t.Errorf("second attempt: %+v after %+v", second, won)
	}

	mustFinish(t, b, store.FinishRequest{Job: job, Slot: now, Token: second.Token, Outcome: store.OutcomeFailed, Error: text}, true)
	mustClaim(t, b, claimOf(job, now), store.VerdictFinished)
	mustClaim(t, b, claimOf(job, now-1), store.VerdictSuperseded)

	h := history(t, b, job)
	if len(h) != 2 {
		t.Fatalf("history = %+v, want 2 attempts", h)
	}
	if h[0].Status != store.StatusFailed {
		t.Errorf("attempt 2: Status = %v, want failed", h[0].Status)
	}
	if want := store.CutError(text); h[0].Error != want {
		t.Errorf("attempt 2: Error = %q, want %q", h[0].Error, want)
	}
	if !h[1].HandedOver {
		t.Error("attempt 1: HandedOver = false, want true")
	}
	if h[1].Instance != q.Instance {
		t.Errorf("attempt 1: Instance = %q, want %q", h[1].Instance, q.Instance)
	}
}

// Concurrent claims of one run get verdicts, not errors, even if the default isolation is
// serializable.
func TestIsolation(t *testing.T) {
	for _, level := range []string{"serializable", "repeatable read"} {
		t.Run(level, func(t *testing.T) {
			set := testSettings(t)
			strict := set.with(t, map[string]string{"default_transaction_isolation": level})
			oneWinner(t, newAdmin(t, set), func() *postgresBackend { return open(t, strict) }, 30)
		})
	}
}

// The SQL functions raise an error under any isolation other than read committed, instead of
// returning wrong results.
func TestFunctionsRefuseIsolation(t *testing.T) {
	set := testSettings(t)
	open(t, set)
	a := newAdmin(t, set)
	_, err := a.pool.Exec(t.Context(), "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT begin_v1('n', '{j}', true)")
	if sqlState(err) != wrongIsolation {
		t.Errorf("got %v; want SQLSTATE %s", err, wrongIsolation)
	}
}

// A statement that the server times out is not applied, and the error names the setting.
func TestTimeouts(t *testing.T) {
	for _, setting := range []string{"statement_timeout", "lock_timeout"} {
		t.Run(setting, func(t *testing.T) {
			set := testSettings(t)
			b := open(t, set.with(t, map[string]string{setting: "2000"}))
			a := newAdmin(t, set)
			q := claimOf("j", time.Now().UnixMilli())
			mustClaim(t, b, claimOf("j", q.Slot-1), store.VerdictWon)

			tx := a.hold("LOCK TABLE job")
			defer tx.Rollback(context.Background())
			q.Overlap = store.OverlapAllow
			if _, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), setting) {
				t.Errorf("got %v; want ErrNotApplied, and %s named", err, setting)
			}

			if err := tx.Rollback(t.Context()); err != nil {
				testerr.Fatal(t, err)
			}
			if n := len(history(t, b, "j")); n != 1 {
				t.Errorf("%d attempts after a claim that timed out; want 1", n)
			}
			mustClaim(t, b, q, store.VerdictOverlap)
		})
	}
}

// Frequent replacement of connections interrupts no call.
func TestShortLivedConnections(t *testing.T) {
	set := testSettings(t)
	set.maxConnLifetime = 2 * time.Second
	b := open(t, set)
	first := serverPID(t, b)

	now := time.Now().UnixMilli()
	var wait sync.WaitGroup
	for worker := range 3 {
		wait.Go(func() {
			job := fmt.Sprint("j", worker)
			for slot := now; time.Since(time.UnixMilli(now)) < 5*time.Second; slot++ {
				a := mustClaim(t, b, raceClaim(job, slot), store.VerdictWon)
				mustFinish(t, b, store.FinishRequest{Job: job, Slot: slot, Token: a.Token, Outcome: store.OutcomeSuccess}, true)
			}
		})
	}
	wait.Wait()

	if get[bool](newAdmin(t, set), "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)", first) {
		t.Error("the first connection is still open after maxConnLifetime")
	}
}

// Calls do not slow down from dead rows while a long transaction prevents vacuuming.
func TestLongTransactionElsewhere(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)

	tx, err := a.pool.Begin(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer tx.Rollback(context.Background())
	if _, err := tx.Exec(t.Context(), "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM job"); err != nil {
		testerr.Fatal(t, err)
	}

	slot := time.Now().UnixMilli()
	runs := func(n int) {
		for range n {
			slot++
			q := raceClaim("j", slot)
			q.HistorySize = 3
			won := mustClaim(t, b, q, store.VerdictWon)
			mustRenew(t, b, store.HeartbeatRequest{Job: "j", Slot: slot, Token: won.Token, Lease: time.Minute})
			mustFinish(t, b, store.FinishRequest{Job: "j", Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
		}
	}
	read := func() int {
		a.exec("SELECT pg_stat_clear_snapshot()")
		return get[int](a, `SELECT coalesce(sum(idx_tup_read), 0)::int FROM pg_stat_user_indexes
			WHERE schemaname = current_schema() AND relname = 'attempt'`)
	}

	const n = 150
	runs(n) // creates dead rows
	flushStats(t, a, b)
	before := read()
	runs(n)
	flushStats(t, a, b)
	if per := float64(read()-before) / n; per > 40 {
		t.Errorf("a run reads %.0f index entries after %d runs that could not be cleaned up; want few", per, n)
	} else {
		t.Logf("%.1f index entries per run", per)
	}
}

// flushStats ends the backends' server processes, which makes them report their statistics.
func flushStats(t testing.TB, a *admin, b *postgresBackend) {
	t.Helper()
	pids := get[[]int](a, "SELECT coalesce(array_agg(pid), '{}') FROM pg_stat_activity "+
		"WHERE application_name = 'anarchon' AND strpos(query, current_schema()) > 0")
	pids = append(pids, serverPID(t, b))
	for _, c := range a.pool.AcquireAllIdle(t.Context()) {
		pids = append(pids, int(c.Conn().PgConn().PID()))
		c.Release()
	}

	a.pool.Reset()
	b.pool.Reset()
	await.Until(t, "the end of server processes", func() bool {
		return get[int](a, "SELECT count(*) FROM pg_stat_activity WHERE pid = ANY ($1)", pids) == 0
	})
}
