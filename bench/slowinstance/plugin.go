package main

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
	_ "github.com/anarchon-go/anarchon/plugins/mysql/embed"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	_ "github.com/anarchon-go/anarchon/plugins/postgres/embed"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	_ "github.com/anarchon-go/anarchon/plugins/redis/embed"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// openPlugin opens the configured backend, in a plugin process unless it borrows a pool.
func openPlugin(ctx context.Context, cfg workload.Config) (*storekit.Client, error) {
	if cfg.IsBorrowed {
		factory, err := borrowPool(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return storekit.Open(ctx, storekit.Plugin{InProcess: factory, Namespace: "default", Logger: logger})
	}

	config := map[string]any{"url": cfg.URL}
	if cfg.IsCluster {
		config["cluster"] = true
	}
	return storekit.Open(ctx, storekit.Plugin{Name: cfg.Backend, Namespace: "default", Config: config, Logger: logger})
}

// borrowPool returns a backend on a pool that is configured as the manual recommends. The pool stays open
// until the process exits.
func borrowPool(ctx context.Context, cfg workload.Config) (storekit.Factory, error) {
	switch cfg.Backend {
	case "postgres":
		pool, err := pgxpool.New(ctx, cfg.URL+"?connect_timeout=4")
		if err != nil {
			return nil, err
		}
		return postgresstore.FromPool(pool), nil

	case "mysql":
		db, err := sql.Open("mysql", cfg.URL+"?timeout=4s&interpolateParams=true")
		if err != nil {
			return nil, err
		}
		return mysqlstore.FromDB(db), nil

	case "redis":
		options, err := redis.ParseURL(cfg.URL + "?read_timeout=10s")
		if err != nil {
			return nil, err
		}
		return redisstore.FromClient(redis.NewClient(options)), nil
	}
	return nil, fmt.Errorf("the backend %q cannot borrow a pool", cfg.Backend)
}
