package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestParseCommands(t *testing.T) {
	calls, reads, err := parseCommands("# Stats\r\ntotal_connections_received:1\r\ntotal_commands_processed:70\r\ntotal_reads_processed:7\r\n")
	if err != nil || calls != 70 || reads != 7 {
		t.Errorf("%d, %d, %v; want 70, 7", calls, reads, err)
	}
	for _, bad := range []string{"", "total_commands_processed:70\r\n", "total_commands_processed:x\r\ntotal_reads_processed:7\r\n"} {
		if _, _, err := parseCommands(bad); err == nil {
			t.Errorf("parseCommands(%q) succeeded, want an error", bad)
		}
	}
}

func TestTables(t *testing.T) {
	var out strings.Builder
	r := result{
		subject:  subject{name: "some", store: "postgres", instances: 30},
		workload: workload{jobs: 1000, slots: 4},
		counts: counts{
			runs: 10, busiest: 4, once: 7, more: 1, lost: 2,
			median: 3 * time.Millisecond, p99: 40 * time.Millisecond, longest: 1500 * time.Millisecond,
		},
		store:       load{calls: 25, trips: 5, cpu: time.Millisecond},
		instanceCPU: 20 * time.Millisecond,
	}

	var tables report
	tables.addRuns(r)
	tables.addIdle("some", waits{Bytes: 1036.4, Goroutines: 2, Add: 0.126}, waits{Bytes: 600})
	tables.print(&out, 3, 10_000)

	const want = `Peers (jobs due together every 4s; rounds: 3):

| Scheduler | Store | Instances | Duplicated | Missed | Start delay, median | Start delay, p99 | Store CPU per run | Instance CPU per run |
|---|---|---|---|---|---|---|---|---|
| some | PostgreSQL | 30 | 1 | 2 | 3 ms | 40 ms | 100 µs | 2,000 µs |

Details:

| Scheduler | Store | Instances | Jobs | Slots | Ran once | Busiest instance's share of a slot | Start delay, maximum | Commands per run | Round trips per run |
|---|---|---|---|---|---|---|---|---|---|
| some | PostgreSQL | 30 | 1,000 | 4 | 7 | 40% | 1,500 ms | 2.50 | 0.50 |

Memory per job (10,000 idle jobs in one process):

| Scheduler | Bytes per job, including connections | Bytes per additional job |
|---|---|---|
| some | 1,036 | 164 |

Details:

| Scheduler | Goroutines | Time to add all, without background work |
|---|---|---|
| some | 2 | 0.13 s |

`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestSelectRows(t *testing.T) {
	for _, c := range []struct{ run, only, store, want string }{
		{run: "/30$", want: "anarchon, in-process/redis/30; anarchon, in-process/postgres/30; River/postgres/30"},
		{only: "no scheduler", want: "no scheduler/postgres/none"},
		{run: "^robfig", want: "robfig/cron/none/idle"},
		{only: "River", run: "/3$|spread|slowdown|idle", want: "River/postgres/3; River/postgres/3x1000/spread/50ms-2s; River/postgres/30/slowdown; River/postgres/idle"},
		{run: "/30$", store: "redis", want: "anarchon, in-process/redis/30"},
	} {
		wanted, err := selectRows(defaultSubjects, c.run, c.only, c.store)
		if err != nil {
			t.Fatal(err)
		}

		var ids []string
		for _, s := range wanted {
			ids = append(ids, s.id())
		}
		if got := strings.Join(ids, "; "); got != c.want {
			t.Errorf("%+v selects %q", c, got)
		}
	}

	for run, want := range map[string]string{"(": "not a regular expression", "River/redis": "River/postgres/30"} {
		if _, err := selectRows(defaultSubjects, run, "", ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("-run %q: error %v; want one that contains %q", run, err, want)
		}
	}
}

func TestEverySubjectHasItsScheduler(t *testing.T) {
	for _, s := range defaultSubjects {
		if schedulers[s.name] == nil && s.name != noScheduler {
			t.Errorf("%s: schedulers has no %q", s.id(), s.name)
		}
	}
}

// TestWait measures idle jobs in the test process, for the schedulers that need no store.
func TestWait(t *testing.T) {
	for _, s := range defaultSubjects {
		if s.store != "" {
			continue
		}

		var out bytes.Buffer
		if err := reportIdleCost(s.name, instance{Mix: mix{{Jobs: 2000}}}, &out); err != nil {
			t.Fatal(err)
		}
		var w waits
		if err := json.Unmarshal(out.Bytes(), &w); err != nil {
			t.Fatal(err)
		}

		if w.Bytes < 50 || w.Bytes > 100_000 {
			t.Errorf("%s: %v bytes per job; want something between 50 and 100 000", s.name, w.Bytes)
		}
	}
}

// A row adds up the counts of its rounds, and averages their quantiles. TestTables shows
// the columns.
func TestRowOfRounds(t *testing.T) {
	round := func(n int) result {
		d := time.Duration(n) * time.Millisecond
		return result{
			subject: subject{name: "one", store: "redis", instances: 3}, rounds: 1,
			counts: counts{runs: 100, busiest: 20 * n, once: 100 - n, more: n, median: 10 * d, p99: 20 * d, longest: 30 * d},
			store:  load{calls: int64(100 * n), trips: int64(10 * n), cpu: d}, instanceCPU: 2 * d,
		}
	}

	var tables report
	tables.addRuns(result{}.plus(round(1)).plus(round(3)))
	got := fmt.Sprint(tables.runs, tables.runsDetails)
	if want := "[[one Redis 3 4 0 20 ms 40 ms 20 µs 40 µs]] [[one Redis 3 0 0 196 40% 90 ms 2.00 0.20]]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
