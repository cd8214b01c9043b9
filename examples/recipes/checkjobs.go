package recipes

import (
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/storekit"
)

// checkJobs returns the errors that the service would get at startup. It runs no job.
func checkJobs(ctx context.Context, config storekit.Plugin, options core.Options, jobs []core.Job) error {
	config.StartWithoutStore = false // or an unreachable store would pass
	plugin, err := storekit.Open(ctx, config)
	if err != nil {
		return err
	}
	defer plugin.Close()

	scheduler, err := core.New(plugin, options)
	if err != nil {
		return err
	}

	for _, job := range jobs {
		err = errors.Join(err, scheduler.Add(job))
	}
	return err
}
