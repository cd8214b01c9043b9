package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// errClosed is the cause of a call that is made after Close.
var errClosed = errors.New("the plugin was closed")

// timeoutError is the cause of a context that expired after Plugin.CallTimeout.
type timeoutError struct{ after time.Duration }

func (e *timeoutError) Error() string {
	return fmt.Sprintf("no answer within %s", store.FormatDuration(e.after))
}

func (e *timeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

// callError returns an error with the plugin's name, the verb, the error class and the cause.
func (c *Client) callError(verb string, class, why error) error {
	return c.annotate(verb, fmt.Errorf("%w: %w", class, why))
}

// annotate adds the plugin's name and the verb to an error that already has a class.
func (c *Client) annotate(verb string, err error) error {
	return fmt.Errorf("plugin %s: %s: %w", c.name, verb, err)
}

// errPluginGone means that the plugin's process has exited and that the call can safely be retried
// on the next process.
var errPluginGone = errors.New(transient.PluginGone)

// classifyTransportError returns the error for a call that failed with err instead of receiving a
// response. It kills the plugin if it is running but unreachable. mutates means that the call has
// side effects, and sent that the plugin may have received it.
func (c *Client) classifyTransportError(ctx context.Context, g *generation, verb string, mutates, sent bool, err error) error {
	class := store.ErrUnknown
	if !sent {
		class = store.ErrNotApplied
	}

	switch code := status.Code(err); {
	case expired(ctx, err):
		if sent {
			c.checkHealth(g)
		}
		return c.callError(verb, class, context.Cause(ctx))
	case code == codes.Unimplemented:
		return c.callError(verb, store.ErrUnsupported, errors.New("the plugin does not implement this call"))
	case (code == codes.Unavailable || code == codes.Canceled) && g.waitEnded():
		// Canceled although ctx is still live means that the host closed the connection after it
		// noticed the plugin's exit.
		if !sent || !mutates {
			return c.callError(verb, class, errPluginGone)
		}
		return c.callError(verb, class, errors.New(g.proc.DescribeExit()))
	case code == codes.Unavailable && !sent:
		// The process is alive but unreachable, for example because its socket was removed. A new
		// process gets a new socket.
		g.log.LogHost(slog.LevelError, "killing unreachable plugin; check that no temporary-file cleaner removes its socket", "error", g.log.Scrub(err.Error()))
		g.proc.KillFor("killed because it could not be reached")
		select {
		case <-g.proc.Done():
			return c.callError(verb, class, errPluginGone)
		case <-ctx.Done():
			return c.callError(verb, class, context.Cause(ctx))
		}
	}

	message := wire.CutMessage(g.log.Scrub(err.Error()))
	return c.callError(verb, class, errors.New(message))
}

// expired reports whether a call failed because ctx is done. The timers of gRPC and of the plugin
// can fire slightly before the context's. In that case expired waits for ctx, so that context.Cause
// is available.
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

// protocolError returns the error for a response that violates the protocol. Its class is
// ErrUnknown because the host cannot know what the plugin did.
func (c *Client) protocolError(verb string, err error) error {
	// Use %v, because err's own class could contradict ErrUnknown.
	return c.callError(verb, store.ErrUnknown, fmt.Errorf("the plugin breaks the protocol: %v", err))
}

// openError returns the error for a failed Configure. The result still matches err's class, but the
// class is removed from the text, because phrases such as "not applied" describe a request and the
// caller of Open made none.
func openError(err error) error {
	text := err.Error()
	for _, class := range []error{store.ErrUnavailable, store.ErrInvalid, store.ErrNotApplied, store.ErrUnknown} {
		text = strings.TrimPrefix(text, class.Error()+": ")
	}
	return wire.WithMessage("configure: "+text, err)
}

// unavailableError returns an error with the text of err that also matches store.ErrUnavailable.
func unavailableError(err error) error {
	return wire.WithMessage(err.Error(), store.ErrUnavailable, err)
}
