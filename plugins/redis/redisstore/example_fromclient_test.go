package redisstore_test

import (
	"context"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// The scheduler and its job share the service's client.
func ExampleFromClient() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	client := redis.NewClient(&redis.Options{Addr: "redis.internal:6379"})
	defer client.Close()

	plugin, err := storekit.Open(ctx, storekit.Plugin{
		InProcess: redisstore.FromClient(client),
		Namespace: "billing",
	})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close() // before the client closes

	scheduler, err := core.New(plugin, core.Options{})
	if err != nil {
		log.Fatal(err)
	}

	err = scheduler.Add(core.Job{
		Name:     "expire-sessions",
		Schedule: core.Every(time.Hour),
		Timeout:  time.Minute,
		Handler: func(ctx context.Context, _ core.Run) error {
			now := strconv.FormatInt(time.Now().Unix(), 10)
			return client.ZRemRangeByScore(ctx, "sessions", "-inf", now).Err()
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	if err := scheduler.Run(ctx); err != nil {
		log.Print(err)
	}
}
