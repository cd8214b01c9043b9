package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/storekit"
)

// rabbitBackend is a claim-only backend on one RabbitMQ stream. Its operations are safe for concurrent
// use, and their errors are classified as described in package store.
type rabbitBackend struct {
	storekit.Unimplemented

	log  *slog.Logger
	link *link
}

var (
	_ storekit.Backend       = (*rabbitBackend)(nil)
	_ storekit.ClaimBatcher  = (*rabbitBackend)(nil)
	_ storekit.FinishBatcher = (*rabbitBackend)(nil)
	_ storekit.Remover       = (*rabbitBackend)(nil)
	_ store.JobsRecaller     = (*rabbitBackend)(nil)
)

// New returns an unconfigured backend. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend { return &rabbitBackend{log: env.Logger} }

// Info returns the plugin's name, version and options.
func (b *rabbitBackend) Info() storekit.Info { return Info() }

// Configure connects, creates the log if it does not exist, and reads its contents. The error
// matches [store.ErrStoreFormat] if the log's format is too new, [store.ErrInvalid] if the options
// are invalid or conflict with the log, and [store.ErrNotApplied] otherwise.
func (b *rabbitBackend) Configure(ctx context.Context, cfg storekit.Config) error {
	set, err := readSettings(cfg)
	if err != nil {
		return err
	}

	// The host stops waiting at the deadline, so give up earlier, or it never receives the cause.
	if deadline, ok := ctx.Deadline(); ok {
		margin := min(time.Until(deadline)/10, time.Second)
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, deadline.Add(-margin), errStartTimeout)
		defer cancel()
	}

	b.link, err = openLink(ctx, set, b.log)
	return err
}

// Describe returns the store's capabilities and settings as observed by Configure.
func (b *rabbitBackend) Describe(context.Context) (store.Description, error) {
	return b.link.description, nil
}

// Close closes the connection. It does not delete the log.
func (b *rabbitBackend) Close(context.Context) error {
	if b.link != nil {
		b.link.close()
	}
	return nil
}

// Remove deletes the namespace's log, even if Configure would reject that log. It implements
// [storekit.Remover].
func (b *rabbitBackend) Remove(ctx context.Context, cfg storekit.Config) error {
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
			err = s.onChannel(func(ch *amqp.Channel) error {
				_, err := ch.QueueDelete(l.name, false /* ifUnused */, false /* ifEmpty */, false /* noWait */)
				return err
			})
			s.conn.Close()
		}
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}

	return fmt.Errorf("rabbitmq: could not delete the queue %s: %w; remove it with:\n\trabbitmqctl delete_queue -p %s %[1]s",
		l.name, errors.Join(errs...), textutil.ShellWord(set.nodes[0].vhost))
}
