package core

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// jobHandlerKey is the context key of the job's own handler. Passing that handler in the context
// lets all jobs share one middleware chain, so that middleware costs no memory per job.
type jobHandlerKey struct{}

var errContextReplaced = errors.New("core: a middleware replaced the handler's context, " +
	"so the job's handler was not called; pass on the context, or one derived from it")

// chainMiddleware wraps callJobHandler in the middleware. It returns nil if there is no middleware.
func chainMiddleware(middleware []func(Handler) Handler) (Handler, error) {
	if len(middleware) == 0 {
		return nil, nil
	}

	chain := Handler(callJobHandler)
	for i, wrap := range slices.Backward(middleware) {
		if wrap == nil {
			return nil, fmt.Errorf("Options.Middleware[%d] is nil; remove it from the list", i)
		}
		chain = wrap(chain)
		if chain == nil {
			return nil, fmt.Errorf("Options.Middleware[%d] returned a nil handler; to do nothing, it must return its argument", i)
		}
	}
	return chain, nil
}

// callJobHandler is the innermost handler of the middleware chain.
func callJobHandler(ctx context.Context, run Run) error {
	h, ok := ctx.Value(jobHandlerKey{}).(Handler)
	if !ok {
		return Permanent(errContextReplaced)
	}
	return h(ctx, run)
}
