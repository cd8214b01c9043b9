package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// step is the I/O of atomic steps, one after the other, inside the writer's transaction: load
// reads a job, the rules change it, save writes what they changed.
type step struct {
	sql       statements
	namespace []byte
	columns   []any // where those of job.sql go
	attempt   *attemptRow

	state
}

// state is one job in the middle of its step.
type state struct {
	rules.Job
	name   []byte
	id     int64 // of its row; 0 if there is none
	now    int64 // the store's clock, read inside the step
	owner  text  // another job that remembers the claim id
	failed error // of the first write that did
}

// writing are the statements of steps.
var writing = []string{
	"BEGIN IMMEDIATE", "COMMIT", "job", "unfinished_of_job", "last_attempt", "by_token",
	"insert_job", "update_job", "insert_attempt", "update_attempt", "trim", "trim_by_token", "save_pause",
}

func newStep(conn *connection, namespace, now string) (p *step, err error) {
	p = &step{namespace: []byte(namespace), attempt: newAttemptRow()}
	p.columns = slices.Concat(jobColumns(&p.Job), pauseColumns(&p.Pause), []any{(*number)(&p.now), (*number)(&p.id), (*count)(&p.Ended), &p.owner})
	p.sql, err = prepare(conn, writing, func(name string) string {
		if name == strings.ToUpper(name) { // it is no file's
			return name
		}
		return sqlText(name, now)
	})
	return p, err
}

func (p *step) claim(q *store.ClaimRequest) (answer store.ClaimAnswer, err error) {
	if err := p.load(q.Job, q.ID[:]); err != nil {
		return answer, err
	}
	if p.owner != "" {
		return answer, rules.UsedID(q.ID, fmt.Sprintf("for job %q", p.owner))
	}
	var ended *rules.Attempt
	// A slot after the newest granted one has no record: most claims that win.
	if p.Run(q.Slot) == nil && q.Slot <= p.Newest {
		if ended, err = p.find("last_attempt", p.id, q.Slot); err != nil {
			return answer, err
		}
	}
	if answer, err = p.Claim(p.now, q, ended); err != nil {
		return answer, err
	}
	return answer, p.save()
}

func (p *step) heartbeat(q *store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	if err := p.load(q.Job, nil); err != nil {
		return store.HeartbeatAnswer{}, err
	}
	return p.Heartbeat(p.now, q), p.save()
}

func (p *step) finish(q *store.FinishRequest) (store.FinishAnswer, error) {
	err := p.load(q.Job, nil)
	a := p.Run(q.Slot)
	if err == nil && (a == nil || a.Token != q.Token) {
		a, err = p.find("by_token", p.id, q.Slot, int64(q.Token))
	}
	if err != nil {
		return store.FinishAnswer{}, err
	}
	return p.Finish(p.now, q, a), p.save()
}

func (p *step) pause(q *store.PauseRequest) (store.PauseAnswer, error) {
	if err := p.load(q.Job, nil); err != nil {
		return store.PauseAnswer{}, err
	}
	return p.SetPause(p.now, q), p.save()
}

// load reads the store's now, the job and its unfinished runs, and the owner of a claim id;
// for none give nil.
func (p *step) load(name string, claim []byte) error {
	p.state = state{name: []byte(name)}
	if err := p.sql["job"].QueryRow(p.namespace, p.name, claim).Scan(p.columns...); err != nil || p.id == 0 {
		return wrap("read the job", err)
	}
	p.Granted = true
	return wrap("read the unfinished runs", p.sql.eachRow(context.Background(), "unfinished_of_job", []any{p.id}, func(rows *sql.Rows) error {
		a, err := p.attempt.scan(rows)
		if err == nil {
			p.Runs = append(p.Runs, a)
		}
		return err
	}))
}

// find returns the attempt that a query selects, nil if none is kept.
func (p *step) find(query string, args ...any) (a *rules.Attempt, err error) {
	err = p.sql.eachRow(context.Background(), query, args, func(rows *sql.Rows) (err error) {
		a, err = p.attempt.scan(rows)
		return err
	})
	return a, wrap("read the attempt", err)
}

// errHalfWritten: what a decision changed is partly in the transaction, or SQLite gave the
// transaction up (on a full disk, say). It must not be committed.
var errHalfWritten = errors.New("half written")

// save writes what a decision changed.
func (p *step) save() error {
	if p.Changes.Job || p.Settings {
		last, older := p.KeptGaps()
		if p.id != 0 {
			p.write("update_job", p.id, p.Newest, int64(p.LastToken), p.HistorySize, p.Ended, []byte(p.Fingerprint),
				last[0], last[1], last[2], last[3], gapsText(older))
		} else {
			p.id = p.write("insert_job", p.namespace, p.name, p.Newest, int64(p.LastToken), p.HistorySize, p.Ended, []byte(p.Fingerprint),
				last[0], last[1], last[2], last[3], gapsText(older))
		}
	}
	if p.Paused {
		p.write("save_pause", p.namespace, p.name, p.Pause.From, p.Pause.Until, []byte(p.Pause.By), p.Pause.Why)
	}
	for _, a := range p.Updated {
		p.write("update_attempt", p.id, a.Slot, a.Attempt,
			a.Lease, a.LeaseEnd, a.Counted, a.Unfinished, a.Status.String(), a.HandedOver, a.EndedAt, a.Error)
	}
	for _, a := range p.New {
		p.write("insert_attempt", p.id, a.Slot, a.Attempt, int64(a.Token), a.Claim[:], []byte(a.Instance),
			a.Reason.String(), a.Overlap.String(), a.Lease, a.LeaseEnd, a.Max, a.Counted, a.Unfinished,
			a.Status.String(), a.HandedOver, a.StartedAt, a.EndedAt, a.Error, a.Schedule, a.ByHand)
	}
	trim := "trim"
	if p.ByToken {
		trim = "trim_by_token"
	}
	for range p.Trim {
		p.write(trim, p.id)
	}
	return p.failed
}

// write runs a statement, unless one failed before it, and returns the id of a new row.
func (p *step) write(statement string, args ...any) (id int64) {
	if p.failed != nil {
		return 0
	}
	result, err := p.sql[statement].Exec(args...)
	if err == nil {
		id, err = result.LastInsertId()
	}
	if err != nil {
		p.failed = fmt.Errorf("%w: %s.sql: %w", errHalfWritten, statement, err)
	}
	return id
}
