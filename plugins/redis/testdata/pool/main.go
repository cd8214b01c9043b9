// Command pool is a plugin whose backend comes from redisstore.FromClient. It lets the conformance
// suite test that form, on a client with the driver's default options.
package main

import (
	"context"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

func main() {
	logging.Disable()
	storekit.Serve(func(env storekit.Env) storekit.Backend { return &service{env: env} })
}

// redisBackend has the optional calls of the backend that FromClient returns.
type redisBackend interface {
	storekit.Backend
	storekit.ClaimBatcher
	storekit.HeartbeatBatcher
	storekit.FinishBatcher
	storekit.Remover
	store.JobsRecaller
	store.Pauser
	store.Controller
	store.Pruner
}

type service struct {
	redisBackend // set by connect
	env          storekit.Env
	client       *redis.Client
}

func (*service) Info() storekit.Info {
	info := redisstore.Info()
	info.Options = slices.DeleteFunc(info.Options, func(o storekit.Option) bool {
		return !slices.Contains([]string{"url", "namespace", "strategy", "create"}, o.Name)
	})
	return info
}

// connect creates the client and the backend, and returns the backend's configuration.
func (s *service) connect(cfg storekit.Config) (storekit.Config, error) {
	options, err := redis.ParseURL(cfg.String("url"))
	if err != nil {
		return cfg, backend.Invalid("url is not a Redis URL; use redis://host:port")
	}

	s.client = redis.NewClient(options)
	newBackend := redisstore.FromClient(s.client)
	s.redisBackend = newBackend(s.env).(redisBackend)
	return storekit.ReadConfig(s.redisBackend.Info().Options, map[string]any{
		"namespace": cfg.String("namespace"), "strategy": cfg.String("strategy"), "create": cfg.Bool("create"),
	})
}

func (s *service) Configure(ctx context.Context, cfg storekit.Config) error {
	cfg, err := s.connect(cfg)
	if err != nil {
		return err
	}
	return s.redisBackend.Configure(ctx, cfg)
}

func (s *service) Remove(ctx context.Context, cfg storekit.Config) error {
	cfg, err := s.connect(cfg)
	if err != nil {
		return err
	}
	return s.redisBackend.Remove(ctx, cfg)
}

func (s *service) Close(ctx context.Context) error {
	if s.client == nil {
		return nil
	}
	return errors.Join(s.redisBackend.Close(ctx), s.client.Close())
}
