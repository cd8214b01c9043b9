package bench

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

var soak = flag.Duration("soak", 90*time.Second, "duration of TestSoak")

const (
	soakInstances = 2
	soakJobs      = 500 // each due every second on two instances, which makes 1,000 claims per second
	soakHistory   = 20
)

// TestSoak sends 1,000 claims per second for a long time. Half of them are granted, run and
// finished. Once the histories are full, the stored data must not grow, nor may the heap,
// goroutines and file descriptors of any process.
func TestSoak(t *testing.T) {
	for name, sizer := range map[string]func(*testing.T, server) storeSize{"postgres": postgresSize, "redis": redisSize, "sqlite": sqliteSize} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, name)
			runSoak(t, s, sizer(t, s))
		})
	}
}

func runSoak(t *testing.T, s server, size storeSize) {
	dir := t.TempDir()
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   soakJobs,
		Slots:  hostprog.Series{First: time.Now().Add(2 * time.Second).UnixMilli(), Every: time.Second},
		Timing: core.Timing{HistorySize: soakHistory},
	}
	f := launch(t, dir, slices.Repeat([]hostConfig{cfg}, soakInstances)...)
	f.waitFor(t, "the first run to finish", 30*time.Second, func() bool {
		return f.sum("recorded") > 0
	})

	begin, before := time.Now(), f.sum("recorded")
	sizes := map[string][]float64{}
	for time.Since(begin) < *soak {
		time.Sleep(sampleEvery)
		for what, n := range size() {
			sizes[what] = append(sizes[what], float64(n))
		}
	}

	f.refreshReports(t)
	atLeast(t, "runs per second", float64(f.sum("recorded")-before)/time.Since(begin).Seconds(), 0.9*soakJobs)
	atMost(t, "lost runs", float64(f.sum("core.Lost")), 0)
	f.end()

	for what, v := range sizes {
		slack := 0.0
		if strings.HasSuffix(what, "-wal") {
			slack = 16 << 20 // SQLite's log keeps the size of the longest stretch without a checkpoint
		}
		checkNoGrowth(t, "store: "+what, v, 0.05, slack)
	}

	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil || len(files) != 2*soakInstances {
		t.Fatalf("found resource samples of %d processes, %v; want a host and a plugin per instance", len(files), err)
	}
	for _, file := range files {
		heap, goroutines, fds := readVitals(t, file)
		process := strings.TrimSuffix(filepath.Base(file), ".jsonl")
		checkNoGrowth(t, process+": bytes alive on the heap", heap, 0.15, 1<<20)
		checkNoGrowth(t, process+": goroutines", goroutines, 0.15, 20)
		checkNoGrowth(t, process+": file descriptors", fds, 0.05, 2)
	}
}

// checkNoGrowth logs a series and fails the test if it grew.
func checkNoGrowth(t *testing.T, what string, v []float64, tolerance, slack float64) {
	t.Helper()
	if len(v) < 9 {
		t.Errorf("%s: %d values are too few to detect growth; increase -soak", what, len(v))
		return
	}

	third := len(v) / 3
	t.Logf("%s: middle third %.0f, last third %.0f", what, median(v[third:2*third]), median(v[2*third:]))
	if grew(v, tolerance, slack) {
		t.Errorf("%s grew", what)
	}
}

// grew reports whether the median of the last third of v exceeds that of the middle third by more
// than the fraction tolerance plus the constant slack. The first third is ignored, because caches
// and histories are still filling.
func grew(v []float64, tolerance, slack float64) bool {
	third := len(v) / 3
	return median(v[2*third:]) > median(v[third:2*third])*(1+tolerance)+slack
}

func readVitals(t *testing.T, file string) (heap, goroutines, fds []float64) {
	t.Helper()
	f, err := os.Open(file)
	check(t, err)
	defer f.Close()

	for lines := bufio.NewScanner(f); lines.Scan(); {
		var v vitals
		if err := json.Unmarshal(lines.Bytes(), &v); err != nil {
			t.Fatalf("decoding %s: %v", file, err)
		}
		heap = append(heap, float64(v.Heap))
		goroutines = append(goroutines, float64(v.Goroutines))
		fds = append(fds, float64(v.FDs))
	}
	return heap, goroutines, fds
}

// TestGrew checks that steady growth is detected, and that oscillation and initial growth are not.
func TestGrew(t *testing.T) {
	series := func(f func(i float64) float64) (v []float64) {
		for i := range 90 {
			v = append(v, f(float64(i)))
		}
		return v
	}

	for _, c := range []struct {
		name string
		v    []float64
		grew bool
	}{
		{"constant", series(func(float64) float64 { return 100 }), false},
		{"rises to the end", series(func(i float64) float64 { return 100 + i }), true},
		{"rises at the beginning", series(func(i float64) float64 { return 100 + min(i, 29) }), false},
		{"swings", series(func(i float64) float64 { return 100 + 50*math.Sin(i) }), false},
		{"one peak", append(slices.Repeat([]float64{100}, 89), 1100), false},
		{"falls", series(func(i float64) float64 { return 100 - i }), false},
	} {
		if got := grew(c.v, 0.1, 2); got != c.grew {
			t.Errorf("%s: grew is %v, want %v", c.name, got, c.grew)
		}
	}
}

const sampleEvery = 2 * time.Second

// vitals is a sample of a process's resource use.
type vitals struct {
	Heap       uint64 // live bytes after the last garbage collection
	Goroutines int
	FDs        int
}

// watch periodically appends this process's vitals to a JSON lines file in dir.
func watch(dir, role string) {
	f, err := os.Create(filepath.Join(dir, fmt.Sprintf("%s-%d.jsonl", role, os.Getpid())))
	if err != nil {
		panic(err)
	}

	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for range time.Tick(sampleEvery) {
		metrics.Read(live)
		fds, _ := os.ReadDir("/proc/self/fd")
		json.NewEncoder(f).Encode(vitals{Heap: live[0].Value.Uint64(), Goroutines: runtime.NumGoroutine(), FDs: len(fds)})
	}
}

// A storeSize returns the current size of the stored data, by one or more measures.
type storeSize func() map[string]int64

func postgresSize(t *testing.T, s server) storeSize {
	conn := s.connectPostgres(t)
	return func() map[string]int64 {
		// With autovacuum alone, the size takes several minutes to settle.
		_, err := conn.Exec(t.Context(), "VACUUM anarchon.job, anarchon.attempt")
		check(t, err)

		var size, attempts int64
		check(t, conn.QueryRow(t.Context(), "SELECT pg_database_size(current_database()), count(*) FROM anarchon.attempt").Scan(&size, &attempts))
		return map[string]int64{"bytes": size, "attempts": attempts}
	}
}

func redisSize(t *testing.T, s server) storeSize {
	client := s.connectRedis(t)
	return func() map[string]int64 {
		keys, err := client.DBSize(t.Context()).Result()
		check(t, err)
		size, err := rig.ParseField(client.Info(t.Context(), "memory").Val(), "used_memory_dataset")
		check(t, err)
		return map[string]int64{"bytes": size, "keys": keys}
	}
}

func sqliteSize(t *testing.T, s server) storeSize {
	return func() map[string]int64 {
		sizes := map[string]int64{}
		for _, file := range []string{s.url, s.url + "-wal"} {
			info, err := os.Stat(file)
			check(t, err)
			sizes["bytes of "+info.Name()] = info.Size()
		}
		return sizes
	}
}
