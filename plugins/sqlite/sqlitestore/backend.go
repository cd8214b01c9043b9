package sqlitestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Backend is a lease backend on one SQLite file. Its verbs are safe for
// concurrent use; their errors are classed as package store says.
type Backend struct {
	storekit.Unimplemented

	source
	fsType func(dir string) (filesystem, error) // tells the file system
	write  *writer
	read   *reader
	about  store.Description

	renewals renewalMonitor
}

var (
	_ storekit.Backend          = (*Backend)(nil)
	_ storekit.ClaimBatcher     = (*Backend)(nil)
	_ storekit.HeartbeatBatcher = (*Backend)(nil)
	_ storekit.FinishBatcher    = (*Backend)(nil)
	_ storekit.Remover          = (*Backend)(nil)
	_ store.JobsRecaller        = (*Backend)(nil)
	_ store.Pauser              = (*Backend)(nil)
)

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return newBackend(env) }

func newBackend(env storekit.Env) *Backend {
	return &Backend{source: source{now: storeNow}, fsType: statFilesystem, renewals: renewalMonitor{logger: cmp.Or(env.Logger, slog.New(slog.DiscardHandler))}}
}

// Info says what the plugin is.
func (b *Backend) Info() storekit.Info { return Info() }

// source is what writer and reader have in common. It is fixed once the backend is configured.
type source struct {
	settings
	location location
	now      string // SQL of the store's clock
}

// settings are the options, checked.
type settings struct {
	path      string
	namespace string
	busy      time.Duration
	noCreate  bool // the file is not made, and nothing in it is changed before the first transaction
}

// Configure opens the file, and makes it and its tables if they are not there.
// It waits for locks at most busyTimeout. A newer format is
// [store.ErrStoreFormat]; a path that can't do is [store.ErrInvalid]; the rest
// is [store.ErrNotApplied].
func (b *Backend) Configure(ctx context.Context, cfg storekit.Config) error {
	set := settings{
		path:      cfg.String("path"),
		namespace: cfg.String("namespace"),
		busy:      cfg.Duration("busyTimeout"),
		noCreate:  !cfg.Bool("create"),
	}
	if err := store.CheckName("namespace", set.namespace); err != nil {
		return err
	}
	return b.open(ctx, set)
}

func (b *Backend) open(ctx context.Context, set settings) (err error) {
	b.settings = set
	if b.location, err = locate(set.path, b.fsType); err != nil {
		return err
	}
	l, w, r := &b.location, &writer{source: &b.source, turn: make(chan struct{}, 1)}, &reader{source: &b.source}
	err = whileBusy(ctx, set.busy, func() error {
		// The first connection would reset shared memory that another library has mapped.
		if err := w.guardIfOpen(); err != nil {
			return err
		}
		if err := peek(l, !set.noCreate); err != nil {
			return err
		}
		if err := checkCompanions(l); err != nil {
			return err
		}
		return w.connect()
	})
	if err == nil {
		err = whileBusy(ctx, set.busy, w.guardIfOpen)
	}
	if err == nil {
		err = checkOneLibrary(l.path)
	}
	if !set.noCreate && err == nil {
		err = whileBusy(ctx, set.busy, w.ready)
	} else if set.noCreate && l.freeze(err) {
		err = w.connect()
	}
	if err == nil {
		err = whileBusy(ctx, set.busy, r.open)
	}
	if err == nil {
		b.about, err = describe(w.conn, l, set)
	}
	if err != nil {
		err, busy := errs.NotApplied("open "+l.path, errors.Join(err, r.close(), w.close(ctx))), isBusy(err)
		if busy {
			return fmt.Errorf("%w: %w", store.ErrAway, err)
		}
		return err
	}
	b.write, b.read = w, r
	return nil
}

// Describe says what the store can do, as observed at the start.
func (b *Backend) Describe(context.Context) (store.Description, error) { return b.about, nil }

// Close gives the file back. The last one to close it folds the write-ahead log
// into it.
func (b *Backend) Close(ctx context.Context) error {
	if b.write == nil {
		return nil
	}
	// The reader first: a read-only connection can't fold the log.
	return errors.Join(b.read.close(), b.write.close(ctx))
}

// Remove deletes the jobs of the namespace and their attempts; the file stays. It is for
// [storekit.Remover].
func (b *Backend) Remove(ctx context.Context, cfg storekit.Config) error {
	if err := b.Configure(ctx, cfg); err != nil {
		return err
	}
	return b.write.transact(ctx, func(*step) error {
		for _, statement := range []string{
			"DELETE FROM anarchon_attempt WHERE job IN (SELECT id FROM anarchon_job WHERE namespace = ?)",
			"DELETE FROM anarchon_job WHERE namespace = ?",
			"DELETE FROM anarchon_pause WHERE namespace = ?",
		} {
			if _, err := b.write.conn.ExecContext(ctx, statement, []byte(b.namespace)); err != nil {
				return fmt.Errorf("left is the namespace %q in %s: %w", b.namespace, b.path, err)
			}
		}
		return nil
	})
}
