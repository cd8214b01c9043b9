package rabbitmqstore

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/storekit"
)

// requireUsable waits until a running backend grants a slot. A newly opened backend must then refuse
// that slot and grant another. The running backend goes first, because the new one might repair
// the store.
func requireUsable(t *testing.T, when string, running store.Store, o options) {
	t.Helper()
	job := unique("usable")
	if a := await.Answer(t, running.Claim, claimOf(job, 1)); a.Verdict != store.VerdictWon {
		t.Fatalf("%s: claim by the running backend = %+v; want a grant", when, a)
	}

	var opened *rabbitBackend
	await.Success(t, "a new backend to open "+when, func() (err error) {
		opened, _, err = configure(t, o)
		if err != nil && !errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("%s: the running backend works, but a new one fails: %v", when, err)
		}
		return err
	})
	defer opened.Close(context.Background())

	for slot, want := range map[int64]store.Verdict{1: store.VerdictFinished, 2: store.VerdictWon} {
		if a := await.Answer(t, opened.Claim, claimOf(job, slot)); a.Verdict != want {
			t.Fatalf("%s: claim of slot %d by a new backend = %+v; want %v", when, slot, a, want)
		}
	}
}

// TestMaintenanceAndDataLoss drains the broker, and then resets it, which deletes all its data.
func TestMaintenanceAndDataLoss(t *testing.T) {
	c := broker(t)
	o := fresh(t, urlOf(c)).with("callTimeout", "2s")
	running := open(t, o)

	ctl(t, c, "eval", "rabbit_maintenance:drain().")
	waiting, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: o, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler)})
	ctl(t, c, "eval", "rabbit_maintenance:revive().")
	if err != nil {
		t.Fatalf("StartWithoutStore during maintenance: %v", err)
	}
	defer waiting.Close()

	requireUsable(t, "after maintenance", running, o)
	requireUsable(t, "after a start during maintenance", waiting, o)

	for _, command := range []string{"stop_app", "reset", "start_app"} {
		ctl(t, c, command)
	}
	requireUsable(t, "after the loss of the data", running, o)
	shared.since = time.Now() // see killableBroker
}

// TestShortDeadlines checks that the link leaves an unresponsive node although no caller waits for
// as long as callTimeout.
func TestShortDeadlines(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	p := newProxy(t, hostOf(url))
	b := open(t, fresh(t, url).with("url", "amqp://"+p.Addr()).with("callTimeout", "2s"))

	before := p.Accepted()
	p.alive.Store(true)
	p.swallows.Store(true)
	defer p.swallows.Store(false)

	await.Within(t, "a new connection", 2*heartbeat, func() bool { // sooner than missing heartbeats would cause one
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, _ = b.Claim(ctx, claimOf("j", 1))
		return p.Accepted() > before
	})
}

func TestStartErrorClasses(t *testing.T) {
	for _, c := range []struct {
		err         error
		unavailable bool
	}{
		{&amqp.Error{Code: amqp.ConnectionForced, Reason: "CONNECTION_FORCED - Node was put into maintenance mode"}, true},
		{&amqp.Error{Code: amqp.InternalError, Reason: "INTERNAL_ERROR - access to vhost '/' refused for user 'u': vhost '/' is down"}, true},
		{&amqp.Error{
			Code:   amqp.PreconditionFailed,
			Reason: "PRECONDITION_FAILED - queue 'q' in vhost '/' does not have a running replica on the local node",
		}, true},
		{&amqp.Error{Code: amqp.NotFound, Reason: "NOT_FOUND - no queue 'q' in vhost '/'"}, true},
		{amqp.ErrClosed, true},
		{errNoProgress, true},
		{errCancelled, true},
		{handshakeError{amqp.ErrFrame}, false},
		{&amqp.Error{Code: amqp.NotAllowed, Reason: "NOT_ALLOWED - vhost v not found"}, false},
		{&amqp.Error{Code: amqp.PreconditionFailed, Reason: "PRECONDITION_FAILED - inequivalent arg 'x-queue-type'"}, false},
		{errNoLog, false},
	} {
		if err := startError(c.err); errors.Is(err, store.ErrUnavailable) != c.unavailable {
			t.Errorf("startError returned %v; want unavailable to be %v", err, c.unavailable)
		}
	}
}
