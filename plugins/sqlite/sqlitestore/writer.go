package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// writer owns the one connection that writes, and runs one transaction at a
// time on it. It is safe for concurrent use.
type writer struct {
	*source
	// a mutex that can be acquired with a context
	lock chan struct{}
	// closed by close, which keeps the lock
	closed chan struct{}

	// The following fields are guarded by lock. conn is nil after a failure that leaves the
	// connection in an unknown state; the next transaction reconnects.
	conn *connection
	step *step
	file os.FileInfo // identifies the file that was first opened

	guard guard // nil until the file is open in WAL mode; outlives reconnections
}

// transact calls apply in a transaction that holds the write lock from the start. If apply fails or
// ctx ends before the commit, the transaction is rolled back and the error matches
// store.ErrNotApplied. The outcome of a failed COMMIT is unknown.
func (w *writer) transact(ctx context.Context, apply func(*step) error) (err error) {
	if ctx.Err() != nil {
		return canceledError(ctx)
	}
	select {
	case w.lock <- struct{}{}:
		defer func() { <-w.lock }()
	case <-ctx.Done():
		return canceledError(ctx)
	}

	if err := w.begin(ctx); err != nil {
		return errs.NotApplied("begin", err)
	}
	defer w.guard.unlock()
	committed := false
	defer func() {
		if !committed { // also runs if apply panics
			w.rollback()
		}
	}()

	if err := w.step.ensureFormat(); err != nil {
		return errs.NotApplied("record the format", err)
	}
	if err := apply(w.step); err != nil {
		return errs.NotApplied("transaction", err)
	}

	if ctx.Err() != nil {
		return canceledError(ctx)
	}
	if err := errors.Join(w.files.check(w.location.path), w.guard.check()); err != nil {
		return errs.NotApplied("transaction", err)
	}

	// COMMIT runs without ctx, because the outcome of an interrupted commit would be unknown.
	if _, err := w.step.sql["COMMIT"].Exec(); err != nil {
		return errs.Unknown("commit", err)
	}
	committed = true
	return nil
}

func (w *writer) begin(ctx context.Context) error {
	beginImmediate := func() error {
		_, err := w.step.sql["BEGIN IMMEDIATE"].Exec()
		return err
	}

	return retryWhileBusy(ctx, w.busy, func() error {
		if err := w.ensureReady(); err != nil {
			return err
		}
		return w.guard.lock(beginImmediate, w.rollback)
	})
}

func (w *writer) rollback() {
	if w.conn.exec("ROLLBACK") != nil {
		_ = w.disconnect() // closing also rolls back; the caller already has an error to report
	}
}

// ensureReady connects if necessary, and prepares the file and the statements for transactions.
func (w *writer) ensureReady() error {
	if w.conn == nil {
		if err := w.connect(); err != nil {
			return err
		}
	}
	if w.step != nil {
		return nil
	}

	err := w.prepareFile(w.conn)
	if err == nil && w.guard == nil {
		w.guard, err = newGuard(w.location.path)
	}
	if err == nil {
		err = errors.Join(checkOneLibrary(w.location.path), checkSharedMemory(w.location.path))
	}
	if err == nil {
		w.step, err = newStep(w.conn, w.namespace, w.now)
	}
	if err != nil {
		return errors.Join(err, w.disconnect())
	}

	w.hasWritten.Store(true)
	return nil
}

// guardIfOpen sets the guard early if this process has the file open, possibly with another library.
func (w *writer) guardIfOpen() (err error) {
	if w.guard == nil {
		w.guard, err = newGuardIfOpen(w.location.path)
	}
	return err
}

// connect opens the connection. At a start it creates the file, unless create is false. The
// contents are not modified until prepareFile.
func (w *writer) connect() (err error) {
	if err := w.files.check(w.location.path); err != nil {
		return err
	}

	if !w.started && !w.noCreate {
		createFile(w.location.path)
	}
	if w.conn, err = connect(&w.location, "mode=rw&_synchronous=FULL"); err != nil {
		return err
	}

	_, err = readFormat(w.conn)
	if err == nil {
		err = makeDurable(w.conn)
	}
	if err == nil && w.file == nil {
		w.file, err = os.Stat(w.location.path)
	}
	if err != nil {
		return errors.Join(err, w.disconnect())
	}
	return nil
}

func (w *writer) disconnect() (err error) {
	if w.step != nil {
		err = w.step.sql.close()
	}
	if w.conn != nil {
		err = errors.Join(err, w.conn.close())
	}
	w.conn = nil
	w.step = nil
	return err
}

func (w *writer) shutDown() error {
	defer close(w.closed)
	if w.guard != nil {
		return w.guard.close(w.disconnect)
	}
	return w.disconnect()
}

// close waits for the current transaction, or until ctx ends, and closes the connection.
func (w *writer) close(ctx context.Context) error {
	// Try without ctx first, so that an idle writer is closed even if ctx has ended.
	select {
	case w.lock <- struct{}{}:
		return w.shutDown() // keep the lock, so that no further transaction starts
	case <-w.closed:
		return nil
	default:
	}

	select {
	case w.lock <- struct{}{}:
		return w.shutDown()
	case <-w.closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("sqlite: close: a transaction is still in progress: %w", context.Cause(ctx))
	}
}
