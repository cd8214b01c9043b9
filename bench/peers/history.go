package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

const (
	// defaultHistorySize is how many runs of each job a scheduler keeps. It is anarchon's default.
	defaultHistorySize = 100
	// natsHistorySize is smaller, because NATS takes long to fill. Each run still deletes a stored one.
	natsHistorySize = 10
)

// histories returns the past of each job at time now. A job that is not due has run every minute.
func (in *instance) histories(now time.Time) (all []rig.History) {
	for i := range in.Mix.jobs() {
		all = append(all, rig.History{Job: job(i), Latest: in.slot(i, now), Gap: cmp.Or(in.period(i), time.Minute)})
	}
	return all
}

// createPastRuns lists the runs with which a history starts. Its parameters are arrays of the jobs'
// names, schedules, latest slots, gaps between slots, and numbers of runs.
const createPastRuns = `
CREATE TEMPORARY TABLE past AS
SELECT n - 1 AS job, name, schedule, at, (extract(epoch FROM at) * 1000)::bigint AS ms
FROM unnest($1::text[], $2::text[], $3::timestamptz[], $4::interval[], $5::integer[])
         WITH ORDINALITY AS j (name, schedule, latest, gap, runs, n),
     generate_series(0, runs - 1) AS age,
     LATERAL (SELECT latest - age * gap) AS slot (at)`

// fillPostgres gives every job a full history, by executing insert on the table of createPastRuns.
// It leaves the database vacuumed and analyzed, as autovacuum keeps it in production.
func fillPostgres(ctx context.Context, in instance, runsKept func(h rig.History, job int) int, insert string) error {
	var names, schedules []string
	var latest []time.Time
	var gaps []time.Duration
	var runs []int
	for i, h := range in.histories(time.Now()) {
		names = append(names, h.Job)
		schedules = append(schedules, in.cron(i))
		latest = append(latest, h.Latest)
		gaps = append(gaps, h.Gap)
		runs = append(runs, runsKept(h, i))
	}

	return withPool(ctx, in.Addr, func(db *pgxpool.Pool) error {
		return db.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			if _, err := conn.Exec(ctx, createPastRuns, names, schedules, latest, gaps, runs); err != nil {
				return err
			}

			// Flush the counters first, or autovacuum would take the inserted rows for later changes.
			for _, statement := range []string{insert, "DROP TABLE past", "SELECT pg_stat_force_next_flush()", "VACUUM ANALYZE", "CHECKPOINT"} {
				if _, err := conn.Exec(ctx, statement); err != nil {
					return fmt.Errorf("filling the history: %w", err)
				}
			}
			return nil
		})
	})
}

// upkeep holds PostgreSQL's statistics of the table in which a scheduler keeps its runs.
type upkeep struct {
	rows                       int64 // after the measurement; see countHistory
	deleted, vacuums, analyses int64 // counters; vacuums and analyses are those of autovacuum
}

const selectUpkeep = `
SELECT sum(n_tup_del)::bigint, sum(autovacuum_count)::bigint, sum(autoanalyze_count)::bigint
FROM pg_stat_user_tables WHERE relname IN ('attempt', 'river_job')`

func (u upkeep) plus(v upkeep) upkeep {
	return upkeep{
		rows:     u.rows + v.rows,
		deleted:  u.deleted + v.deleted,
		vacuums:  u.vacuums + v.vacuums,
		analyses: u.analyses + v.analyses,
	}
}

func (u upkeep) minus(v upkeep) upkeep {
	return upkeep{
		rows:     u.rows - v.rows,
		deleted:  u.deleted - v.deleted,
		vacuums:  u.vacuums - v.vacuums,
		analyses: u.analyses - v.analyses,
	}
}

// countHistory returns the number of stored runs. The statistics have only a rough estimate.
func countHistory(ctx context.Context, addr string) (n int64, err error) {
	err = withPool(ctx, addr, func(db *pgxpool.Pool) error {
		var table string
		if err := db.QueryRow(ctx, "SELECT coalesce(to_regclass('anarchon.attempt'), 'river_job')::text").Scan(&table); err != nil {
			return err
		}
		return db.QueryRow(ctx, "SELECT count(*) FROM "+table).Scan(&n)
	})
	return n, err
}

// hasUpkeep reports whether the subject's upkeep is measured.
func (s subject) hasUpkeep() bool { return s.store == "postgres" && s.hasHistory() }

// verifyUpkeep returns an error unless a round on PostgreSQL did the upkeep that production has: the
// history stayed full, about as many runs were deleted as added, and autovacuum ran.
//
// The tolerance for deletions allows for one pass of River's cleaner at either end of the measurement.
// A light workload needs no vacuum, because it causes one only every few minutes.
func (r result) verifyUpkeep() error {
	if !r.hasUpkeep() {
		return nil
	}

	u := r.store.upkeep
	runs := int64(r.runs)
	full := int64(r.template.Mix.jobs() * r.template.HistorySize)

	var errs []error
	if u.rows < full*8/10 || u.rows > full*12/10 {
		errs = append(errs, fmt.Errorf("the history has %d runs; want about %d", u.rows, full))
	}
	if u.deleted < runs*2/3 || u.deleted > (runs+int64(r.retries))*4/3 {
		errs = append(errs, fmt.Errorf("%d runs were added, but %d were deleted; measure more slots", runs, u.deleted))
	}
	if u.vacuums == 0 && r.due == dueTogether {
		errs = append(errs, errors.New("autovacuum did not vacuum the history; measure more slots"))
	}
	return errors.Join(errs...)
}
