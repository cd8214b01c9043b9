//go:build linux

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/status"
	"github.com/anarchon-go/anarchon/storekit"
)

const liveJobs = 100_000

// seedJobsSQL stores registered jobs: 40% are daily in one of three zones and 10% hourly, each with five
// runs. 40% are reminders that have run, and 10% are reminders that are not yet due. It writes the
// tables directly, because claims would take minutes and cannot lie in the past.
const seedJobsSQL = `
CREATE TEMP TABLE plan AS
SELECT name, schedule, runs, period, (extract(epoch FROM newest - CASE WHEN runs > 1 AND newest > now() THEN period ELSE 0 END * interval '1 ms') * 1000)::bigint AS newest
FROM generate_series(0, $JOBS - 1) AS i,
LATERAL (SELECT i / 10 % 60 AS m, i / 600 % 24 AS h, (ARRAY['UTC', 'Asia/Tokyo', 'America/Bogota'])[i % 3 + 1] AS zone,
    date_trunc('second', now()) + CASE i % 10 WHEN 9 THEN 1 ELSE -1 END * (3600 + i) * interval '1 s' AS at) AS v,
LATERAL (
    SELECT 'digest/' || i, format('%s %s * * * %s', m, h, zone), 5, 86400000, date_trunc('day', now(), zone) + make_interval(hours => h, mins => m) WHERE i % 10 < 4
    UNION ALL SELECT 'sync/' || i, m || ' * * * * UTC', 5, 3600000, date_trunc('hour', now()) + make_interval(mins => m) WHERE i % 10 = 4
    UNION ALL SELECT 'reminders/' || i, to_char(at AT TIME ZONE 'UTC', '"at "YYYY-MM-DD"T"HH24:MI:SS"Z"'), (i % 10 < 9)::int, 0, at WHERE i % 10 > 4
) AS p(name, schedule, runs, period, newest);

INSERT INTO anarchon.job (namespace, name, newest, last_token, history, ended, oldest, fingerprint)
SELECT 'default', name::bytea, newest, newest, 100, runs, newest - (runs - 1) * period, left(md5(schedule), 16)::bytea FROM plan WHERE runs > 0;

INSERT INTO anarchon.attempt (job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, counted,
    unfinished, handed_over, reason, overlap, status, claim, instance, error, schedule)
SELECT j.id, slot, slot, 30000, slot + 200, slot + 20, slot + 200, 1, 3, 1,
    false, false, 'scheduled', 'skip', 'success', uuid_send(gen_random_uuid()), 'shop-7d9f-x2k4q', '', p.schedule::bytea
FROM plan AS p JOIN anarchon.job AS j ON j.name = p.name::bytea, generate_series(0, p.runs - 1) AS n, LATERAL (SELECT p.newest - n * p.period AS slot) AS s;

INSERT INTO anarchon.control_record (namespace, key, version, value)
SELECT 'default', ('job/' || name)::bytea, 1, format('{"definition":{"schedule":"%s","fingerprint":"%s","since":%s,"jitter":1000000000,'
    '"lease":30000000000,"heartbeat":10000000000,"maxLate":60000000000,"catchUp":3600000000000,"stopTimeout":10000000000,'
    '"overlap":"skip","maxAttempts":3,"historySize":100}}',
    schedule, left(md5(schedule), 16), least(newest - 4 * period, extract(epoch FROM now())::bigint * 1000) - 1000)::bytea
FROM plan;
ANALYZE`

// TestBudgetTools measures the tools with 100,000 live jobs on PostgreSQL.
func TestBudgetTools(t *testing.T) {
	budget.Only(t)
	c := newCronCluster(t)
	client, err := storekit.Open(t.Context(), storekit.Plugin{Path: c.plugin, Config: map[string]any{"url": c.url}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	db, err := pgx.Connect(t.Context(), c.url)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	if _, err := db.Exec(t.Context(), strings.Replace(seedJobsSQL, "$JOBS", fmt.Sprint(liveJobs), 1)); err != nil {
		t.Fatal(err)
	}
	measureRuns(t, c)
	measureStatusPage(t, client, db)
	measureMarkFollowing(t, client, db)
}

func measureRuns(t *testing.T, c *cronCluster) {
	cmd, start := exec.Command(c.program, "runs", "-plugin", c.plugin, "-store", c.url), time.Now()
	var progress strings.Builder
	cmd.Stderr = &progress
	out, err := cmd.Output()
	if n := strings.Count(string(out), " success ") + strings.Count(string(out), " never ran "); err != nil || n != liveJobs {
		t.Fatalf("runs listed %d jobs, want %d: %v\n%s", n, liveJobs, err, &progress)
	}
	// The times include the plugin, because the command waits for that process.
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	budget.Row(t, "anarchon runs", "CPU time of command and plugin, 100 000 jobs on PostgreSQL", cpu.Seconds(), "s", budget.AtMost(10),
		fmt.Sprintf("%.1f s elapsed, %d lines of progress", time.Since(start).Seconds(), strings.Count(progress.String(), "\n")))
}

// measureStatusPage views the page of a scheduler that has all the jobs, as often as a browser does.
func measureStatusPage(t *testing.T, s store.Store, db *pgx.Conn) {
	scheduler, err := core.New(s, core.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var name, text string
	rows, _ := db.Query(t.Context(), "SELECT name, schedule FROM plan") // ForEachRow returns the error
	if _, err := pgx.ForEachRow(rows, []any{&name, &text}, func() error {
		schedule, err := core.ParseSchedule(text, time.UTC)
		if err != nil {
			return err
		}
		return scheduler.Add(core.Job{Name: name, Schedule: schedule, Handler: func(context.Context, core.Run) error { return nil }})
	}); err != nil {
		t.Fatal(err)
	}
	page := status.New(scheduler, status.Options{})
	var took []float64
	view := func(query string) string {
		w, start := httptest.NewRecorder(), time.Now()
		if page.ServeHTTP(w, httptest.NewRequest("GET", "/"+query, nil)); w.Code != http.StatusOK {
			t.Fatalf("%s: status %d\n%s", query, w.Code, w.Body)
		}
		took = append(took, time.Since(start).Seconds())
		return w.Body.String()
	}
	heap, start := heapMegabytes(), time.Now()
	for !strings.Contains(view(""), fmt.Sprintf("<b>%d</b> jobs", liveJobs)) {
		if time.Since(start) > 2*time.Minute {
			t.Fatalf("the page does not list all jobs:\n%s", view(""))
		}
	}
	loaded, cpu := time.Since(start), processCPU(t)
	start, took = time.Now(), nil
	for _, query := range []string{"", "?q=digest", "?order=last&page=900", "?job=digest/0", "?show=look", "", "", "", "", ""} {
		time.Sleep(2 * time.Second)
		view(query)
	}
	budget.Row(t, "status page", "slowest of 10 views after the first, 100 000 jobs on PostgreSQL", slices.Max(took), "s", budget.AtMost(2),
		fmt.Sprintf("views of %.2f s; loaded in %.1f s; then %.2f cores and %.0f MB of heap", took, loaded.Seconds(), (processCPU(t)-cpu).Seconds()/time.Since(start).Seconds(), heapMegabytes()-heap))
	runtime.KeepAlive(page)
}

// measureMarkFollowing measures the listing with which an instance starts to follow the marks of a pause.
func measureMarkFollowing(t *testing.T, s store.Store, db *pgx.Conn) {
	op := operator.Operator{Store: s, Who: "kim", Why: "maintenance"}
	res, err := op.PauseAll(t.Context(), 0, operator.PauseAllOptions{NoWait: true, NoMarks: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(t.Context(), "UPDATE anarchon.job SET paused_from = $1, paused_until = $2, paused_by = $3", res.Pause.From, res.Pause.Until, []byte(res.Pause.By)); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	follower, cpu, start := operator.MarkFollower{Operator: op}, processCPU(t), time.Now()
	if _, err := follower.Follow(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	budget.Row(t, "pause -all", "an instance's CPU time for one listing of the marks, 100 000 jobs on PostgreSQL", (processCPU(t) - cpu).Seconds(), "s", budget.AtMost(2),
		fmt.Sprintf("without the plugin; %.1f s elapsed", time.Since(start).Seconds()))
}

func heapMegabytes() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / 1e6
}

func processCPU(t *testing.T) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
