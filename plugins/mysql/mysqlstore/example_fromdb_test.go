package mysqlstore_test

import (
	"context"
	"database/sql"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// The scheduler and its job share the service's pool.
func ExampleFromDB() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	// Without timeout, a connection attempt that hangs can block the pool beyond an outage.
	db, err := sql.Open("mysql", "app@tcp(db.internal:3306)/app?tls=true&timeout=4s")
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(20) // before storekit.Open, which reads the limit

	plugin, err := storekit.Open(ctx, storekit.Plugin{
		InProcess: mysqlstore.FromDB(db),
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
			_, err := db.ExecContext(ctx, "DELETE FROM sessions WHERE expires_at < now()")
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
