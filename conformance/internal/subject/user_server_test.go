package subject

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

func TestServerAddress(t *testing.T) {
	for _, tc := range []struct{ text, want string }{
		{"redis://127.0.0.1:6379/0", "127.0.0.1:6379"},
		{"postgres://me:se%40cret@db.internal:5432/jobs?sslmode=disable", "db.internal:5432"},
		{"amqp://me:secret@[::1]:5672", "[::1]:5672"},
		{"a:pw@tcp(127.0.0.1:3306)/anarchon", "127.0.0.1:3306"},
		{"me:secret@db:3050/jobs", "db:3050"},
		{"me:1234@127.0.0.1:3050/var/db/jobs.fdb", "127.0.0.1:3050"},
		{"me:p@ss@[::1]:3050", "[::1]:3050"},
		{"me/secret@//db:1521/jobs", "db:1521"},
		{"redis://me:1234@cache:6379", "cache:6379"},
		{"sqlserver://db:1433;database=jobs", "db:1433"},
		{"me:1234@db/jobs", ""},
		{"localhost:4222", "localhost:4222"},
		{"redis://localhost/0", ""},
		{"/var/lib/jobs.db", ""},
		{"file:jobs.db?cache=shared", ""},
		{"conf_12:30 o'clock", ""},
	} {
		if got, whyNot := serverAddress(map[string]any{"url": tc.text, "n": 3}, ""); got != tc.want || whyNot != "" {
			t.Errorf("%s: got %q, %q; want %q", tc.text, got, whyNot, tc.want)
		}
	}

	several := map[string]any{"url": "nats://a:1,b:2", "metrics": "c:3"}
	if got, whyNot := serverAddress(several, ""); got != "" || !strings.Contains(whyNot, "several") {
		t.Errorf("with several servers: address %q, reason %q; want only a reason with \"several\"", got, whyNot)
	}
	if got, _ := serverAddress(several, "metrics"); got != "c:3" {
		t.Errorf("with a named option: address %q, want c:3", got)
	}

	if got, whyNot := serverAddress(map[string]any{"url": "redis://localhost/0"}, "url"); got != "" || !strings.Contains(whyNot, "port") {
		t.Errorf("without a port: address %q, reason %q; want only a reason with \"port\"", got, whyNot)
	}
}

// The cleanup is abandoned after four minutes without a success: two calls that hang until
// clearStepTimeout, or eight that fail after 30 s.
func TestCleanupContinuesWhileStoreResponds(t *testing.T) {
	const steps = 120
	for name, tc := range map[string]struct {
		latency        time.Duration
		hangEvery      int // every n-th call hangs; 0 means none
		err            error
		wantCalls      int
		wantComplaints int
	}{
		"slow store":           {latency: time.Minute, wantCalls: steps},
		"locked namespaces":    {latency: time.Second, hangEvery: 40, wantCalls: steps, wantComplaints: 3},
		"immediate errors":     {err: errors.New("permission denied"), wantCalls: steps, wantComplaints: steps},
		"unresponsive store":   {hangEvery: 1, wantCalls: 2, wantComplaints: steps},
		"timeouts of a driver": {latency: 30 * time.Second, err: errors.New("i/o timeout"), wantCalls: 8, wantComplaints: steps},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				calls := 0
				complaints := runClearSteps(make([]clearStep, steps), func(ctx context.Context, _ clearStep) error {
					calls++
					if tc.hangEvery > 0 && calls%tc.hangEvery == 0 {
						<-ctx.Done()
						return ctx.Err()
					}
					return errors.Join(wait.For(ctx, tc.latency), tc.err)
				})

				if calls != tc.wantCalls {
					t.Errorf("attempted %d steps, want %d", calls, tc.wantCalls)
				}
				if len(complaints) != tc.wantComplaints {
					t.Errorf("got %d complaints, want %d", len(complaints), tc.wantComplaints)
				}
			})
		})
	}
}
