package recipes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// deadMansSwitch returns middleware that requests a job's URL after each successful run. urls maps
// job names to URLs. A failed ping is logged and does not fail the run, because the work is done.
// The ping counts towards Job.Timeout, so leave five seconds for it. Set the monitor's grace period
// above the job's duration plus Jitter and MaxLate. A run that is repeated can ping twice.
func deadMansSwitch(client *http.Client, urls map[string]string, log *slog.Logger) func(core.Handler) core.Handler {
	return func(next core.Handler) core.Handler {
		return func(ctx context.Context, run core.Run) error {
			err := next(ctx, run)

			// A run that exceeded Job.Timeout fails even if its handler returns nil.
			succeeded := err == nil && !errors.Is(context.Cause(ctx), core.ErrTimeout)
			if target := urls[run.Job]; succeeded && target != "" {
				if err := ping(ctx, client, target); err != nil {
					log.Warn("cannot ping the monitor", "job", run.Job, "err", withoutURL(err))
				}
			}
			return err
		}
	}
}

// ping requests target, even if a shutdown has canceled ctx.
func ping(ctx context.Context, client *http.Client, target string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}

	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if resp.StatusCode >= 300 {
		return fmt.Errorf("the monitor responded with %s", resp.Status)
	}
	return nil
}

// withoutURL removes the URL from an error of net/http, because a ping URL contains a secret token.
func withoutURL(err error) error {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		return urlErr.Err
	}
	return err
}
