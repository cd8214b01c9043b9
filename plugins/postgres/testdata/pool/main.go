// Command pool lets the conformance suite test postgresstore.FromPool.
package main

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/plugins/internal/testservice"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

func main() { testservice.Serve(postgresstore.Info(), setup) }

func setup(cfg storekit.Config) (storekit.Plugin, error) {
	poolConfig, err := pgxpool.ParseConfig(cfg.String("url"))
	if err != nil {
		return storekit.Plugin{}, backend.Invalid("url is not a connection string")
	}

	poolConfig.MaxConns = 6
	poolConfig.ConnConfig.ConnectTimeout = cfg.Duration("connectTimeout")
	pool, err := pgxpool.NewWithConfig(context.Background(), poolConfig)

	return storekit.Plugin{InProcess: postgresstore.FromPool(pool), Config: map[string]any{
		"schema":    cfg.String("schema"),
		"namespace": cfg.String("namespace"),
		"create":    cfg.Bool("create"),
	}}, err
}
