package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Backend is a lease backend on a PostgreSQL database. Its verbs are safe for
// concurrent use; their errors are classed as package store says.
type Backend struct {
	storekit.Unimplemented

	now    string // SQL of the store's clock
	set    settings
	fewest int // items that go to a function for many; 0: the constant

	log               *slog.Logger
	hostCheckInterval time.Duration
	stopHostChecks    func() // nil unless the url names several hosts

	schema  atomic.Pointer[schema] // as it was last looked at
	looking sync.Mutex

	claims   *caller // claims and recalls
	renewals *caller // heartbeats and finishes, which must not wait for claims
}

var (
	_ storekit.Backend          = (*Backend)(nil)
	_ storekit.ClaimBatcher     = (*Backend)(nil)
	_ storekit.HeartbeatBatcher = (*Backend)(nil)
	_ storekit.FinishBatcher    = (*Backend)(nil)
	_ store.JobsRecaller        = (*Backend)(nil)
	_ store.Pauser              = (*Backend)(nil)
)

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return newBackend(env) }

func newBackend(env storekit.Env) *Backend {
	b := &Backend{now: storeNow, log: env.Logger, hostCheckInterval: hostCheckInterval}
	b.schema.Store(&schema{}) // until it is configured
	return b
}

// Info says what the plugin is.
func (b *Backend) Info() storekit.Info { return Info() }

// Configure connects, makes the schema and what is in it if they are not there,
// and looks at what safety rests on. A newer format is [store.ErrStoreFormat];
// options that can't do, and a server whose settings can't, are
// [store.ErrInvalid]; the rest is [store.ErrNotApplied].
func (b *Backend) Configure(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	return b.open(ctx, set)
}

func (b *Backend) open(ctx context.Context, set settings) (err error) {
	if set.guard, err = guardHosts(ctx, set, b.log); err != nil {
		return err
	}
	b.set = set
	explicit := &atomic.Bool{}
	claims, err := newPool(set, set.poolSize, 0)
	if err != nil {
		return errs.NotApplied("start", err)
	}
	found, err := b.inspect(ctx, claims, !set.noCreate)
	if err != nil {
		claims.Close()
		return err
	}
	renewals, err := newPool(set, set.heartbeatPoolSize, 1)
	if err != nil {
		claims.Close()
		return errs.NotApplied("start", err)
	}
	b.schema.Store(found)
	b.claims = &caller{claims, set.callTimeout, explicit}
	b.renewals = &caller{renewals, set.callTimeout, explicit}
	if set.guard != nil {
		b.stopHostChecks = set.guard.monitor(set, b.hostCheckInterval)
	}
	return nil
}

// Describe says what the store can do, as observed at the start, or when the schema was
// last looked at.
func (b *Backend) Describe(context.Context) (store.Description, error) {
	return b.schema.Load().about, nil
}

func (b *Backend) namespace() []byte { return []byte(b.set.namespace) }

// Close gives the connections back. It waits for calls under way, at most as
// long as ctx.
func (b *Backend) Close(ctx context.Context) error {
	if b.claims == nil {
		return nil
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if b.stopHostChecks != nil {
			b.stopHostChecks()
		}
		b.claims.pool.Close()
		b.renewals.pool.Close()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return errors.Join(store.ErrUnknown, fmt.Errorf("postgres: close: calls are still under way: %w", context.Cause(ctx)))
	}
}
