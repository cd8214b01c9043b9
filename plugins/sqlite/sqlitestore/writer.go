package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
)

// writer owns the one connection that writes, and runs one transaction at a
// time on it. It is safe for concurrent use.
type writer struct {
	*source
	turn chan struct{}
	used atomic.Bool // it is ready for transactions, or was

	// Used by the holder of the turn only. conn is nil after a failure that
	// leaves the connection's state in doubt; the next transaction reconnects.
	conn *connection
	step *step
	file os.FileInfo // as it was when the connection was made

	guard guard // nil until the file is open in WAL mode; outlives reconnections
}

// transact runs judge inside one transaction that holds the write lock from its
// first read on. An error of judge, or a ctx that is over by then, rolls all
// back: surely not applied. A failed COMMIT is unknown.
func (w *writer) transact(ctx context.Context, judge func(*step) error) (err error) {
	if ctx.Err() != nil {
		return overdue(ctx)
	}
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return overdue(ctx)
	}
	if err := w.begin(ctx); err != nil {
		return errs.NotApplied("begin", err)
	}
	defer w.guard.unlock()
	committed := false
	defer func() {
		if !committed && w.conn.exec("ROLLBACK") != nil { // also when judge panics
			_ = w.disconnect() // which ends the transaction too; the caller has an error to tell already
		}
	}()
	if err := w.checkFile(); err != nil {
		return err
	}
	if err := judge(w.step); err != nil {
		return errs.NotApplied("transaction", err)
	}
	if ctx.Err() != nil {
		return overdue(ctx)
	}
	if err := w.guard.check(); err != nil {
		return errs.NotApplied("transaction", err)
	}
	// From here on nothing may interrupt: a COMMIT is not told what became of it.
	if _, err := w.step.sql["COMMIT"].Exec(); err != nil {
		return errs.Unknown("commit", err)
	}
	committed = true
	return nil
}

func (w *writer) begin(ctx context.Context) error {
	return whileBusy(ctx, w.busy, func() error {
		if err := w.ready(); err != nil {
			return err
		}
		if err := w.guard.lock(); err != nil {
			return err
		}
		_, err := w.step.sql["BEGIN IMMEDIATE"].Exec()
		if err != nil {
			w.guard.unlock()
		}
		return err
	})
}

// checkFile refuses to write a file that has lost its name: other processes
// would be using another one, and both would grant the same slots.
func (w *writer) checkFile() error {
	info, err := os.Stat(w.location.path)
	if err == nil && os.SameFile(info, w.file) {
		return nil
	}
	what := "was replaced by another file"
	if err != nil {
		what = "is gone: " + err.Error()
	}
	return fmt.Errorf("%w: sqlite: %s %s, while in use; stop all instances, put the right file in its place, and start them again", store.ErrNotApplied, w.location.path, what)
}

// ready makes the connection, if there is none, and all that transactions need.
func (w *writer) ready() error {
	if w.conn == nil {
		if err := w.connect(); err != nil {
			return err
		}
	}
	if w.step != nil {
		return nil
	}
	err := prepareFile(w.conn)
	if err == nil && w.guard == nil {
		w.guard, err = newGuard(w.location.path)
	}
	if err == nil {
		err = checkOneLibrary(w.location.path)
	}
	if err == nil {
		w.step, err = newStep(w.conn, w.namespace, w.now)
	}
	if err != nil {
		return errors.Join(err, w.disconnect())
	}
	w.used.Store(true)
	return nil
}

// guardIfOpen sets the guard early if this process has the file open, possibly with another library.
func (w *writer) guardIfOpen() (err error) {
	if w.guard == nil {
		w.guard, err = newGuardIfOpen(w.location.path)
	}
	return err
}

// connect makes the connection, and at the start the file. It changes nothing: see prepareFile.
func (w *writer) connect() (err error) {
	mode := "rw"
	if w.file != nil {
		if err := w.checkFile(); err != nil {
			return err
		}
	} else if !w.noCreate {
		mode = "rwc"
	}
	if w.conn, err = connect(&w.location, "mode="+mode+"&_synchronous=FULL"); err != nil {
		return err
	}
	if _, err = readFormat(w.conn); err == nil {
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
	w.conn, w.step = nil, nil
	return err
}

func (w *writer) shutDown() error {
	if w.guard != nil {
		return w.guard.close(w.disconnect)
	}
	return w.disconnect()
}

// close waits for the transaction under way, at most as long as ctx.
func (w *writer) close(ctx context.Context) error {
	select {
	case w.turn <- struct{}{}:
		return w.shutDown() // the turn is kept: nobody begins again
	default:
	}
	select {
	case w.turn <- struct{}{}:
		return w.shutDown()
	case <-ctx.Done():
		return fmt.Errorf("sqlite: close: a transaction is still under way: %w", context.Cause(ctx))
	}
}
