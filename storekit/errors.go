package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// errClosed is what a call after Close ends with.
var errClosed = errors.New("the plugin was closed")

// timeoutError is the cause of a context that storekit bounded by itself.
type timeoutError struct{ after time.Duration }

func (e *timeoutError) Error() string {
	return fmt.Sprintf("no answer within %s", store.FormatDuration(e.after))
}

func (e *timeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

// fail makes the error of a call: which plugin, which verb, what it leaves open,
// and why.
func (c *Client) fail(verb string, class, why error) error {
	return c.about(verb, fmt.Errorf("%w: %w", class, why))
}

// about names plugin and verb in an error that has its class.
func (c *Client) about(verb string, err error) error {
	return fmt.Errorf("plugin %s: %s: %w", c.name, verb, err)
}

func allFailed[A any](n int, err error) []store.Result[A] {
	return slices.Repeat([]store.Result[A]{{Err: err}}, n)
}

// errGone says that the plugin is dead and that the call may be made again on the
// next one.
var errGone = errors.New("the plugin is gone")

// unanswered is the error of a call that got no response, but err.
func (c *Client) unanswered(ctx context.Context, g *generation, verb string, changes, sent bool, err error) error {
	class := store.ErrUnknown
	if !sent {
		class = store.ErrNotApplied
	}
	switch code := status.Code(err); {
	case expired(ctx, err):
		if sent {
			c.probe(g)
		}
		return c.fail(verb, class, context.Cause(ctx))
	case code == codes.Unimplemented:
		return c.fail(verb, store.ErrUnsupported, errors.New("the plugin does not know this call"))
	case (code == codes.Unavailable || code == codes.Canceled) && g.waitEnded():
		// Canceled, while our context is not over: the connection was closed under the
		// call when the plugin's end was noticed.
		if !sent || !changes {
			return c.fail(verb, class, errGone)
		}
		return c.fail(verb, class, errors.New(g.proc.obituary()))
	case code == codes.Unavailable && !sent:
		// The process lives and can't be reached, for instance because its socket was
		// removed: another one can.
		g.log.queue.say(slog.LevelError, "the plugin can't be reached and is killed", "error", g.log.scrub(err.Error()))
		g.proc.killFor("it could not be reached and was killed")
		select {
		case <-g.proc.done:
			return c.fail(verb, class, errGone)
		case <-ctx.Done():
			return c.fail(verb, class, context.Cause(ctx))
		}
	}
	return c.fail(verb, class, errors.New(wire.CutMessage(g.log.scrub(err.Error()))))
}

// expired reports whether a call failed because its context is over. The timers of
// gRPC and of the plugin may be a little faster than the context's own; the
// context, which knows why, is then waited for.
func expired(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return true
	}
	deadline, ok := ctx.Deadline()
	if !ok || status.Code(err) != codes.DeadlineExceeded || time.Until(deadline) > time.Second {
		return false
	}
	<-ctx.Done()
	return true
}

// broken is the error for an answer that breaks the protocol: what the plugin did
// is then not known.
func (c *Client) broken(verb string, err error) error {
	return c.fail(verb, store.ErrUnknown, fmt.Errorf("the plugin breaks the protocol: %v", err)) // its class would contradict ours
}

// openError is why a plugin did not open its store. Its class stays, but not the words
// for it: whoever opens a store made no request, and asked for nothing that could have
// been applied.
func openError(err error) error {
	text := err.Error()
	for _, class := range []error{store.ErrAway, store.ErrInvalid, store.ErrNotApplied, store.ErrUnknown} {
		text = strings.TrimPrefix(text, class.Error()+": ")
	}
	return wire.Saying("configure: "+text, err)
}

// isAway reports whether a backend could not open its store because that can't be reached:
// it says so, or the network does.
func isAway(err error) bool {
	var name *net.DNSError
	var network *net.OpError
	switch {
	case errors.Is(err, store.ErrAway):
		return true
	case errors.Is(err, store.ErrInvalid):
		return false
	}
	return isStarting(err) || errors.As(err, &name) || errors.As(err, &network) && network.Op == "dial" ||
		errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// isStarting reports whether a server answered that it does not serve anybody yet. Drivers
// tell it apart by a method, and this package has none of them.
func isStarting(err error) bool {
	var postgres interface{ SQLState() string }
	var redis interface {
		error
		RedisError()
	}
	return errors.As(err, &postgres) && postgres.SQLState() == "57P03" || // cannot_connect_now
		errors.As(err, &redis) && strings.HasPrefix(redis.Error(), "LOADING ")
}

// awayError is why a store could not be opened that may be there later. It says no more than
// the error in it.
func awayError(err error) error { return wire.Saying(err.Error(), store.ErrAway, err) }
