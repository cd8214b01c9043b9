package main

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

func postgresURL(addr string) string { return rig.URL("postgres", addr) }

// server is a store under measurement.
type server struct {
	*containers.Container // nil for SQLite
	kind                  string
	dir                   string // holds the file of SQLite
	redis                 *redis.Client
}

// Addr returns the server's address, or the path of SQLite's file.
func (s *server) Addr() string {
	if s.kind == "sqlite" {
		return filepath.Join(s.dir, "jobs.db")
	}
	return s.Container.Addr()
}

// serve starts a fresh server.
func serve(ctx context.Context, kind string) (*server, error) {
	if kind == "sqlite" {
		dir, err := os.MkdirTemp("", "peers")
		return &server{kind: kind, dir: dir}, err
	}

	c, err := containers.Start(ctx, rig.Servers[kind])
	if err != nil {
		return nil, err
	}

	s := &server{Container: c, kind: kind}
	switch kind {
	case "redis":
		s.redis = redis.NewClient(&redis.Options{Addr: c.Addr()})
	case "postgres":
		err = withPool(ctx, s.Addr(), func(db *pgxpool.Pool) error {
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
	if s.kind == "sqlite" {
		return os.RemoveAll(s.dir)
	}
	if s.redis != nil {
		s.redis.Close()
	}
	return s.Remove()
}

func withPool(ctx context.Context, addr string, f func(*pgxpool.Pool) error) error {
	db, err := pgxpool.New(ctx, postgresURL(addr))
	if err != nil {
		return err
	}
	defer db.Close()
	return f(db)
}

// load holds a server's counters since it started.
type load struct {
	calls  int64 // Redis commands, including those in scripts, or SQL statements; 0 for NATS and SQLite
	trips  int64 // round trips: socket reads for Redis, statements for PostgreSQL
	cpu    time.Duration
	upkeep // PostgreSQL only
}

func (l load) plus(m load) load {
	return load{calls: l.calls + m.calls, trips: l.trips + m.trips, cpu: l.cpu + m.cpu, upkeep: l.upkeep.plus(m.upkeep)}
}

func (l load) minus(m load) load {
	return load{calls: l.calls - m.calls, trips: l.trips - m.trips, cpu: l.cpu - m.cpu, upkeep: l.upkeep.minus(m.upkeep)}
}

// load reads the server's counters. The CPU time is that of the whole container, so it includes
// background work such as autovacuum, and the reading itself.
func (s *server) load(ctx context.Context) (l load, err error) {
	switch s.kind {
	case "redis":
		var info string
		if info, err = s.redis.Info(ctx, "stats", "commandstats").Result(); err == nil {
			l.calls, l.trips, err = parseCommands(info)
		}
	case "mariadb":
		l.calls, err = countQuestions(ctx, s.Addr())
	case "postgres":
		err = withPool(ctx, s.Addr(), func(db *pgxpool.Pool) error {
			return errors.Join(
				db.QueryRow(ctx, "SELECT sum(calls)::bigint FROM pg_stat_statements WHERE toplevel").Scan(&l.calls),
				db.QueryRow(ctx, selectUpkeep).Scan(&l.deleted, &l.vacuums, &l.analyses))
		})
		l.trips = l.calls // the drivers cache prepared statements, so each call is one round trip
	}
	if err != nil {
		return load{}, err
	}

	l.cpu, err = rig.ContainerCPU(ctx, s.Container)
	return l, err
}

// countQuestions returns the number of statements that clients have sent to MariaDB.
func countQuestions(ctx context.Context, addr string) (n int64, err error) {
	db, err := sql.Open("mysql", rig.URL("mariadb", addr)) // mysqlstore has registered the driver
	if err != nil {
		return 0, err
	}
	defer db.Close()

	err = db.QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Questions'").Scan(new(string), &n)
	return n, err
}

// resetStatements clears PostgreSQL's statistics of statements. It does nothing on other stores.
func (s *server) resetStatements(ctx context.Context) error {
	if s.kind != "postgres" {
		return nil
	}
	return withPool(ctx, s.Addr(), func(db *pgxpool.Pool) error {
		_, err := db.Exec(ctx, "SELECT pg_stat_statements_reset()")
		return err
	})
}

const selectTopStatements = `
SELECT ARRAY[calls::text, round(total_exec_time) || ' ms', rows::text, left(regexp_replace(query, '(--[^\n]*|[\s|])+', ' ', 'g'), 120)]
FROM pg_stat_statements WHERE query !~ 'pg_stat_' ORDER BY total_exec_time DESC LIMIT 10`

// topStatements returns the rows of statementsHead for the statements that took PostgreSQL the longest
// since resetStatements. It returns none on other stores.
func (s *server) topStatements(ctx context.Context) (top [][]string, err error) {
	if s.kind != "postgres" {
		return nil, nil
	}
	err = withPool(ctx, s.Addr(), func(db *pgxpool.Pool) error {
		rows, _ := db.Query(ctx, selectTopStatements) // CollectRows returns the error
		top, err = pgx.CollectRows(rows, pgx.RowTo[[]string])
		return err
	})
	return top, err
}

// parseCommands extracts the numbers of commands (including those in scripts) and socket reads from
// the output of Redis INFO.
func parseCommands(info string) (calls, reads int64, err error) {
	calls, err1 := rig.ParseField(info, "total_commands_processed")
	reads, err2 := rig.ParseField(info, "total_reads_processed")
	return calls, reads, errors.Join(err1, err2)
}
