package recipes

import (
	"context"
	"errors"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/core"
)

// runService runs the scheduler and the server until ctx is done or either fails.
func runService(ctx context.Context, s *core.Scheduler, server *http.Server) error {
	group, ctx := errgroup.WithContext(ctx) // golang.org/x/sync/errgroup
	group.Go(func() error { return s.Run(ctx) })
	group.Go(func() error {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})

	<-ctx.Done()
	drain, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	err := server.Shutdown(drain)
	return errors.Join(err, group.Wait())
}
