package redisstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
)

// Backend is a backend on one namespace of a Redis or Valkey. Its verbs are safe
// for concurrent use; their errors are classed as package store says.
type Backend struct {
	storekit.Unimplemented

	log      *slog.Logger
	clock    string // the scripts' part that reads the clock
	time     []any  // the command that does
	settings settings
	keys     keyspace
	pools    pools
	strategy *strategy
	scripts  struct{ setup, record, rights, open *script }
	refused  string // why an instance with these options can't start, while we only look
	confirm  *confirmer
	names    jobNames
	about    store.Description

	seedTimeout time.Duration // see seedWarnings
}

var (
	_ storekit.Backend          = (*Backend)(nil)
	_ storekit.ClaimBatcher     = (*Backend)(nil)
	_ storekit.HeartbeatBatcher = (*Backend)(nil)
	_ storekit.Remover          = (*Backend)(nil)
	_ store.JobsRecaller        = (*Backend)(nil)
	_ store.Pauser              = (*Backend)(nil)
	_ storekit.FinishBatcher    = (*Backend)(nil)
)

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return newBackend(env) }

func newBackend(env storekit.Env) *Backend {
	return &Backend{log: env.Logger, clock: luaPart("clock"), time: []any{"time"}, seedTimeout: seedTimeout}
}

// Info says what the plugin is.
func (b *Backend) Info() storekit.Info { return Info() }

// Configure connects, looks if the server is one to rely on, and records what
// the namespace holds if it is new. It takes at most dialTimeout and callTimeout
// together. A newer format is [store.ErrStoreFormat]; options that can't do are
// [store.ErrInvalid]; the rest is [store.ErrNotApplied].
func (b *Backend) Configure(ctx context.Context, cfg storekit.Config) error {
	quiet()
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	return b.start(ctx, set)
}

func (b *Backend) start(ctx context.Context, set settings) error {
	b.settings, b.keys = set, newKeyspace(set.namespace)
	b.makeScripts()
	b.confirm = &confirmer{replicas: set.waitReplicas, timeout: set.waitTimeout, log: b.log}

	ctx, cancel := context.WithTimeout(ctx, set.dialTimeout+set.callTimeout)
	defer cancel()
	b.pools = newPools(&b.settings, b.keys.meta())
	if err := b.prepare(ctx); err != nil {
		err = b.settings.explainRight(errs.Connect("connect to "+set.target.String(), err, set.target.tls != nil))
		return errors.Join(err, b.pools.close())
	}
	return nil
}

// makeScripts needs settings and keys.
func (b *Backend) makeScripts() {
	b.strategy = newStrategy(&b.settings, b.keys, b.clock)
	b.scripts.setup = newScript(b.clock, flagsAllowOOM, "setup", "record")
	b.scripts.record = newScript(b.clock, flagsNoWrites, "record")
	b.scripts.rights = newScript(b.clock, flagsNoWrites, "rights")
	b.scripts.open = newScript(b.clock, flagsNoWrites, "clock", "numbers", "open")
}

// prepare looks before it writes: a server that is refused is not touched.
func (b *Backend) prepare(ctx context.Context) error {
	if err := b.pools.explore(ctx); err != nil {
		return err
	}
	srv, err := b.observe(ctx)
	if err != nil {
		return err
	}
	steps := []func(context.Context) error{b.checkRights, b.setUp}
	if !b.settings.create {
		steps = []func(context.Context) error{b.look, b.checkRights}
	}
	if err := srv.judge(&b.settings); err != nil {
		return err
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			if empty, ok := errors.AsType[*emptystore.Error](err); ok {
				b.describeEmpty(ctx, srv, empty)
			}
			return err
		}
	}
	b.about = b.describe(srv)
	b.about.Warnings = append(b.about.Warnings, b.pools.dialer.seedWarnings(ctx, b.seedTimeout)...)
	return nil
}

// describeEmpty adds to the refusal of an unused namespace what a service would find on the
// server. Missing permissions are only a warning, because the user may be a read-only one.
func (b *Backend) describeEmpty(ctx context.Context, srv *server, empty *emptystore.Error) {
	empty.Description = b.describe(srv)
	service := b.settings
	service.create = true
	if err := b.checkRightsFor(ctx, &service); err != nil {
		empty.Description.Warnings = append(empty.Description.Warnings, "this user cannot run jobs: "+strings.TrimPrefix(err.Error(), refuse("").Error()))
	}
	if b.strategy.kind == store.KindLease {
		empty.ReadClock(func() (int64, error) {
			answer, err := b.Unfinished(ctx, store.UnfinishedRequest{})
			return answer.Now, err
		})
	}
}

func (b *Backend) describe(srv *server) store.Description {
	set := &b.settings
	d := store.Description{
		Kind: b.strategy.kind, Strategy: set.strategy, Memory: set.memory(), Clock: store.ClockStore, Fenced: true, History: true,
		Product: srv.product(), Format: Format,
		Warnings: srv.warnings(set),
		Settings: []store.Setting{{Name: "server", Value: set.target.String()}, {Name: "namespace", Value: set.namespace}},
	}
	if b.refused != "" {
		d.Warnings = append(d.Warnings, emptystore.CannotStart+b.refused)
	}
	d.Settings = slices.Concat(d.Settings, set.memorySettings(), srv.observed())
	return d
}

// Describe says what the store can do, as observed at the start.
func (b *Backend) Describe(context.Context) (store.Description, error) { return b.about, nil }

// Remove deletes the keys of the namespace, a few at a time. It is for [storekit.Remover].
func (b *Backend) Remove(ctx context.Context, cfg storekit.Config) error {
	if err := b.Configure(ctx, cfg); err != nil {
		return err
	}
	unlink := func(c *redis.Client, keys []string) error { return c.Unlink(ctx, keys...).Err() }
	if err := b.pools.claims.scan(ctx, string(b.keys), unlink); err != nil {
		return fmt.Errorf("redis: left are keys that begin with %[1]s; remove them by \"redis-cli --scan --pattern '%[1]s*' | xargs redis-cli unlink\", as a user who may run SCAN and UNLINK: %[2]w", b.keys, err)
	}
	return nil
}

// Close gives the connections back.
func (b *Backend) Close(context.Context) error {
	if b.pools.claims == nil {
		return nil
	}
	return b.pools.close()
}
