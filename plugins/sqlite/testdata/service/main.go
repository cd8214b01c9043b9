// Command service is a plugin that runs its backend through storekit.Plugin.InProcess, as a service
// that embeds the backend does. It lets the conformance suite test that mode, including process
// kills. To test another backend, change the factory.
package main

import (
	"context"
	"strings"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

var factory storekit.Factory = sqlitestore.New

func main() {
	storekit.Serve(func(env storekit.Env) storekit.Backend { return &service{env: env} })
}

// unimplemented adds a level of embedding, so that the client's methods take precedence.
type unimplemented struct{ storekit.Unimplemented }

type service struct {
	unimplemented
	*storekit.Client // set by Configure
	env              storekit.Env
}

func (s *service) Info() storekit.Info { return factory(s.env).Info() }

func (s *service) Configure(ctx context.Context, cfg storekit.Config) (err error) {
	options := map[string]any{}
	for _, o := range s.Info().Options {
		switch o.Type {
		case storekit.TypeString:
			options[o.Name] = cfg.String(o.Name)
			if strings.HasPrefix(cfg.String(o.Name), "@") {
				options[o.Name] = "@" + cfg.String(o.Name) // the value is literal, not a file name
			}
		case storekit.TypeInt:
			options[o.Name] = cfg.Int(o.Name)
		case storekit.TypeBool:
			options[o.Name] = cfg.Bool(o.Name)
		case storekit.TypeDuration:
			options[o.Name] = cfg.Duration(o.Name)
		case storekit.TypeStrings:
			options[o.Name] = cfg.Strings(o.Name)
		}
	}
	s.Client, err = storekit.Open(ctx, storekit.Plugin{InProcess: factory, Config: options, Logger: s.env.Logger})
	return err
}

func (s *service) Close(context.Context) error { return s.Client.Close() }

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
