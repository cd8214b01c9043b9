// Command service embeds the backend of docs/backends/writing-a-backend.md, and exits after one run.
// The tutorial copies it into the backend's module, where TestGuideCanBeFollowed runs it.
package main

import (
	"context"
	"errors"
	"log"
	"time"

	"example.org/mybackend/mystore"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	storekit.Embed(mystore.Plugin.New)

	ctx := context.Background()
	plugin, err := storekit.Open(ctx, storekit.Plugin{Name: "mybackend", URL: "scratch.db", Namespace: "demo"})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close()

	if err := runOnce(ctx, plugin); err != nil {
		log.Print(err)
	}
}

// runOnce runs a scheduler until its job hello has run.
func runOnce(ctx context.Context, plugin *storekit.Client) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	s, err := core.New(plugin, core.Options{Grace: 3 * time.Second})
	if err != nil {
		return err
	}

	hello := func(context.Context, core.Run) error {
		stop()
		return nil
	}
	err = s.Add(core.Job{Name: "hello", Schedule: core.Every(2 * time.Second), Handler: hello})
	if err != nil {
		return err
	}

	if err := s.Run(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
