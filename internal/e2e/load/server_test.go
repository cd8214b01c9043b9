package load

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	goredis "github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// server gives access to the server-side statistics of a store.
type server struct {
	plugin pluginConfig
	cpu    func() time.Duration        // total CPU time; nil if the store has no server process
	ops    func() map[string]operation // the server's own operation counters
	size   func() map[string]int64     // size of the stored data
	tidy   func()                      // runs the server's periodic maintenance; may be nil
	read   func(from, to int)          // the cheapest read of these jobs' latest slots; may be nil
}

// operation holds the counters of one kind of server operation.
type operation struct {
	n    int64
	took time.Duration // total time, if the server reports it
}

// newServer starts the server of a backend and removes it when the test ends.
func newServer(t *testing.T, backend string) server {
	t.Helper()
	switch backend {
	case "redis":
		return newRedis(t)
	case "postgres":
		return newPostgres(t)
	case "sqlite":
		return newSQLite(t)
	}
	t.Fatalf("-backend=%q; it must be redis, postgres or sqlite", backend)
	return server{}
}

// containerCPU reads a container's CPU time from cgroup v1 or v2.
func containerCPU(t *testing.T, c *containers.Container) time.Duration {
	t.Helper()
	out, err := c.Exec(t.Context(), "sh", "-c", "cat /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null || sed -n 's/usage_usec //p' /sys/fs/cgroup/cpu.stat | sed 's/$/000/'")
	if err != nil {
		testerr.Fatal(t, err)
	}
	ns, err := strconv.ParseInt(strings.TrimSpace(out), 10, 64)
	if err != nil {
		t.Fatalf("CPU time of the container: %v", err)
	}
	return time.Duration(ns)
}

// newRedis starts Redis with the durable settings that docs/stores/redis.md recommends.
func newRedis(t *testing.T) server {
	c := containertest.Start(t, containers.Spec{
		Image:   "redis-8.6",
		Command: []string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"},
		Port:    6379, Ready: "Ready to accept connections",
	})
	client := goredis.NewClient(&goredis.Options{Addr: c.Addr()})
	t.Cleanup(func() { client.Close() })
	info := func(section string) string {
		text, err := client.Info(context.Background(), section).Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		return text
	}
	return server{
		plugin: pluginConfig{Name: "redis", Config: map[string]any{"url": "redis://" + c.Addr(), "strategy": "lease"}},
		cpu:    func() time.Duration { return containerCPU(t, c) },
		ops: func() map[string]operation {
			ops := map[string]operation{}
			for line := range strings.Lines(info("commandstats")) { // cmdstat_evalsha:calls=1,usec=2,…
				name, rest, ok := strings.Cut(strings.TrimPrefix(line, "cmdstat_"), ":calls=")
				if !ok {
					continue
				}
				var n, usec int64
				if _, err := fmt.Sscanf(rest, "%d,usec=%d,", &n, &usec); err != nil {
					t.Fatalf("commandstats: %q: %v", line, err)
				}
				ops[name] = operation{n, time.Duration(usec) * time.Microsecond}
			}
			return ops
		},
		read: func(from, to int) {
			_, err := client.Pipelined(context.Background(), func(p goredis.Pipeliner) error {
				for i := from; i < to; i++ {
					p.HGet(context.Background(), "anarchon:{default}:job:"+burstJob(i), "state")
				}
				return nil
			})
			if err != nil {
				testerr.Fatal(t, err)
			}
		},
		size: func() map[string]int64 {
			keys, err := client.DBSize(context.Background()).Result()
			if err != nil {
				testerr.Fatal(t, err)
			}
			_, rest, _ := strings.Cut(info("memory"), "used_memory_dataset:")
			digits, _, _ := strings.Cut(rest, "\r")
			data, err := strconv.ParseInt(digits, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return map[string]int64{"keys": keys, "bytes of data": data}
		},
	}
}

// newPostgres starts PostgreSQL with its default durability settings and statement statistics.
func newPostgres(t *testing.T) server {
	c := containertest.Start(t, containers.Spec{
		Image:   "postgres-18",
		Command: []string{"postgres", "-c", "shared_preload_libraries=pg_stat_statements", "-c", "max_connections=300"},
		Env:     map[string]string{"POSTGRES_PASSWORD": "load"},
		Port:    5432, Ready: "database system is ready to accept connections",
	})
	url := "postgres://postgres:load@" + c.Addr() + "/postgres"
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	if _, err := conn.Exec(t.Context(), "CREATE EXTENSION pg_stat_statements"); err != nil {
		testerr.Fatal(t, err)
	}
	return server{
		plugin: pluginConfig{Name: "postgres", Config: map[string]any{"url": url}},
		cpu:    func() time.Duration { return containerCPU(t, c) },
		ops: func() map[string]operation {
			rows, err := conn.Query(context.Background(), `
				SELECT query, sum(calls)::bigint, (1e6 * sum(total_exec_time))::bigint FROM pg_stat_statements GROUP BY query
				UNION ALL SELECT 'transactions', xact_commit + xact_rollback, 0 FROM pg_stat_database WHERE datname = current_database()
				UNION ALL SELECT 'connections', sessions, 0 FROM pg_stat_database WHERE datname = current_database()
				UNION ALL SELECT 'bytes of WAL', wal_bytes::bigint, 0 FROM pg_stat_wal`)
			if err != nil {
				testerr.Fatal(t, err)
			}
			ops := map[string]operation{}
			var query string
			var n, ns int64
			_, err = pgx.ForEachRow(rows, []any{&query, &n, &ns}, func() error {
				name := shortQuery(query)
				o := ops[name]
				ops[name] = operation{o.n + n, o.took + time.Duration(ns)}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			return ops
		},
		tidy: func() { // like autovacuum, this also invalidates cached query plans
			if _, err := conn.Exec(context.Background(), "VACUUM ANALYZE anarchon.job, anarchon.attempt"); err != nil {
				testerr.Fatal(t, err)
			}
		},
		read: func(from, to int) {
			names := make([][]byte, 0, to-from)
			for i := from; i < to; i++ {
				names = append(names, []byte(burstJob(i)))
			}
			var n int
			err := conn.QueryRow(context.Background(), `
				SELECT count((SELECT j.newest FROM anarchon.job AS j WHERE j.namespace = 'default' AND j.name = q.name)) FROM unnest($1::bytea[]) AS q (name)`, names).Scan(&n)
			if err != nil || n != to-from {
				t.Fatalf("%d jobs of %d: %v", n, to-from, err)
			}
		},
		size: func() map[string]int64 {
			var bytes, attempts int64
			err := conn.QueryRow(context.Background(), `SELECT pg_database_size(current_database()), (SELECT count(*) FROM anarchon.attempt)`).Scan(&bytes, &attempts)
			if err != nil {
				testerr.Fatal(t, err)
			}
			return map[string]int64{"bytes of the database": bytes, "attempts": attempts}
		},
	}
}

// shortQuery names a statement by the function that it calls, or by its first words.
func shortQuery(q string) string {
	words := strings.Fields(q)
	for _, w := range words {
		if name, _, ok := strings.Cut(w, "("); ok && strings.Contains(name, "_v") {
			return name
		}
	}
	return strings.Join(words[:min(4, len(words))], " ")
}

func newSQLite(t *testing.T) server {
	file := filepath.Join(t.TempDir(), "jobs.db")
	return server{
		plugin: pluginConfig{Name: "sqlite", Config: map[string]any{"path": file}},
		ops:    func() map[string]operation { return nil },
		size: func() map[string]int64 {
			size := map[string]int64{}
			for _, suffix := range []string{"", "-wal"} {
				if info, err := os.Stat(file + suffix); err == nil {
					size["bytes of jobs.db"+suffix] = info.Size()
				}
			}
			return size
		},
	}
}
