package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Backend is a claim-only backend on one RabbitMQ stream. Its verbs are safe for
// concurrent use; their errors are classed as package store says.
type Backend struct {
	storekit.Unimplemented

	log  *slog.Logger
	link *link
}

var (
	_ storekit.Backend       = (*Backend)(nil)
	_ storekit.ClaimBatcher  = (*Backend)(nil)
	_ storekit.FinishBatcher = (*Backend)(nil)
	_ storekit.Remover       = (*Backend)(nil)
	_ store.JobsRecaller     = (*Backend)(nil)
)

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return &Backend{log: env.Logger} }

// Info says what the plugin is.
func (b *Backend) Info() storekit.Info { return Info() }

// Configure connects, makes the log if there is none, and reads what is in it.
// A newer format is [store.ErrStoreFormat]; options and a log that don't suit
// are [store.ErrInvalid]; the rest is [store.ErrNotApplied].
func (b *Backend) Configure(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	b.link, err = openLink(ctx, set, b.log)
	return err
}

// Describe says what the store can do, as observed at the start.
func (b *Backend) Describe(context.Context) (store.Description, error) { return b.link.about, nil }

// Close ends the connection. The log stays.
func (b *Backend) Close(context.Context) error {
	if b.link != nil {
		b.link.close()
	}
	return nil
}

// Remove deletes the log of the namespace, also one that no instance could start with. It
// is for [storekit.Remover].
func (b *Backend) Remove(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}
	var (
		l    = link{set: set, name: LogName(set.namespace)}
		errs []error
	)
	for i := range set.nodes {
		s, err := l.dial(ctx, &set.nodes[i])
		if err == nil {
			err = s.onChannel(func(ch *amqp.Channel) error { _, err := ch.QueueDelete(l.name, false, false, false); return err })
			s.conn.Close()
		}
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("rabbitmq: left is the queue %s; remove it by \"rabbitmqctl delete_queue %s\": %w", l.name, l.name, errors.Join(errs...))
}
