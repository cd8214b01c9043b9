package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/conformance/containers"
)

const password = "peers"

func postgresURL(addr string) string {
	return "postgres://postgres:" + password + "@" + addr + "/postgres"
}

// maxConnections lets every instance fill its default pools, so that no scheduler waits for the
// server's limit. An anarchon instance opens up to 6 connections. A River client opens one for
// LISTEN in addition to pgx's pool, which has one connection per CPU and at least 4.
var maxConnections = max(300, manyInstances*(runtime.NumCPU()+1)+20)

// specs configures the servers. Both sync every write before acknowledging it, because a lost claim
// would cause a duplicate run.
var specs = map[string]containers.Spec{
	"redis": {
		Image: "redis-8.6", Port: 6379, Ready: "Ready to accept connections",
		Command: []string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"},
	},
	"postgres": {
		Image: "postgres-18", Port: 5432, Ready: "database system is ready to accept connections",
		Command: []string{"postgres", "-c", fmt.Sprint("max_connections=", maxConnections), "-c", "shared_preload_libraries=pg_stat_statements"},
		Env:     map[string]string{"POSTGRES_PASSWORD": password},
	},
}

// server is a store under measurement.
type server struct {
	*containers.Container
	kind  string
	redis *redis.Client
}

// serve starts a fresh server.
func serve(ctx context.Context, kind string) (*server, error) {
	c, err := containers.Start(ctx, specs[kind])
	if err != nil {
		return nil, err
	}
	s := &server{Container: c, kind: kind}
	switch kind {
	case "redis":
		s.redis = redis.NewClient(&redis.Options{Addr: c.Addr()})
	case "postgres":
		err = s.sql(ctx, func(db *pgxpool.Pool) error {
			_, err := db.Exec(ctx, "CREATE EXTENSION pg_stat_statements")
			return errors.Join(err, migrateRiver(ctx, db))
		})
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *server) close() error {
	if s.redis != nil {
		s.redis.Close()
	}
	return s.Remove()
}

func (s *server) sql(ctx context.Context, f func(*pgxpool.Pool) error) error {
	db, err := pgxpool.New(ctx, postgresURL(s.Addr()))
	if err != nil {
		return err
	}
	defer db.Close()
	return f(db)
}

// load holds a server's counters since it started.
type load struct {
	calls int64 // Redis commands, including those in scripts, or SQL statements
	trips int64 // round trips: socket reads for Redis, statements for PostgreSQL
	cpu   time.Duration
}

func (l load) minus(m load) load { return load{l.calls - m.calls, l.trips - m.trips, l.cpu - m.cpu} }

// load reads the server's counters. The query itself adds a small constant load.
func (s *server) load(ctx context.Context) (l load, err error) {
	switch s.kind {
	case "redis":
		var info string
		if info, err = s.redis.Info(ctx, "stats", "commandstats").Result(); err == nil {
			l.calls, l.trips, err = parseCommands(info)
		}
	case "postgres":
		err = s.sql(ctx, func(db *pgxpool.Pool) error {
			return db.QueryRow(ctx, "SELECT sum(calls)::bigint FROM pg_stat_statements WHERE toplevel").Scan(&l.calls)
		})
		l.trips = l.calls // the drivers cache prepared statements, so each call is one round trip
	}
	if err != nil {
		return load{}, err
	}
	// Read the container's CPU time from cgroup v1 or v2.
	used, err := s.Exec(ctx, "sh", "-c", "cat /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null || sed -n 's/usage_usec //p' /sys/fs/cgroup/cpu.stat | sed 's/$/000/'")
	if err != nil {
		return load{}, err
	}
	l.cpu, err = parseCPU(used)
	return l, err
}

// parseCPU parses a number of nanoseconds.
func parseCPU(used string) (time.Duration, error) {
	ns, err := strconv.ParseInt(strings.TrimSpace(used), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("CPU time of the container: %w", err)
	}
	return time.Duration(ns), nil
}

// parseCommands extracts the numbers of commands (including those in scripts) and socket reads from
// the output of Redis INFO.
func parseCommands(info string) (calls, reads int64, err error) {
	calls, err1 := parseField(info, "total_commands_processed")
	reads, err2 := parseField(info, "total_reads_processed")
	return calls, reads, errors.Join(err1, err2)
}
