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

// Jobs recalls what is known of jobs: a read beside the writer.
func (b *Backend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	question, args := "names_page", []any{[]byte(b.namespace), []byte(q.Page), q.Limit + 1}
	if len(q.Jobs) > 0 {
		question, args = "names_given", []any{[]byte(b.namespace), list(q.Jobs)}
	}
	var answer store.JobsAnswer
	var tooLong []string
	var ahead []aheadJob
	var r stateRow
	columns := r.columns(&answer.Now)
	err := b.read.each(ctx, question, args, func(rows *sql.Rows) error {
		r = stateRow{}
		if err := rows.Scan(columns...); err != nil || r.id == 0 && r.job.Pause == (store.Pause{}) {
			return err // not known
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
			ahead = append(ahead, aheadJob{r, len(answer.Jobs)})
		}
		answer.Jobs = append(answer.Jobs, state)
		return nil
	})
	if err == nil {
		err = b.readAhead(ctx, ahead, &answer)
	}
	if err == nil {
		err = b.cutLeases(ctx, tooLong)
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

// stateRow is a row of jobs.sql.
type stateRow struct {
	name  text
	begun sql.NullInt64
	id    number
	job   rules.Job
	last  rules.Attempt
}

func (r *stateRow) columns(now *int64) []any {
	return slices.Concat([]any{now, &r.name, &r.begun, &r.id}, jobColumns(&r.job), pauseColumns(&r.job.Pause), attemptColumns(&r.last))
}

// state is what the rules say of the job; last is all zero if there is no record.
func (r *stateRow) state(last *rules.Attempt, now int64) store.JobState {
	if last.Attempt == 0 {
		last = nil
	} else if last.Unfinished {
		r.job.Runs = []*rules.Attempt{last}
		r.job.CutLeases(now)
	}
	s := r.job.State(last, now)
	s.Job, s.Unfinished = string(r.name), r.begun.Valid
	return s
}

// aheadJob is one whose newest slot was granted while the store's clock was ahead: people
// see an older one.
type aheadJob struct {
	stateRow
	at int // in the answer
}

// readAhead puts the last attempt of that older slot into the answer. It is read later
// than the rest: what became of the run meanwhile is told, too.
func (b *Backend) readAhead(ctx context.Context, jobs []aheadJob, answer *store.JobsAnswer) error {
	row := newAttemptRow()
	for i := range jobs {
		j := &jobs[i]
		last := &rules.Attempt{}
		args := []any{int64(j.id), j.job.Latest(answer.Now)}
		err := b.read.each(ctx, "last_attempt", args, func(rows *sql.Rows) (err error) {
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

// list writes names as JSON, each once, and in hexadecimal: JSON has no bytes.
func list(names []string) string {
	once := slices.Compact(slices.Sorted(slices.Values(names)))
	for i, name := range once {
		once[i] = `"` + hex.EncodeToString([]byte(name)) + `"`
	}
	return "[" + strings.Join(once, ",") + "]"
}
