// Command postgres runs a job every 20 seconds, coordinated through the PostgreSQL
// database in DATABASE_URL. Start any number of replicas: only one runs each slot.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	storekit.Embed(postgresstore.New) // must come first: it re-executes this binary as the plugin
	if err := run(); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}

func run() error {
	url := os.Getenv("DATABASE_URL")
	if url == "" {
		return errors.New("DATABASE_URL is not set: use a URL such as postgres://user:password@host/database")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	plugin, err := storekit.Open(ctx, storekit.Plugin{Name: "postgres", Config: map[string]any{"url": url}})
	if err != nil {
		return err
	}
	defer plugin.Close()

	scheduler, err := core.New(plugin, core.Options{})
	if err != nil {
		return err
	}
	err = scheduler.Add(core.Job{
		Name:     "report",
		Schedule: core.Every(20 * time.Second),
		Timing:   core.Timing{Lease: 6 * time.Second}, // the default, 30 s, suits less frequent jobs
		Handler:  report,
	})
	if err != nil {
		return err
	}
	return scheduler.Run(ctx) // blocks until Ctrl-C or SIGTERM
}

// report stands in for five seconds of work. It returns early if the replica shuts down.
func report(ctx context.Context, run core.Run) error {
	slot := run.ScheduledAt.Format(time.TimeOnly)
	fmt.Printf("report %s: attempt %d started in process %d\n", slot, run.Attempt, os.Getpid())
	select {
	case <-time.After(5 * time.Second):
		fmt.Printf("report %s: attempt %d finished in process %d\n", slot, run.Attempt, os.Getpid())
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
