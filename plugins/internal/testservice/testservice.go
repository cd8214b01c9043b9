// Package testservice is test support. It serves a backend through storekit.Plugin.InProcess, as a
// service that embeds the backend does, so that the conformance suite can test that mode.
package testservice

import (
	"context"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Setup returns the in-process plugin for the suite's options. Any pool that it opens lives until
// the process exits.
type Setup func(storekit.Config) (storekit.Plugin, error)

// Serve runs a plugin process that reports info and forwards all calls to the plugin from setup.
func Serve(info storekit.Info, setup Setup) {
	storekit.Serve(func(env storekit.Env) storekit.Backend { return &service{env: env, info: info, setup: setup} })
}

// unimplemented adds a level of embedding, so that the client's methods take precedence.
type unimplemented struct{ storekit.Unimplemented }

type service struct {
	unimplemented
	*storekit.Client // set by Configure
	env              storekit.Env
	info             storekit.Info
	setup            Setup
}

func (s *service) Info() storekit.Info { return s.info }

func (s *service) Configure(ctx context.Context, cfg storekit.Config) error {
	plugin, err := s.setup(cfg)
	if err != nil {
		return err
	}

	plugin.Logger = s.env.Logger
	s.Client, err = storekit.Open(ctx, plugin)
	return err
}

func (s *service) Close(context.Context) error {
	if s.Client == nil {
		return nil
	}
	return s.Client.Close()
}

func (s *service) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return sendConcurrently(ctx, qs, s.Claim)
}

func (s *service) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return sendConcurrently(ctx, qs, s.Heartbeat)
}

func (s *service) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return sendConcurrently(ctx, qs, s.Finish)
}

// sendConcurrently sends the requests concurrently, like a service whose jobs are due at the same time.
func sendConcurrently[Q, A any](ctx context.Context, qs []Q, send func(context.Context, Q) (A, error)) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	var all sync.WaitGroup
	for i, q := range qs {
		all.Go(func() { results[i].Answer, results[i].Err = send(ctx, q) })
	}
	all.Wait()
	return results
}
