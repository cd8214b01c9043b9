package bench

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/status"
	"github.com/anarchon-go/anarchon/storekit"
)

// command is built by make bench, along with the plugins.
const command = "../bin/anarchon"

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

// TestTools compares the times of the tools with the time of one plain listing of 100,000 live jobs
// on PostgreSQL.
func TestTools(t *testing.T) {
	s := newServer(t, "postgres")
	client, db := s.openPlugin(t), s.connectPostgres(t)
	_, err := db.Exec(t.Context(), strings.Replace(seedJobsSQL, "$JOBS", fmt.Sprint(liveJobs), 1))
	check(t, err)

	listing := median(alternate(3, func() float64 { return timeListing(t, client) })[0])
	t.Logf("one listing: %.2f s", listing)
	compare := func(what string, took time.Duration, limit float64) {
		atMost(t, fmt.Sprintf("%s (%.2f s) / one listing", what, took.Seconds()), took.Seconds()/listing, limit)
	}

	compare("anarchon runs", measureRuns(t, s), 10)
	first, later := measureStatusPage(t, client, db)
	compare("status page, first list", first, 10)
	compare("status page, slowest later view", later, 2)
}

// timeListing returns the seconds that it takes to read the state of all jobs.
func timeListing(t *testing.T, client *storekit.Client) float64 {
	start := time.Now()
	for request := (store.JobsRequest{Limit: 10_000}); ; {
		answer, err := client.Jobs(t.Context(), request)
		check(t, err)
		request.Page = answer.Next
		if request.Page == "" {
			return time.Since(start).Seconds()
		}
	}
}

func measureRuns(t *testing.T, s server) time.Duration {
	cmd := exec.Command(command, "runs", "-store", s.url)
	start := time.Now()
	var progress strings.Builder
	cmd.Stderr = &progress
	out, err := cmd.Output()

	n := strings.Count(string(out), " succeeded ") + strings.Count(string(out), " never ran ")
	if err != nil || n != liveJobs {
		t.Fatalf("runs listed %d jobs, want %d: %v\n%s", n, liveJobs, err, &progress)
	}
	return time.Since(start)
}

// measureStatusPage views the page of a scheduler that has all the jobs, as often as a browser does.
// It returns the time until the page lists all jobs, and the duration of the slowest view after that.
func measureStatusPage(t *testing.T, s store.Store, db *pgx.Conn) (first, later time.Duration) {
	scheduler, err := core.New(s, core.Options{})
	check(t, err)
	var name, text string
	rows, _ := db.Query(t.Context(), "SELECT name, schedule FROM plan") // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&name, &text}, func() error {
		schedule, err := core.ParseSchedule(text, time.UTC)
		if err != nil {
			return err
		}
		return scheduler.Add(core.Job{Name: name, Schedule: schedule, Handler: func(context.Context, core.Run) error { return nil }})
	})
	check(t, err)

	page := status.New(scheduler, status.Options{})
	size := 0
	view := func(query string) string {
		w, start := httptest.NewRecorder(), time.Now()
		page.ServeHTTP(w, httptest.NewRequest("GET", "/"+query, nil))
		if w.Code != http.StatusOK {
			t.Fatalf("%s: status %d\n%s", query, w.Code, w.Body)
		}
		later = max(later, time.Since(start))
		size = max(size, w.Body.Len())
		return w.Body.String()
	}

	heap, start := heapMegabytes(), time.Now()
	for !strings.Contains(view(""), fmt.Sprintf("<b>%d</b> jobs", liveJobs)) {
		if time.Since(start) > 2*time.Minute {
			t.Fatalf("the page does not list all jobs:\n%s", view(""))
		}
	}
	first = time.Since(start)
	later = 0

	for _, query := range []string{"", "?q=digest", "?order=last&page=900", "?job=digest/0", "?show=look", "", "", "", "", ""} {
		time.Sleep(2 * time.Second)
		view(query)
	}

	// The last view may have started a refresh, which holds a second list of the jobs until it ends.
	// The smallest sample is therefore what the page keeps.
	kept := heapMegabytes()
	for range 5 {
		time.Sleep(time.Second)
		kept = min(kept, heapMegabytes())
	}

	atMost(t, "status page, MB of heap", kept-heap, 200)
	atMost(t, "status page, kB of HTML", float64(size)/1000, 1000)
	runtime.KeepAlive(page)
	return first, later
}

func heapMegabytes() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / 1e6
}

// TestCronMemory measures anarchon cron and its plugin with 1,000 lines that are not due.
func TestCronMemory(t *testing.T) {
	var lines []byte
	for i := range 1000 {
		lines = fmt.Appendf(lines, "%d %d 29 2 * /bin/echo customer %d\n", i%60, i/60, i)
	}
	crontab := filepath.Join(t.TempDir(), "crontab")
	check(t, os.WriteFile(crontab, lines, 0o600))

	cmd := exec.Command(command, "cron", "-store", newServer(t, "postgres").url, "-namespace", "default", "-tz", "UTC", crontab)
	proc.Start(t, cmd)
	time.Sleep(15 * time.Second) // includes the registration of the jobs and a poll of the store
	atMost(t, "MB of memory", float64(treeMemory(t, cmd.Process.Pid))/1e6, 80)
}

// treeMemory returns the memory of a process and its descendants in bytes.
func treeMemory(t *testing.T, root int) int64 {
	own, err := rig.ProcessMemory(root)
	check(t, err)
	total := own.Total

	entries, err := os.ReadDir("/proc")
	check(t, err)
	for _, entry := range entries {
		text, _ := os.ReadFile("/proc/" + entry.Name() + "/status") // not every entry is a live process
		isChild := bytes.Contains(text, fmt.Appendf(nil, "\nPPid:\t%d\n", root))
		if pid, err := strconv.Atoi(entry.Name()); err == nil && isChild {
			total += treeMemory(t, pid)
		}
	}
	return total
}
