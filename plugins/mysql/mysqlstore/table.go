package mysqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/storekit/record"
)

// table keeps the records. A step is two packets of statements: one locks and reads, the other
// writes and commits.
type table struct {
	db        *sql.DB
	connector *connector
	name      string // quoted
	singly    bool   // each statement is a packet: see packets
}

// packets are those in which statements are sent: one, but for Galera. When it undoes a
// transaction for that of another node, between two statements of a packet, it may not say so,
// and two steps that read the same both succeed.
func (t *table) packets(query string, args []any) iter.Seq2[string, []any] {
	return func(yield func(string, []any) bool) {
		if !t.singly {
			yield(query, args)
			return
		}
		for statement := range strings.SplitSeq(query, "; ") {
			n := strings.Count(statement, "?")
			if !yield(statement, args[:n]) {
				return
			}
			args = args[n:]
		}
	}
}

// Close ends the connections.
func (t *table) Close() error {
	defer t.connector.stop()
	return t.db.Close()
}

// Read reads in one statement, which sees the table as it was at one moment.
func (t *table) Read(ctx context.Context, ranges []record.Range) ([]record.Record, int64, error) {
	query, args := t.selection(ranges)
	s, err := t.read(ctx, t.db, query+clock, args)
	leave(t.db, err)
	return s.found, s.now, explain("read", err)
}

// seen is what statements answered.
type seen struct {
	found []record.Record
	now   int64
}

// read returns the records of all results, and the clock, which is the last.
func (t *table) read(ctx context.Context, on interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}, query string, args []any) (s seen, err error) {
	for query, args := range t.packets(query, args) {
		rows, err := on.QueryContext(ctx, query, args...)
		if err == nil {
			err = s.scan(rows)
		}
		if err != nil {
			return seen{}, err
		}
	}
	if s.now == 0 {
		err = errors.New("the server did not tell the time")
	}
	return s, err
}

func (s *seen) scan(rows *sql.Rows) error {
	defer rows.Close()
	for more := true; more; more = rows.NextResultSet() {
		columns, err := rows.Columns()
		for err == nil && rows.Next() {
			if columns[0] == "clock" {
				err = rows.Scan(&s.now)
				continue
			}
			var r record.Record
			err = rows.Scan(&r.Key, &r.Data)
			s.found = append(s.found, r)
		}
		if err != nil {
			return err
		}
	}
	return rows.Err()
}

// clock tells the time when it begins, which is when all before it is done.
const clock = "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000 AS clock"

// selection reads the ranges; the clock is to follow. Those of a single record go together: a
// recall has two for each job, and as many selections of their own cost the server more than
// all else. The last record of a range is such a one, though the others come along, since
// package record asks so for the attempts of a slot, which are few.
func (t *table) selection(ranges []record.Range) (string, []any) {
	var keys, between, args []any
	var parts []string
	for _, r := range ranges {
		switch {
		case r.To == r.From+"-": // there is no other key between
			keys = append(keys, r.From)
		case r.Last && r.Limit == 1:
			between = append(between, r.From, r.To)
		default:
			order := ""
			if r.Last {
				order = " DESC"
			}
			parts = append(parts, " UNION ALL (SELECT k, data FROM "+t.name+" WHERE k >= ? AND k < ? ORDER BY k"+order+" LIMIT ?)")
			args = append(args, r.From, r.To, r.Limit)
		}
	}
	if len(ranges) == 0 {
		return "", nil
	}
	query := "SELECT k, data FROM " + t.name + onlyByKey + "WHERE k IN (''" + strings.Repeat(",?", len(keys)) + ")" +
		strings.Repeat(" OR k >= ? AND k < ?", len(between)/2) + strings.Join(parts, "")
	return query + "; ", slices.Concat(keys, between, args)
}

// A process that is frozen, or whose network is cut, keeps its locks until the server closes
// its connection. Only then does that come so soon: between steps connections are to stay.
const (
	begin    = "SET wait_timeout = 2; START TRANSACTION; "
	commit   = "SET wait_timeout = DEFAULT; COMMIT" // last: an error must not come after it
	rollback = "ROLLBACK; SET wait_timeout = DEFAULT"
)

// Step locks, reads and decides, and then writes.
func (t *table) Step(ctx context.Context, lock []string, ranges []record.Range, decide record.Decide) (err error) {
	conn, err := t.db.Conn(ctx)
	if err != nil {
		return explain("connect", err)
	}
	committed := false
	defer func() {
		if !committed {
			if _, err := conn.ExecContext(ctx, rollback); err != nil { // the server undoes what a closed connection leaves
				_ = conn.Raw(func(any) error { return driver.ErrBadConn })
			}
		}
		conn.Close()
		leave(t.db, err)
	}()
	query, args := t.locking(lock, ranges)
	s, err := t.read(ctx, conn, query, args)
	if err != nil {
		return explain("lock and read", err)
	}
	unlocked := missing(lock, s.found)
	if err := t.stillMissing(ctx, conn, unlocked); err != nil {
		return err
	}
	write, err := decide(s.found, s.now)
	if err != nil || len(write) == 0 {
		return err
	}
	for query, args := range t.packets(t.writing(unlocked, write)) {
		if _, err := conn.ExecContext(ctx, query, args...); err != nil {
			return explain("write", err)
		}
	}
	committed = true
	return nil
}

// locking locks records, and reads them with the others.
func (t *table) locking(lock []string, ranges []record.Range) (string, []any) {
	others := slices.DeleteFunc(slices.Clone(ranges), func(r record.Range) bool {
		_, locked := slices.BinarySearch(lock, r.From)
		return locked && r.To == r.From+"-"
	})
	query, args := t.selection(others)
	keys := make([]any, len(lock))
	for i, k := range lock {
		keys[i] = k
	}
	return begin + "SELECT k, data" + t.byKeys(len(keys)) + " FOR UPDATE; " + query + clock, append(keys, args...)
}

// byKeys is where a statement finds the records of n keys.
func (t *table) byKeys(n int) string {
	return " FROM " + t.name + " AS t" + onlyByKey + "WHERE k IN (?" + strings.Repeat(",?", n-1) + ")"
}

// onlyByKey: for many keys at once a server may read the whole table, and wait for every lock in it.
// It also spares MySQL a look into the index for each range, to choose a plan.
const onlyByKey = " FORCE INDEX (PRIMARY) "

// stillMissing looks again for jobs that had no record. That can't be locked, and another step may
// have written it between two statements: this one would see runs without their job. Nothing hangs
// on the record of a claim id, which is missing as a rule; for that, and for later, see writing.
func (t *table) stillMissing(ctx context.Context, conn *sql.Conn, missing map[string]bool) error {
	var jobs []any
	for k := range missing {
		if !strings.HasPrefix(k, "claim.") {
			jobs = append(jobs, k)
		}
	}
	if len(jobs) == 0 {
		return nil
	}
	there := 0
	err := conn.QueryRowContext(ctx, "SELECT COUNT(*)"+t.byKeys(len(jobs)), jobs...).Scan(&there)
	if there > 0 {
		return record.ErrAgain
	}
	return explain("lock and read", err)
}

// missing are the keys without a record.
func missing(lock []string, found []record.Record) map[string]bool {
	keys := map[string]bool{}
	for _, k := range lock {
		keys[k] = true
	}
	for _, r := range found {
		delete(keys, r.Key)
	}
	return keys
}

// writing writes and commits. What was missing must still be: else another step was faster, which
// is told by an error, and this one is done again.
func (t *table) writing(missing map[string]bool, write []record.Record) (string, []any) {
	var add, put, drop []any
	for _, r := range write {
		switch {
		case len(r.Data) == 0:
			drop = append(drop, r.Key)
		case missing[r.Key]:
			add = append(add, r.Key, string(r.Data))
		default:
			put = append(put, r.Key, string(r.Data))
		}
	}
	query := ""
	for i, args := range [][]any{add, put} {
		if n := len(args) / 2; n > 0 {
			query += "INSERT INTO " + t.name + " (k, data) VALUES (?,?)" + strings.Repeat(",(?,?)", n-1) +
				[]string{"; ", " ON DUPLICATE KEY UPDATE data = VALUES(data); "}[i]
		}
	}
	if n := len(drop); n > 0 {
		query += "DELETE t" + t.byKeys(n) + "; "
	}
	return query + commit, slices.Concat(add, put, drop)
}
