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

// Backend is a lease backend on a PostgreSQL database. Its methods are safe for concurrent use, and
// its errors have the classes that package store defines.
type Backend struct {
	storekit.Unimplemented

	now           string // SQL expression for the store's clock
	set           settings
	bulkThreshold int // overrides minBulkItems in tests if not 0

	log               *slog.Logger
	hostCheckInterval time.Duration
	stopHostChecks    func() // nil unless the url names several hosts

	schema    atomic.Pointer[schema] // the result of the last inspection
	inspectMu sync.Mutex

	claims   *caller // claims, and the calls that are not listed below
	polls    *caller // unfinished runs and single control records; shares the pool of claims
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

// New returns an unconfigured backend. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return newBackend(env) }

func newBackend(env storekit.Env) *Backend {
	b := &Backend{now: storeNow, log: env.Logger, hostCheckInterval: hostCheckInterval}
	b.schema.Store(&schema{}) // placeholder until Configure
	return b
}

// Info returns the plugin's name, version and options.
func (b *Backend) Info() storekit.Info { return Info() }

// Configure connects, creates the schema if it is missing, and checks the server settings that
// correctness depends on. It returns [store.ErrStoreFormat] for a newer format, [store.ErrInvalid]
// for unusable options or server settings, and [store.ErrNotApplied] for all other errors.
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
	b.polls = &caller{pool: claims, timeout: set.callTimeout, explicit: explicit}
	b.claims = b.polls.withReserve()
	b.renewals = &caller{pool: renewals, timeout: set.callTimeout, explicit: explicit}
	if set.guard != nil {
		b.stopHostChecks = set.guard.monitor(b.hostCheckInterval)
	}
	return nil
}

// Describe returns the store's capabilities and settings, as of the last inspection of the schema.
func (b *Backend) Describe(context.Context) (store.Description, error) {
	return b.schema.Load().description, nil
}

func (b *Backend) namespace() []byte { return []byte(b.set.namespace) }

// Close closes the connections. It waits for calls in flight until ctx is done.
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
		return errors.Join(store.ErrUnknown, fmt.Errorf("postgres: close: calls are still in flight: %w", context.Cause(ctx)))
	}
}
