// Command quickstart runs a job every five seconds. Start as many copies as you like: each slot is
// run by only one of them.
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
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	storekit.Embed(sqlitestore.New) // must come first: the program re-executes itself as the store plugin
	if err := run(); err != nil && !errors.Is(err, context.Canceled) {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	plugin, err := storekit.Open(ctx, storekit.Plugin{Name: "sqlite", Config: map[string]any{"path": "quickstart.db"}})
	if err != nil {
		return err
	}
	defer plugin.Close()

	s, err := core.New(plugin, core.Options{})
	if err != nil {
		return err
	}
	err = s.Add(core.Job{
		Name:     "hello",
		Schedule: core.Every(5 * time.Second),
		Handler: func(ctx context.Context, run core.Run) error {
			fmt.Println("run of", run.ScheduledAt.Format(time.TimeOnly))
			return nil
		},
	})
	if err != nil {
		return err
	}
	return s.Run(ctx) // until Ctrl-C
}
