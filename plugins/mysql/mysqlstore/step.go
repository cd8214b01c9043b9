package mysqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/storekit/record"
)

// A stalled or disconnected process keeps its locks until the server closes its connection. These
// statements therefore lower wait_timeout, but only during a transaction, so that idle connections
// in the pool stay open.
const (
	begin    = "SET wait_timeout = 2; START TRANSACTION; "
	commit   = "SET " + idleLimit + "; COMMIT" // COMMIT is last, so that no error can follow it
	rollback = "ROLLBACK; SET " + idleLimit
)

// Step locks the keys, reads the ranges, calls decide and writes its result, in one transaction.
func (t *table) Step(ctx context.Context, lock []string, ranges []record.Range, decide record.Decide) error {
	return t.step(ctx, lock, decide, func(ctx context.Context, conn *sql.Conn) (readResult, error) {
		result, err := t.lockAndRead(ctx, conn, lock, ranges, t.lockSQL)
		if err != nil {
			return result, err
		}
		return result, t.checkStillMissing(ctx, conn, missingKeys(lock, result.found))
	})
}

// opener starts a step's transaction, takes its locks, and reads its records and the time.
type opener func(context.Context, *sql.Conn) (readResult, error)

// step runs a transaction that starts with open.
func (t *table) step(ctx context.Context, lock []string, decide record.Decide, open opener) error {
	return t.doStep(ctx, decide, func(ctx context.Context, conn *sql.Conn, decide record.Decide) error {
		return t.withSession(ctx, conn, func() error { return t.transact(ctx, conn, lock, decide, open) })
	})
}

// execOrDiscard runs a cleanup statement. If the statement fails, the connection is closed, and the
// server rolls back and drops the session.
func execOrDiscard(ctx context.Context, conn *sql.Conn, statement string) {
	if _, err := conn.ExecContext(ctx, statement); err != nil {
		discard(conn)
	}
}

// discard closes conn instead of returning it to the pool.
func discard(conn *sql.Conn) {
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

// transact runs a step on conn, and rolls back unless it has committed.
func (t *table) transact(ctx context.Context, conn *sql.Conn, lock []string, decide record.Decide, open opener) error {
	committed := false
	defer func() {
		switch {
		case committed:
		case t.borrowed: // withSession restores the service's wait_timeout
			execOrDiscard(ctx, conn, "ROLLBACK")
		default:
			execOrDiscard(ctx, conn, rollback)
		}
	}()

	result, err := open(ctx, conn)
	if err != nil {
		return err
	}

	unlocked := missingKeys(lock, result.found)
	write, err := decide(result.found, result.now)
	if err != nil || len(write) == 0 {
		return err
	}

	probe, probeArgs := t.probeSQL(result, unlocked, write)
	query, args := t.writeSQL(unlocked, write)
	for query, args := range t.packets(probe+query, append(probeArgs, args...)) {
		if _, err := conn.ExecContext(ctx, query, args...); err != nil {
			return t.explain("write", err)
		}
	}
	committed = true
	return nil
}

// lockAndRead runs the statements that build returns.
func (t *table) lockAndRead(
	ctx context.Context, conn *sql.Conn, lock []string, ranges []record.Range,
	build func([]string, []record.Range, keyOrder) (string, []any),
) (readResult, error) {
	order := t.lastOrder()
	query, args := build(lock, ranges, order)
	result, err := t.read(ctx, conn, query, args)
	if err != nil {
		return result, t.explain("lock and read", err)
	}
	if !t.confirmOrder(&result, order) {
		return result, record.ErrAgain
	}
	return result, nil
}

// lockSQL returns statements that start a transaction, lock and read the keys in lock, and then
// read the remaining ranges and the server's time.
func (t *table) lockSQL(lock []string, ranges []record.Range, order keyOrder) (string, []any) {
	query, args := t.selectSQL(withoutKeys(ranges, lock), order)
	return begin + "SELECT k, data" + t.fromKeysSQL(len(lock)) + " FOR UPDATE; " + query + clockSQL, append(keyArgs(lock), args...)
}

// withoutKeys returns the ranges other than those that select one of the sorted keys.
func withoutKeys(ranges []record.Range, keys []string) []record.Range {
	return slices.DeleteFunc(slices.Clone(ranges), func(r record.Range) bool {
		_, isKey := slices.BinarySearch(keys, r.From)
		return isKey && isSingleKey(r)
	})
}

func keyArgs(keys []string) []any {
	args := make([]any, len(keys))
	for i, k := range keys {
		args[i] = k
	}
	return args
}

func isClaimKey(key string) bool { return strings.HasPrefix(key, "claim.") }

// fromKeysSQL returns the FROM and WHERE clauses that match n keys.
func (t *table) fromKeysSQL(n int) string {
	return " FROM " + t.name + " AS t" + forcePrimaryIndex + "WHERE k IN (?" + strings.Repeat(",?", n-1) + ")"
}

// forcePrimaryIndex prevents a full table scan, which the server may choose for a long list of keys
// and which would wait for every row lock. It also saves MySQL an index dive per range during
// planning.
const forcePrimaryIndex = " FORCE INDEX (PRIMARY) "

// checkStillMissing returns [record.ErrAgain] if a job record that was missing has appeared. A
// missing row cannot be locked, so another step may have inserted it between two statements, and
// this step would then see runs without their job.
//
// Claim id records are not checked: they are usually missing, and no other record depends on them.
// The INSERT in writeSQL detects conflicts on those, and rows that appear after this check.
func (t *table) checkStillMissing(ctx context.Context, conn *sql.Conn, missing map[string]bool) error {
	var jobs []any
	for k := range missing {
		if !isClaimKey(k) {
			jobs = append(jobs, k)
		}
	}
	if len(jobs) == 0 {
		return nil
	}

	appeared := 0
	err := conn.QueryRowContext(ctx, "SELECT COUNT(*)"+t.fromKeysSQL(len(jobs)), jobs...).Scan(&appeared)
	if appeared > 0 {
		return record.ErrAgain
	}
	return t.explain("lock and read", err)
}

// missingKeys returns the keys in lock that have no record in found.
func missingKeys(lock []string, found []record.Record) map[string]bool {
	keys := map[string]bool{}
	for _, k := range lock {
		keys[k] = true
	}
	for _, r := range found {
		delete(keys, r.Key)
	}
	return keys
}

// maxDeleteKeys keeps a DELETE that trims many histories within the limit on the parameters of a
// prepared statement, which a service's pool may use.
const maxDeleteKeys = 65535

// writeSQL returns statements that write the records and commit. Records that were missing use a
// plain INSERT, so that a concurrent insert causes a duplicate key error and the step is retried.
func (t *table) writeSQL(missing map[string]bool, write []record.Record) (string, []any) {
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

	insertSQL := func(rows int) string {
		return "INSERT INTO " + t.name + " (k, data) VALUES (?,?)" + strings.Repeat(",(?,?)", rows-1)
	}
	query := ""
	if len(add) > 0 {
		query += insertSQL(len(add)/2) + "; "
	}
	if len(put) > 0 {
		query += insertSQL(len(put)/2) + " ON DUPLICATE KEY UPDATE data = VALUES(data); "
	}
	for keys := range slices.Chunk(drop, maxDeleteKeys) {
		query += "DELETE t" + t.fromKeysSQL(len(keys)) + "; "
	}

	if t.borrowed { // the short wait_timeout must last until the separately sent COMMIT
		return query + "COMMIT", slices.Concat(add, put, drop)
	}
	return query + commit, slices.Concat(add, put, drop)
}
