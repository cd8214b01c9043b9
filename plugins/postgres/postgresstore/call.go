package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core/store"
)

// caller runs statements on the connections of one pool. It is safe for concurrent use.
type caller struct {
	pool    *pgxpool.Pool
	timeout time.Duration
	// explicit means that statements need an explicit transaction, because the server's default
	// isolation is not read committed. All callers of a backend share it.
	explicit *atomic.Bool
}

// query runs one statement in its own transaction, in one round trip, and calls row for each row.
// The rows are valid only if the error is nil, because they arrive before the commit. The error has
// a class of package store. A statement that may have taken effect is never resent.
func (c *caller) query(ctx context.Context, text string, args []any, row func(pgx.Rows) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	explicit := c.explicit.Load()
	err := c.queryOnce(ctx, explicit, text, args, row)
	if !explicit && sqlState(err) == wrongIsolation {
		c.explicit.Store(true)
		err = c.queryOnce(ctx, true, text, args, row)
	}
	return err
}

func (c *caller) queryOnce(ctx context.Context, explicit bool, text string, args []any, row func(pgx.Rows) error) error {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return errs.NotApplied("connect", err)
	}
	defer func() { release(ctx, conn, err) }()
	send := autocommit
	if explicit {
		send = inTransaction
	}
	var rowErr error
	err = send(ctx, conn.Conn(), text, args, func(rows pgx.Rows) error {
		for rows.Next() { // read through the commit even if row fails
			if rowErr == nil {
				rowErr = row(rows)
			}
		}
		return rows.Err()
	})
	warning := takeWarning(conn.Conn())
	switch {
	case err != nil:
		if sqlState(err) == readOnly { // probably a failover; reconnect to find the new primary
			c.pool.Reset()
		}
		return errs.Call("call", err)
	case warning != "":
		return fmt.Errorf("%w: postgres: committed, but maybe not on the standbys: %s", store.ErrUnknown, warning)
	case rowErr != nil:
		return fmt.Errorf("%w: postgres: reading the response: %w", store.ErrUnknown, rowErr)
	}
	return nil
}

// release returns a connection to the pool, or closes it if preparing a statement failed. PgBouncer
// keeps the statement's name anyway, and disconnects a client that prepares it again.
func release(ctx context.Context, conn *pgxpool.Conn, err error) {
	if errors.As(err, new(*pgconn.PrepareError)) {
		_ = conn.Conn().Close(ctx)
	}
	conn.Release()
}

// autocommit sends the statement alone, so it runs at the server's default isolation level.
func autocommit(ctx context.Context, conn *pgx.Conn, text string, args []any, read func(pgx.Rows) error) error {
	rows, _ := conn.Query(ctx, text, args...) // rows.Err returns the error
	return read(rows)
}

// inTransaction sends BEGIN, the statement and COMMIT in one round trip. After a failure the
// connection is still in the transaction, so the pool discards it.
func inTransaction(ctx context.Context, conn *pgx.Conn, text string, args []any, read func(pgx.Rows) error) error {
	batch := &pgx.Batch{}
	batch.Queue("BEGIN ISOLATION LEVEL READ COMMITTED")
	batch.Queue(text, args...).Query(read)
	batch.Queue("COMMIT").Exec(func(tag pgconn.CommandTag) error {
		if tag.String() != "COMMIT" {
			return errors.New("COMMIT returned the command tag " + tag.String())
		}
		return nil
	})
	return conn.SendBatch(ctx, batch).Close()
}
