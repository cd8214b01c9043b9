package rabbitmqstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// classed gives an error a class, unless it has one: [store.ErrNotApplied] for what surely left
// no trace in the log, [store.ErrUnknown] for a record that was sent and did not come back.
func classed(class, err error) error {
	if backend.Classed(err) {
		return err
	}
	return fmt.Errorf("%w: rabbitmq: %w", class, err)
}

// errNoAnswer means that a node timed out, or closed the connection before it sent anything.
var errNoAnswer = errors.New("no answer")

// closedEarly describes a connection that was closed before the broker sent anything, as a
// proxy does while the broker is starting.
func closedEarly(err error) error { return fmt.Errorf("%w: %w", errNoAnswer, err) }

// startError classifies a failure of the first connection. The error matches [store.ErrAway]
// if a node did not respond, unless another node rejected the login.
func startError(err error) error {
	if errors.Is(err, errNoAnswer) && replyOf(err).Code != amqp.AccessRefused {
		return classed(store.ErrAway, err)
	}
	return classed(store.ErrNotApplied, err)
}

// replyOf is what the broker said in an error; it is empty if that is none of the broker's.
func replyOf(err error) *amqp.Error {
	reply, _ := errors.AsType[*amqp.Error](err)
	return cmp.Or(reply, &amqp.Error{})
}

// lacksReplica: the node that we are connected to does not hold the log, or not yet.
func lacksReplica(e *amqp.Error) bool {
	return e.Code == amqp.PreconditionFailed && strings.Contains(e.Reason, "running replica")
}

// errTimeout: a record that was sent did not come back within callTimeout.
var errTimeout = errors.New("the broker did not deliver the record back within callTimeout; look at its load and alarms, or raise callTimeout")

// errBlocked is why nothing is sent while the broker blocks publishers.
func errBlocked(reason string) error {
	return fmt.Errorf("the broker blocks publishers (%s): it is short of memory or disk; see its alarms (rabbitmq-diagnostics alarms)", reason)
}

// explain adds to an error of connecting or of setting up what it means and
// what to do. It names no secret.
func explain(err error, t *target, queue string) error {
	if hint := hintOf(err, t, queue); hint != "" {
		return fmt.Errorf("%w: %s", err, hint)
	}
	return err
}

func hintOf(err error, t *target, queue string) string {
	e := replyOf(err)
	refused := e.Code == amqp.AccessRefused || e.Code == amqp.NotAllowed
	switch text := e.Reason; {
	case strings.Contains(text, "vhost") && strings.Contains(text, "not found"):
		return fmt.Sprintf("there is no vhost %.60q; make it (rabbitmqctl add_vhost) or name another by vhost", t.vhost)
	case refused && strings.Contains(text, "connection limit"):
		return "the broker has as many connections as it may take: raise the limit that it names (rabbitmqctl set_vhost_limits, set_user_limits, or connection_max), or end connections; each plugin needs one"
	case refused && strings.Contains(text, "vhost") && !strings.Contains(text, "access to queue") && !strings.Contains(text, "access to exchange"):
		return fmt.Sprintf("give the user %.60q permissions in the vhost %.60q (rabbitmqctl set_permissions)", t.username, t.vhost)
	case refused && strings.Contains(text, "access to exchange"):
		return fmt.Sprintf("the user %.60q needs the permission write for the exchange amq.default: set_permissions -p %s %s '^anarchon\\.' '^(anarchon\\.|amq\\.default$)' '^anarchon\\.'", t.username, t.vhost, t.username)
	case refused && strings.Contains(text, "access to queue"):
		return fmt.Sprintf("the user %.60q needs the permissions configure and read for the queue %q: set_permissions -p %s %s '^anarchon\\.' '^(anarchon\\.|amq\\.default$)' '^anarchon\\.'", t.username, queue, t.vhost, t.username)
	case refused || errors.Is(e, amqp.ErrSASL):
		return loginHint(t)
	case e.Code == amqp.PreconditionFailed && strings.Contains(text, "x-queue-type"):
		return fmt.Sprintf("a queue %q of another type is there, made by someone else; remove it, or choose another namespace or vhost", queue)
	case lacksReplica(e):
		return fmt.Sprintf("the broker's node that url names has no running replica of the queue %q: name one that has, start the nodes that hold it, or give this node one (rabbitmq-streams add_replica); delete nothing, the claims are still there", queue)
	case e.Code == amqp.PreconditionFailed && strings.Contains(text, "inequivalent arg"):
		return fmt.Sprintf("a queue %q is there that was made in another way; remove it (which forgets its claims), or choose another namespace", queue)
	case e.Code == amqp.InternalError:
		return fmt.Sprintf("the broker fails to open the queue %q; its log says why. If it says stream_not_found, the broker was killed within moments of its first stream and forgot that; stop all instances and delete the queue, which forgets its claims", queue)
	case e.Code == amqp.ResourceLocked:
		return fmt.Sprintf("a queue %q that belongs to another connection alone is there, made by someone else; choose another namespace", queue)
	case e.Code == amqp.FrameError: // the driver's word for the end of a connection within a handshake
		err = io.EOF
	}
	return backend.ConnectHint(err, t.tls != nil)
}

// mayNotRunYet reports whether the broker knows the log and can't read it: it has not
// started it yet, or never will.
func mayNotRunYet(err error) bool {
	var nodes nodeErrors
	if errors.As(err, &nodes) {
		return slices.ContainsFunc(nodes, mayNotRunYet)
	}
	return replyOf(err).Code == amqp.InternalError || lacksReplica(replyOf(err))
}

func loginHint(t *target) string {
	hint := fmt.Sprintf("the broker does not let the user %.60q in; see username and password", t.username)
	if t.username == "guest" && !t.loopback() {
		hint = "the user guest may come from the broker's own host only (loopback_users in rabbitmq.conf); make another user and give username and password"
	} else if t.username == "guest" {
		hint += "; guest may come from the broker's own host only, and to a broker in a container this host is another one (loopback_users in rabbitmq.conf)"
	}
	return hint
}

// overdue classes a call that was given up before anything was sent.
func overdue(ctx context.Context) error {
	return fmt.Errorf("%w: rabbitmq: given up before anything was sent: %w", store.ErrNotApplied, context.Cause(ctx))
}
