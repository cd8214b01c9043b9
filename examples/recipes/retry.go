package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// upload calls send up to 5 times within one run, with delays of up to 10, 20, 40 and 80 s. It does
// not retry if the receiver rejects the file with errRefused.
func upload(send func(context.Context, core.Run) error, errRefused error) core.Handler {
	return core.Retry(5, 10*time.Second, func(ctx context.Context, run core.Run) error {
		err := send(ctx, run)
		if errors.Is(err, errRefused) {
			return core.Permanent(err)
		}
		return err
	})
}
