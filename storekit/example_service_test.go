package storekit_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/storekit"
)

// A service opens its store and runs a job. However many instances you start, only one of them
// runs each slot. The service also imports its store's plugin:
//
//	import _ "github.com/anarchon-go/anarchon/plugins/sqlite/embed"
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	// The namespace separates these jobs from those of other services in the database.
	plugin, err := storekit.Open(ctx, storekit.Plugin{URL: "sqlite:jobs.db", Namespace: "hello"})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close()

	s, err := core.New(plugin, core.Options{})
	if err != nil {
		log.Fatal(err)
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
		log.Fatal(err)
	}

	// Run blocks until Ctrl-C or SIGTERM.
	if err := s.Run(ctx); err != nil {
		log.Print(err)
	}
}
