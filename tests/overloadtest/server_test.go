package overloadtest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/storekit"
)

// What a row adds to the cost of a call, in calls. The proportions are roughly those of PostgreSQL.
const (
	writtenRow  = 0.05
	returnedRow = 0.01
	readName    = 0.001
)

// server is a store that processes one call at a time. It is also the backend of every instance. A read
// returns the state at its arrival, so it does not show the grants that are queued before it.
type server struct {
	*model.Store
	defaults

	life   context.Context
	busy   chan struct{} // holds a value while a call is processed
	cost   atomic.Int64  // of a call without rows, in nanoseconds
	claims atomic.Int64
}

// defaults adds a level of embedding, so that the methods of model.Store take precedence.
type defaults struct{ storekit.Unimplemented }

func newServer(life context.Context) *server {
	return &server{Store: model.New(model.Options{}), life: life, busy: make(chan struct{}, 1)}
}

func (s *server) setCost(d time.Duration) { s.cost.Store(int64(d)) }

// process queues a call whose rows add the given cost, and waits for the call or for ctx. As on a real
// server, the call is applied even if its caller has given up.
func (s *server) process(ctx context.Context, rows float64, apply func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.busy <- struct{}{}
		defer func() { <-s.busy }()

		select {
		case <-time.After(time.Duration((1 + rows) * float64(s.cost.Load()))):
		case <-s.life.Done():
		}
		apply()
	}()

	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func write[Q, A any](ctx context.Context, s *server, call func(context.Context, Q) (A, error), reqs []Q) []store.Result[A] {
	reqs = slices.Clone(reqs)
	results := make([]store.Result[A], len(reqs))
	err := s.process(ctx, writtenRow*float64(len(reqs)), func() {
		for i, req := range reqs {
			results[i].Answer, results[i].Err = call(context.Background(), req)
		}
	})
	if err != nil {
		return slices.Repeat([]store.Result[A]{{Err: err}}, len(reqs))
	}
	return results
}

func (s *server) ClaimBatch(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	s.claims.Add(int64(len(reqs)))
	return write(ctx, s, s.Claim, reqs)
}

func (s *server) HeartbeatBatch(ctx context.Context, reqs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return write(ctx, s, s.Heartbeat, reqs)
}

func (s *server) FinishBatch(ctx context.Context, reqs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return write(ctx, s, s.Finish, reqs)
}

func (s *server) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ans, err := s.Store.Unfinished(ctx, req)
	if err != nil {
		return ans, err
	}
	return ans, s.process(ctx, returnedRow*float64(len(ans.Runs)), func() {})
}

func (s *server) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	ans, err := s.Store.Jobs(ctx, req)
	if err != nil {
		return ans, err
	}

	perName := returnedRow
	if req.OpenSlot != 0 {
		perName = readName
	}
	return ans, s.process(ctx, perName*float64(len(req.Jobs)), func() {})
}

func (s *server) Info() storekit.Info { return storekit.Info{Name: "limited", Version: "1.0.0"} }

func (s *server) Configure(context.Context, storekit.Config) error { return nil }
func (s *server) Close(context.Context) error                      { return nil }
