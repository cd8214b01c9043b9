package main

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"
)

func TestParseStat(t *testing.T) {
	// A name may hold spaces and parentheses.
	got, err := parseStat("42 (a (b) c) S 1 42 42 0 -1 4194560 9 8 7 6 150 50 30 20 20 0 12 0 777 99999 256 18446744073709551615\n")
	if want := 2 * time.Second; err != nil || got != want {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for _, bad := range []string{"", "42 (a) S 1 2 3", "42 (a) S 1 42 42 0 -1 4194560 9 8 7 6 x 50 30 20 20 0 12 0 777 99999 256 1"} {
		if got, err := parseStat(bad); err == nil {
			t.Errorf("parseStat(%q) = %v, want an error", bad, got)
		}
	}
}

func TestParsePSS(t *testing.T) {
	got, err := parsePSS("55d0-7ffc ---p 00000000 00:00 0    [rollup]\nRss:     4096 kB\nPss:     1024 kB\nPss_Anon: 512 kB\n")
	if err != nil || got != 1<<20 {
		t.Errorf("%d, %v; want a megabyte", got, err)
	}
	for _, bad := range []string{"", "Rss: 1 kB\n", "Pss: x kB\n"} {
		if got, err := parsePSS(bad); err == nil {
			t.Errorf("parsePSS(%q) = %d, want an error", bad, got)
		}
	}
	if u, err := readUsage(os.Getpid()); err != nil || u.memory < 1<<20 {
		t.Errorf("readUsage of this process = %+v, %v; want at least 1 MiB of memory", u, err)
	}
}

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

func TestParseCPU(t *testing.T) {
	if got, err := parseCPU("123456789\n"); err != nil || got != 123456789 {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []string{"", "none", "1 2"} {
		if got, err := parseCPU(bad); err == nil {
			t.Errorf("parseCPU(%q) = %v, want an error", bad, got)
		}
	}
}

func TestTables(t *testing.T) {
	var out strings.Builder
	r := result{
		subject:   subject{name: "some", store: "redis"},
		counts:    counts{runs: 10, busiest: 4, once: 7, more: 1, lost: 2, median: 3 * time.Millisecond, p99: 40 * time.Millisecond, longest: 1500 * time.Millisecond},
		store:     load{calls: 25, trips: 5, cpu: time.Millisecond},
		instances: usage{cpu: 20 * time.Millisecond, memory: 64 << 20},
	}
	table(&out, runsHead, [][]string{r.row()})
	table(&out, waitsHead, [][]string{waits{Bytes: 200.4, Goroutines: 2, Add: 0.126}.row("some", waits{Bytes: 180})})
	const want = `| scheduler | store | once | several times | never | busiest instance | start: median | p99 | longest | store, per run: commands | round trips | CPU | instances: CPU per run | memory of one |
|---|---|---|---|---|---|---|---|---|---|---|---|---|---|
| some | redis | 7 | 1 | 2 | 40 % | 3 ms | 40 ms | 1500 ms | 2.50 | 0.50 | 100 µs | 2000 µs | 64 MB |

| scheduler | memory per job | per further job | goroutines | to add all |
|---|---|---|---|---|
| some | 200 B | 160 B | 2 | 0.13 s |

`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
	if got := (result{}).row(); len(got) != strings.Count(runsHead, "|")+1 {
		t.Errorf("an empty result has the wrong number of columns: %q", got)
	}
}

// TestWait measures idle jobs in the test process, for the schedulers that need no store.
func TestWait(t *testing.T) {
	for _, s := range idleSubjects {
		if s.store != "" {
			continue
		}
		var out bytes.Buffer
		if err := reportIdleCost(s, instance{Jobs: 2000}, &out); err != nil {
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

func TestRowOfRounds(t *testing.T) {
	round := func(n int) result {
		d := time.Duration(n) * time.Millisecond
		return result{
			subject: subject{name: "one", store: "redis"}, rounds: 1,
			counts: counts{runs: 100, busiest: 20 * n, once: 100 - n, more: n, median: 10 * d, p99: 20 * d, longest: 30 * d},
			store:  load{calls: int64(100 * n), trips: int64(10 * n), cpu: d}, instances: usage{cpu: 2 * d, memory: int64(10*n) << 20},
		}
	}
	got := strings.Join(result{}.plus(round(1)).plus(round(3)).row(), "|")
	if want := "one|redis|196|4|0|40 %|20 ms|40 ms|90 ms|2.00|0.20|20 µs|40 µs|20 MB"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
