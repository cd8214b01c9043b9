package natsstore

import (
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// The strategies, as the option spells them.
const (
	strategyClaims = "claims"
	strategyLease  = "lease"
)

var strategies = []string{strategyClaims, strategyLease}

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return &chosen{newClaims(env), env} }

// chosen is the backend of the strategy that the options name: a claim-only one until they
// are known.
type chosen struct {
	storekit.Backend
	env storekit.Env
}

var (
	_ storekit.ClaimBatcher     = (*chosen)(nil)
	_ storekit.HeartbeatBatcher = (*chosen)(nil)
	_ storekit.FinishBatcher    = (*chosen)(nil)
	_ storekit.Remover          = (*chosen)(nil)
	_ store.JobsRecaller        = (*chosen)(nil)
	_ store.Pauser              = (*chosen)(nil)
)

// Info says what the plugin is, at any time.
func (*chosen) Info() storekit.Info { return Info() }

// Configure starts the strategy that is asked for. Who only looks is served by the one that
// is there.
func (c *chosen) Configure(ctx context.Context, cfg storekit.Config) error {
	var b, other storekit.Backend = newClaims(c.env), Lease(c.env.Logger).New(c.env)
	if cfg.String("strategy") == strategyLease {
		b, other = other, b
	}
	err := b.Configure(ctx, cfg)
	if errors.Is(err, errNothingThere) && other.Configure(ctx, cfg) == nil {
		b, err = other, nil
	}
	if err == nil {
		c.Backend = b
	}
	return err
}

// Remove removes the streams of the namespace, whatever its strategy.
func (c *chosen) Remove(ctx context.Context, cfg storekit.Config) error {
	return newClaims(c.env).Remove(ctx, cfg)
}

func (c *chosen) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return c.Backend.(storekit.ClaimBatcher).ClaimBatch(ctx, qs)
}

func (c *chosen) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	if b, ok := c.Backend.(storekit.HeartbeatBatcher); ok {
		return b.HeartbeatBatch(ctx, qs)
	}
	return allFailed(make([]store.Result[store.HeartbeatAnswer], len(qs)), store.ErrUnsupported)
}

func (c *chosen) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return c.Backend.(storekit.FinishBatcher).FinishBatch(ctx, qs)
}

// Jobs recalls what is known of jobs.
func (c *chosen) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	return store.Jobs(ctx, c.Backend, q)
}

// Pause pauses a job, where there are leases.
func (c *chosen) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	return store.SetPause(ctx, c.Backend, q)
}
