package core

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/usercode"
)

// This file recognizes the error of a handler that uses the service's context instead of its own, for
// example through a client. That context ends before the machine cancels the handler; see failedByShutdown.

// maxPropagation is how long the cancellation of a service's context may take to reach Run's context,
// which is often a child of the context that the handler uses.
const maxPropagation = 100 * time.Millisecond

// causedByService reports whether the handler's error comes from the end of Run's context. It calls the
// methods of the error, so it runs on the handler's goroutine.
func (e *execution) causedByService(returned *handlerError) (caused bool) {
	service := e.driver.serviceCtx

	usercode.Call(func() {
		if returned.mentions(context.Canceled) {
			select {
			case <-service.Done():
			case <-e.ctx.Done():
			case <-time.After(maxPropagation):
			}
		}
		caused = service.Err() != nil && (returned.mentions(service.Err()) || returned.mentions(context.Cause(service)))
	})
	return caused
}

// mentions reports whether e wraps or quotes target. Some libraries, such as gRPC, keep only the text.
func (e *handlerError) mentions(target error) bool {
	return errors.Is(e.err, target) || strings.Contains(e.text, target.Error())
}
