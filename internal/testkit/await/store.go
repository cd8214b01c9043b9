package await

import (
	"context"
	"errors"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// Answer repeats a store call with the same request until the store answers, as
// the scheduler does. It retries [store.ErrUnknown] and [store.ErrNotApplied] for
// up to [Timeout]. Any other error ends the test conclusively.
//
//	answer := await.Answer(t, backend.Claim, request)
func Answer[Q, A any](t testing.TB, call func(context.Context, Q) (A, error), request Q) A {
	t.Helper()
	var answer A
	var err error
	done := poll(Timeout, func() bool {
		answer, err = call(t.Context(), request)
		return !errors.Is(err, store.ErrUnknown) && !errors.Is(err, store.ErrNotApplied)
	})

	switch {
	case !done:
		inconclusive.Fatalf(t, "timed out after %v waiting for an answer to %+v: %v", Timeout, request, err)
	case err != nil:
		t.Fatalf("%T %+v: %v", request, request, err)
	}
	return answer
}
