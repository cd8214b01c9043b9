package wait

import (
	"context"
	"math/rand/v2"
)

type sourceKey struct{}

// WithSource returns a context for which [NewRand] takes its source from newSource. A test passes
// it to core.Scheduler.Run to repeat the scheduler's random delays.
func WithSource(ctx context.Context, newSource func() rand.Source) context.Context {
	return context.WithValue(ctx, sourceKey{}, newSource)
}

// NewRand returns a generator for random delays, which is not safe for concurrent use. Its seed is
// random, unless ctx comes from [WithSource].
func NewRand(ctx context.Context) *rand.Rand {
	if newSource, ok := ctx.Value(sourceKey{}).(func() rand.Source); ok {
		return rand.New(newSource())
	}
	return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
}
