package postgresstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// tableSize is a number of jobs, and the number of ended runs of each.
type tableSize struct{ jobs, runs int }

// Autovacuum analyzes attempt at the latest when it has grown fourfold, so these are the sizes at
// which the statistics are oldest.
var growthSteps = []tableSize{{20, 12}, {80, 12}, {320, 12}, {1000, 16}, {1000, 64}, {1000, 250}, {1000, 1000}}

func TestPlansWhileTablesGrow(t *testing.T) { checkGrowth(t, growthSteps[:4]) }

func TestPlansWhileTablesGrowToAMillionRows(t *testing.T) {
	tier.Nightly(t, "inserts a million rows")
	checkGrowth(t, growthSteps)
}

// checkGrowth fills new tables in steps, and checks that the calls of one connection stay cheap.
// Each step is measured with the plans that were cached before it, and again after a vacuum has
// discarded those plans without updating the statistics.
func checkGrowth(t *testing.T, steps []tableSize) {
	set := testSettings(t)
	p := &growthProbe{t: t, b: open(t, set), a: newAdmin(t, set), slot: time.Now().UnixMilli(), runs: 3}
	p.warmUp()

	for _, size := range steps {
		p.grow(size)
		p.check(fmt.Sprintf("%v, cached plans", size))

		p.a.exec("VACUUM job, attempt")
		p.warmUp()
		p.check(fmt.Sprintf("%v, old statistics", size))

		p.a.exec("ANALYZE job, attempt")
		p.warmUp()
	}
}

// growthProbe makes each kind of call for the first probedJobs jobs.
type growthProbe struct {
	t    *testing.T
	b    *postgresBackend
	a    *admin
	slot int64 // the newest slot
	runs int   // the size of each history
}

const probedJobs = 10

// grow adds jobs, and extends every history into the past.
func (p *growthProbe) grow(size tableSize) {
	p.a.exec(`INSERT INTO job (namespace, name, newest, oldest)
		SELECT $1, convert_to('growth/' || i, 'UTF8'), $2::bigint, $2 + 1 FROM generate_series(0, $3 - 1) AS i
		ON CONFLICT DO NOTHING`, p.b.namespace(), p.slot, size.jobs)
	p.a.exec(`INSERT INTO attempt (job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, counted,
			unfinished, handed_over, reason, overlap, status, claim, instance, error)
		SELECT id, oldest - i, 1, 1, 1, 1, 1, 1, 1, 1, false, false, 'scheduled', 'skip', 'success', int8send(id) || int8send(oldest - i), 'filler', ''
		FROM job, generate_series(1, $1 - ended) AS i ORDER BY i, id`, size.runs)
	p.a.exec("UPDATE job SET oldest = oldest - ($1 - ended), ended = $1, history = $1", size.runs)
	p.runs = size.runs
}

// warmUp repeats the calls until the server has cached their plans, which takes five executions.
func (p *growthProbe) warmUp() {
	for range 6 {
		p.callAll(func(_ string, _ int, call func() error) {
			if err := call(); err != nil {
				testerr.Fatal(p.t, err)
			}
		})
	}
}

func (p *growthProbe) check(when string) {
	// A scan of attempt exceeds these limits, and in the larger steps so does a scan of one history.
	const maxBuffersPerJob, maxRowsPerJob = 80, 30

	var report string
	p.callAll(func(name string, jobs int, call func() error) {
		buffers, rows := p.reads()
		if err := call(); err != nil {
			testerr.Fatal(p.t, err)
		}
		buffersAfter, rowsAfter := p.reads()
		buffers, rows = buffersAfter-buffers, rowsAfter-rows

		report += fmt.Sprintf("; %s %d/%d", name, buffers, rows)
		maxBuffers := jobs * maxBuffersPerJob
		if buffers == 0 || buffers > maxBuffers {
			p.t.Errorf("%s: %s read %d buffers; want 1 to %d", when, name, buffers, maxBuffers)
		}
		if maxRows := jobs * maxRowsPerJob; rows > maxRows {
			p.t.Errorf("%s: %s read %d rows; want at most %d", when, name, rows, maxRows)
		}
	})
	p.t.Logf("%s (buffers/rows)%s", when, report)
}

// reads returns how many buffers of the schema, and how many rows and index entries of attempt, have
// been read. It omits the rows of job, because the server rightly scans that table while it is small.
func (p *growthProbe) reads() (buffers, rows int) {
	const flush = "SELECT pg_stat_force_next_flush()"
	if err := p.b.pool.exec(p.t.Context(), flush); err != nil {
		testerr.Fatal(p.t, err)
	}

	// Heartbeats can use a connection of their own.
	if err := p.b.heartbeats.query(p.t.Context(), flush, nil, func(pgx.Rows) error { return nil }); err != nil {
		testerr.Fatal(p.t, err)
	}
	p.a.exec(flush)

	n := get[[]int](p.a, `SELECT ARRAY[sum(pg_stat_get_blocks_fetched(oid)), sum(pg_stat_get_tuples_returned(oid)) FILTER (WHERE relname LIKE 'attempt%')]::bigint[]
		FROM pg_class WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())`)
	return n[0], n[1]
}

// callAll passes each kind of call to do. Every finish trims a full history.
func (p *growthProbe) callAll(do func(name string, jobs int, call func() error)) {
	ctx := p.t.Context()
	var names []string
	for i := range probedJobs {
		names = append(names, fmt.Sprint("growth/", i))
	}

	for _, n := range []int{1, probedJobs} { // the general path, and the fast path
		p.slot++
		qs := claims(n, p.slot)
		ends := make([]store.FinishRequest, n)
		for i := range qs {
			qs[i].Job = names[i]
			qs[i].HistorySize = p.runs
			qs[i].MaxEarly = store.MaxBound
			qs[i].MaxLate = store.MaxBound
		}

		do(fmt.Sprint("claim of ", n), n, func() error {
			for i, r := range p.b.ClaimBatch(ctx, qs) {
				if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
					return fmt.Errorf("claim: %+v, %v; want a grant", r.Answer, r.Err)
				}
				ends[i] = store.FinishRequest{Job: names[i], Slot: p.slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess}
			}
			return nil
		})

		do(fmt.Sprint("heartbeat of ", n), n, func() error {
			var beats []store.HeartbeatRequest
			for _, end := range ends {
				beats = append(beats, store.HeartbeatRequest{Job: end.Job, Slot: end.Slot, Token: end.Token, Lease: time.Hour})
			}

			for _, r := range p.b.HeartbeatBatch(ctx, beats) {
				if r.Err != nil || !r.Answer.Renewed {
					return fmt.Errorf("heartbeat: %+v, %v; want it renewed", r.Answer, r.Err)
				}
			}
			return nil
		})

		do(fmt.Sprint("finish of ", n), n, func() error {
			for _, r := range p.b.FinishBatch(ctx, ends) {
				if r.Err != nil || !r.Answer.Recorded {
					return fmt.Errorf("finish: %+v, %v; want it recorded", r.Answer, r.Err)
				}
			}
			return nil
		})
	}

	do("open slots", probedJobs, func() error {
		_, err := p.b.Jobs(ctx, store.JobsRequest{Jobs: names, Limit: probedJobs, OpenSlot: p.slot})
		return err
	})
	do("recall", probedJobs, func() error {
		_, err := p.b.Jobs(ctx, store.JobsRequest{Jobs: names, Limit: probedJobs})
		return err
	})
	do("history", 1, func() error {
		_, err := p.b.History(ctx, store.HistoryRequest{Job: names[0], Limit: 10})
		return err
	})
}
