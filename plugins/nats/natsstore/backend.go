package natsstore

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Backend is a claim-only backend on NATS JetStream. Its verbs are safe for
// concurrent use; their errors are classed as package store says. Heartbeat and
// Unfinished are [store.ErrUnsupported].
type Backend struct {
	storekit.Unimplemented

	log      *slog.Logger
	settings settings
	link     *link
	api      *api
	trimmer  *trimmer
	homes    homes
	about    store.Description
}

var (
	_ storekit.Backend       = (*Backend)(nil)
	_ storekit.ClaimBatcher  = (*Backend)(nil)
	_ storekit.FinishBatcher = (*Backend)(nil)
	_ storekit.Remover       = (*Backend)(nil)
	_ store.JobsRecaller     = (*Backend)(nil)
)

func newClaims(env storekit.Env) *Backend { return &Backend{log: env.Logger} }

// Info says what the plugin is.
func (b *Backend) Info() storekit.Info { return Info() }

// Configure connects, makes the two streams of the namespace if they are not
// there, and tries what the verbs need. It fails within 5 s if there is no server,
// and within 20 s in all. A newer format is [store.ErrStoreFormat]; a setting that
// can't be is [store.ErrInvalid]; the rest is [store.ErrNotApplied].
func (b *Backend) Configure(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	if err := b.connect(ctx, set); err != nil {
		return err
	}
	version := b.expectedVersion()
	var h *home
	warning, err := checkServer(version)
	if err == nil {
		h, err = b.setUp(ctx)
	}
	if err == nil {
		version = b.streamVersion(h.claims)
		warning, err = checkServer(version)
	}
	if errors.Is(err, errNothingThere) {
		planned := &home{claims: set.claimsConfig(era(time.Now().UnixMicro())), history: set.historyConfig()}
		d := b.describe(ctx, version, planned)
		if warning != "" {
			d.Warnings = append(d.Warnings, warning)
		}
		err = b.describeEmpty(ctx, err, d, planned.claims, planned.history)
	}
	if err != nil {
		b.link.close()
		return err
	}
	b.homes.now.Store(h)
	if b.about = b.describe(ctx, version, h); warning != "" {
		b.about.Warnings = append(b.about.Warnings, warning)
	}
	b.trimmer = newTrimmer(b.log, func(ctx context.Context, job string, size int) error {
		return b.api.purge(ctx, set.layout.history, jetstream.StreamPurgeRequest{Subject: set.layout.job(job), Keep: uint64(size)})
	})
	return nil
}

// connect is the beginning of a start: the connection, and nothing on it.
func (b *Backend) connect(ctx context.Context, set settings) (err error) {
	b.settings = set
	b.link, err = connect(ctx, b.log, &b.settings)
	b.api = newAPI(b.link, set.domain)
	return err
}

// Describe says what the store can do, as observed at the start.
func (b *Backend) Describe(context.Context) (store.Description, error) { return b.about, nil }

// Close ends the connection.
func (b *Backend) Close(context.Context) error {
	if b.trimmer == nil {
		return nil
	}
	b.trimmer.close()
	b.link.close()
	return nil
}
