package bench

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
)

// fillHistories gives each job a full history, as in production. It leaves PostgreSQL vacuumed and analyzed,
// as autovacuum keeps it.
func (s *slowServer) fillHistories(t *testing.T) {
	if s.backend == workload.River {
		s.fillRiver(t)
	} else {
		s.fillAnarchon(t)
	}

	if s.server == "postgres" {
		pool := s.openPostgres(t)
		defer pool.Close()

		// Flush the counters first, or autovacuum would take the inserted rows for later changes.
		for _, statement := range []string{"SELECT pg_stat_force_next_flush()", "VACUUM ANALYZE", "CHECKPOINT"} {
			_, err := pool.Exec(t.Context(), statement)
			check(t, err)
		}
	}
}

// fillAnarchon stores a run of each job for each of the last minutes, in large batches.
func (s *slowServer) fillAnarchon(t *testing.T) {
	const batchSize = 250
	config := map[string]any{"url": s.directURL, "namespace": "default"}
	if s.column == "cluster" {
		config["cluster"] = true
	}
	client := server{plugin: pluginConfig{Name: s.backend, Config: config}}.openInProcess(t)
	defer client.Close()

	// The newest slot precedes the instances' first one, whichever second of the minute that has.
	latest := time.Now().Add(-2 * time.Minute)
	histories := make([]rig.History, s.jobs)
	for job := range histories {
		histories[job] = rig.History{Job: workload.Name(job), Latest: latest, Gap: time.Minute}
	}
	check(t, rig.FillHistories(t.Context(), client.Batches(), histories, workload.HistorySize, batchSize))
}

// insertRiverHistory stores a completed job for each of $1 jobs in each of the last $2 minutes.
const insertRiverHistory = `
INSERT INTO river_job (kind, state, attempt, max_attempts, created_at, scheduled_at, attempted_at, finalized_at, attempted_by, args, metadata)
SELECT 'job', 'completed', 1, 3, at, at, at, at, '{an-earlier-instance}',
    jsonb_build_object('Job', job), jsonb_build_object('periodic', true, 'river:periodic_job_id', 'job-' || to_char(job, 'FM0000'))
FROM generate_series(0, $1::integer - 1) AS job,
     generate_series(0, $2::integer - 1) AS age,
     LATERAL (SELECT now() - age * interval '1 minute') AS slot (at)
ORDER BY at, job`

// fillRiver creates River's tables, and fills them with completed jobs.
func (s *slowServer) fillRiver(t *testing.T) {
	migrateRiver(t, s.directURL)
	pool := s.openPostgres(t)
	defer pool.Close()

	_, err := pool.Exec(t.Context(), insertRiverHistory, s.jobs, workload.HistorySize)
	check(t, err)
}

// migrateRiver creates River's tables in the database at url.
func migrateRiver(t *testing.T, url string) {
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	defer pool.Close()

	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: quiet})
	check(t, err)
	_, err = migrator.Migrate(t.Context(), rivermigrate.DirectionUp, nil)
	check(t, err)
}

func (s *slowServer) openPostgres(t *testing.T) *pgxpool.Pool {
	pool, err := pgxpool.New(t.Context(), s.directURL)
	check(t, err)
	return pool
}
