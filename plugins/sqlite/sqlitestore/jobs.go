package sqlitestore

import (
	"context"
	"database/sql"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Jobs returns the stored state of jobs. It reads concurrently with the writer.
func (b *sqliteBackend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	if q.OpenSlot != 0 && len(q.Jobs) > 0 {
		return b.openJobs(ctx, q.Jobs, q.OpenSlot)
	}

	query := "names_page"
	args := []any{[]byte(b.namespace), []byte(q.Page), q.Limit + 1}
	if len(q.Jobs) > 0 {
		query = "names_given"
		args = []any{[]byte(b.namespace), encodeNames(q.Jobs)}
	}

	var answer store.JobsAnswer
	var tooLong []string // jobs with a lease that began in the future, because the clock went back
	var ahead []aheadJob
	var r stateRow
	columns := r.columns(&answer.Now)

	err := b.each(ctx, query, args, func(rows *sql.Rows) error {
		r = stateRow{}
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		if r.id == 0 && r.job.Pause == (store.Pause{}) {
			return nil // an unknown job is skipped
		}

		r.job.Granted = r.id != 0
		state := r.state(&r.last, answer.Now)
		if n := len(answer.Jobs); n > 0 && answer.Jobs[n-1].Job == state.Job {
			answer.Jobs[n-1] = state // a later attempt of the same run
			return nil
		}

		if r.begun.Valid && r.begun.Int64 > answer.Now {
			tooLong = append(tooLong, state.Job)
		}
		if r.job.Granted && r.job.Latest(answer.Now) != r.job.Newest {
			ahead = append(ahead, aheadJob{stateRow: r, at: len(answer.Jobs)})
		}
		answer.Jobs = append(answer.Jobs, state)
		return nil
	})

	if err == nil {
		err = b.readAhead(ctx, ahead, &answer)
	}
	if err == nil {
		err = b.clampLeases(ctx, tooLong)
	}
	if err != nil {
		return store.JobsAnswer{}, err
	}

	slices.SortFunc(answer.Jobs, func(a, b store.JobState) int { return strings.Compare(a.Job, b.Job) })
	if len(q.Jobs) == 0 {
		backend.CutJobs(&answer, q.Limit)
	}
	return answer, nil
}

// openJobs returns the filtered answer of [sqliteBackend.Jobs].
func (b *sqliteBackend) openJobs(ctx context.Context, names []string, slot int64) (store.JobsAnswer, error) {
	answer := store.JobsAnswer{Filtered: true}
	err := b.each(ctx, "open_jobs", []any{[]byte(b.namespace), encodeNames(names), slot}, func(rows *sql.Rows) error {
		var name text
		err := rows.Scan(&answer.Now, &name)
		if name != "" { // otherwise the row has only the store's time
			answer.Open = append(answer.Open, string(name))
		}
		return err
	})
	if err != nil {
		return store.JobsAnswer{}, err
	}
	return answer, nil
}

// stateRow is a row of jobs.sql.
type stateRow struct {
	name  text
	begun sql.NullInt64 // the latest start of a lease; NULL if the job has no unfinished run
	id    number        // 0 if the job has never been granted a run
	job   rules.Job
	last  rules.Attempt
}

func (r *stateRow) columns(now *int64) []any {
	return slices.Concat(
		[]any{now, &r.name, &r.begun, &r.id},
		jobColumns(&r.job),
		pauseColumns(&r.job.Pause),
		attemptColumns(&r.last),
	)
}

// state computes the job's state. The attempt last is zero if none is stored.
func (r *stateRow) state(last *rules.Attempt, now int64) store.JobState {
	if last.Attempt == 0 {
		last = nil
	} else if last.Unfinished {
		r.job.Runs = []*rules.Attempt{last}
		r.job.CutLeases(now)
	}

	s := r.job.State(last, now)
	s.Job = string(r.name)
	s.Unfinished = r.begun.Valid
	return s
}

// aheadJob is a job whose newest slot was granted while the store's clock was ahead. Jobs reports
// an older slot as the latest for such a job.
type aheadJob struct {
	stateRow
	at int // index in JobsAnswer.Jobs
}

// readAhead updates the answer with the last attempt of each job's older slot. It uses separate
// queries, so these attempts may be more recent than the rest of the answer.
func (b *sqliteBackend) readAhead(ctx context.Context, jobs []aheadJob, answer *store.JobsAnswer) error {
	row := newAttemptRow()
	for i := range jobs {
		j := &jobs[i]
		last := &rules.Attempt{}
		args := []any{int64(j.id), j.job.Latest(answer.Now)}
		err := b.each(ctx, "last_attempt", args, func(rows *sql.Rows) (err error) {
			last, err = row.scan(rows)
			return err
		})
		if err != nil {
			return err
		}
		answer.Jobs[j.at] = j.state(last, answer.Now)
	}
	return nil
}

// encodeNames returns the distinct names as a JSON array. The names are hex-encoded, because JSON
// strings cannot hold arbitrary bytes.
func encodeNames(names []string) string {
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	for i, name := range distinct {
		distinct[i] = `"` + hex.EncodeToString([]byte(name)) + `"`
	}
	return "[" + strings.Join(distinct, ",") + "]"
}
