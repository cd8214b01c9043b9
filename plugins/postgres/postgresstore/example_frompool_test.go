package postgresstore_test

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// The scheduler and its job share the service's pool.
func ExampleFromPool() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	// Without connect_timeout, the connection attempts of an outage can fill the pool.
	config, err := pgxpool.ParseConfig("postgres://app@db.internal/app?sslmode=verify-full&connect_timeout=4")
	if err != nil {
		log.Fatal(err)
	}
	config.ConnConfig.OnNotice = postgresstore.RecordNotice // required with synchronous standbys

	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()

	plugin, err := storekit.Open(ctx, storekit.Plugin{
		InProcess: postgresstore.FromPool(pool),
		Namespace: "billing",
	})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close() // before the pool closes

	scheduler, err := core.New(plugin, core.Options{})
	if err != nil {
		log.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "expire-sessions",
		Schedule: core.Every(time.Hour),
		Timeout:  time.Minute,
		Handler: func(ctx context.Context, _ core.Run) error {
			_, err := pool.Exec(ctx, "DELETE FROM sessions WHERE expires_at < now()")
			return err
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	if err := scheduler.Run(ctx); err != nil {
		log.Print(err)
	}
}
