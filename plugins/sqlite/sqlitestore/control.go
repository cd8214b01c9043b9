package sqlitestore

import (
	"context"
	"database/sql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/controlpage"
)

var _ store.Controller = (*sqliteBackend)(nil)

// GetControl implements [store.Controller]. It reads concurrently with the writer. A file that has
// not been migrated yet has no records.
func (b *sqliteBackend) GetControl(ctx context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	if err := q.Validate(); err != nil {
		return store.GetControlAnswer{}, err
	}

	query := "control_keys"
	args := []any{[]byte(b.namespace), encodeNames(q.Keys)}
	if len(q.Keys) == 0 {
		from, to := controlpage.Range(q)
		query = "control_page"
		args = []any{[]byte(b.namespace), from, to, q.Limit + 1}
	}

	var answer store.GetControlAnswer
	err := b.each(ctx, query, args, func(rows *sql.Rows) error {
		var r store.ControlRecord
		err := rows.Scan(&answer.Now, (*text)(&r.Key), (*text)(&r.Value), (*number)(&r.Version))
		if r.Key != "" { // otherwise the row has only the store's time
			answer.Records = append(answer.Records, r)
		}
		return err
	})
	if err != nil {
		return store.GetControlAnswer{}, err
	}

	if len(q.Keys) == 0 {
		controlpage.Truncate(&answer, q.Limit)
	}
	return answer, nil
}

// PutControl implements [store.Controller]. It writes the records in one transaction.
func (b *sqliteBackend) PutControl(ctx context.Context, q store.PutControlRequest) (store.PutControlAnswer, error) {
	if err := q.Validate(); err != nil {
		return store.PutControlAnswer{}, err
	}

	answer := store.PutControlAnswer{Written: make([]bool, len(q.Records))}
	err := b.transact(ctx, func(s *step) (err error) {
		for i, r := range q.Records {
			if answer.Written[i], err = s.putControl(r); err != nil {
				return wrap("write the control record", err)
			}
		}
		return wrap("read the clock", s.sql["now"].QueryRow().Scan(&answer.Now))
	})
	if err != nil {
		return store.PutControlAnswer{}, err
	}
	return answer, nil
}

// putControl writes r if the stored version equals r.Version.
func (s *step) putControl(r store.ControlRecord) (written bool, err error) {
	statement := "update_control"
	if r.Version == 0 {
		statement = "insert_control"
	}
	n, err := s.countChanges(statement, s.namespace, []byte(r.Key), []byte(r.Value), r.Version)
	return n == 1, err
}
