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
	"github.com/anarchon-go/anarchon/plugins/internal/connreserve"
)

// caller runs statements on the connections of one pool. It is safe for concurrent use.
type caller struct {
	pool    *pgxpool.Pool
	timeout time.Duration
	// explicit means that statements need an explicit transaction, because the server's default
	// isolation is not read committed. All callers of a backend share it.
	explicit *atomic.Bool
	borrowed bool              // the pool belongs to the service
	limit    connreserve.Limit // nil if the caller may use every connection
}

// withReserve returns a caller on the same pool that leaves one connection to c.
func (c caller) withReserve() *caller {
	c.limit = connreserve.NewLimit(int(c.pool.Stat().MaxConns()))
	return &c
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
	if !c.limit.Acquire(ctx) {
		return errs.NotApplied("connect", fmt.Errorf("%w; all %d connections for claims are in use: check for slow queries, or enlarge the pool", ctx.Err(), cap(c.limit)))
	}
	defer c.limit.Release()
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return errs.NotApplied("connect", explainExhausted(c.pool, err))
	}
	defer func() { release(ctx, conn, err) }()
	takeWarning(conn.Conn()) // a warning about the service's own commit does not concern this call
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
			c.reconnect(ctx, conn)
		}
		return errs.Call("call", err)
	case warning != "":
		return fmt.Errorf("%w: postgres: committed, but maybe not on the standbys: %s", store.ErrUnknown, warning)
	case rowErr != nil:
		return fmt.Errorf("%w: postgres: reading the response: %w", store.ErrUnknown, rowErr)
	}
	return nil
}

// reconnect discards the connections to a server that has become read-only. In a service's pool it
// discards only conn, because the service may still read through the others.
func (c *caller) reconnect(ctx context.Context, conn *pgxpool.Conn) {
	if c.borrowed {
		_ = conn.Conn().Close(ctx)
		return
	}
	c.pool.Reset()
}

// release returns a connection to the pool, or closes it if preparing a statement failed. PgBouncer
// keeps the statement's name anyway, and disconnects a client that prepares it again.
func release(ctx context.Context, conn *pgxpool.Conn, err error) {
	if errors.As(err, new(*pgconn.PrepareError)) {
		_ = conn.Conn().Close(ctx)
	}
	conn.Release()
}

// explainExhausted adds a remedy to a timeout while all of the pool's connections are in use.
func explainExhausted(pool *pgxpool.Pool, err error) error {
	if stat := pool.Stat(); errors.Is(err, context.DeadlineExceeded) && stat.AcquiredConns() >= stat.MaxConns() {
		return fmt.Errorf("%w; all %d connections of the pool are in use: check for slow queries, or enlarge the pool", err, stat.MaxConns())
	}
	return err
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
