package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// historySize is how many runs of each job a scheduler keeps on PostgreSQL. It is anarchon's default.
const historySize = 100

// createPastRuns lists the runs with which a history starts. Its parameters are arrays of the jobs'
// names, schedules and latest slots, the period, and historySize.
const createPastRuns = `
CREATE TEMPORARY TABLE past AS
SELECT n - 1 AS job, name, schedule, at, (extract(epoch FROM at) * 1000)::bigint AS ms
FROM unnest($1::text[], $2::text[], $3::timestamptz[]) WITH ORDINALITY AS j (name, schedule, latest, n),
     generate_series(0, $5::integer - 1) AS age,
     LATERAL (SELECT latest - age * $4::interval) AS slot (at)`

// fillHistory gives every job a full history, by executing insert on the table of createPastRuns.
// It leaves the database vacuumed and analyzed, as autovacuum keeps it in production.
func fillHistory(ctx context.Context, in instance, gap time.Duration, insert string) error {
	var names, schedules []string
	var latest []time.Time
	for i := range in.Jobs {
		names = append(names, job(i))
		schedules = append(schedules, in.cron(i))
		latest = append(latest, in.slot(i, time.Now()))
	}

	return withPool(ctx, in.Addr, func(db *pgxpool.Pool) error {
		return db.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			if _, err := conn.Exec(ctx, createPastRuns, names, schedules, latest, gap, historySize); err != nil {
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

// verifyUpkeep returns an error unless a round on PostgreSQL did the upkeep that production has: the
// history stayed full, about as many runs were deleted as added, and autovacuum ran.
//
// The tolerance for deletions allows for one pass of River's cleaner at either end of the measurement.
// A light workload needs no vacuum, because it causes one only every few minutes.
func (r result) verifyUpkeep() error {
	if r.fill == nil {
		return nil
	}

	u := r.store.upkeep
	runs := int64(r.runs)
	full := int64(r.workload.jobs * historySize)

	var errs []error
	if u.rows < full*8/10 || u.rows > full*12/10 {
		errs = append(errs, fmt.Errorf("the history has %d runs; want about %d", u.rows, full))
	}
	if u.deleted < runs*2/3 || u.deleted > runs*4/3 {
		errs = append(errs, fmt.Errorf("%d runs were added, but %d were deleted; measure more slots", runs, u.deleted))
	}
	if u.vacuums == 0 && r.due == dueTogether {
		errs = append(errs, errors.New("autovacuum did not vacuum the history; measure more slots"))
	}
	return errors.Join(errs...)
}
