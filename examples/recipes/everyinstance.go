package recipes

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/unshared"
)

// runOnEveryInstance calls refresh every minute on this instance, until ctx is done.
func runOnEveryInstance(ctx context.Context, refresh core.Handler) error {
	local, err := unshared.New(core.Options{})
	if err != nil {
		return err
	}
	if err := local.Add(core.Job{Name: "cache", Schedule: core.Every(time.Minute), Handler: refresh}); err != nil {
		return err
	}
	return local.Run(ctx)
}
