package recipes

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// incident pauses the job for two hours and then runs it once manually. RunNow ignores the pause,
// which stays active.
func incident(ctx context.Context, s *core.Scheduler, user string) error {
	by := core.By{Who: user, Why: "the mail relay is down"}
	if err := s.Pause(ctx, "mails", 2*time.Hour, by); err != nil {
		return err
	}
	return s.RunNow(ctx, "mails", 0, by)
}
