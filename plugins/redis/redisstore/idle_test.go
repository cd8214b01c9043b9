package redisstore

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// suspendAfter is how long a serverless database stays awake after a call.
const suspendAfter = 5 * time.Minute

// dailyUsage is what a provider would meter during one day.
type dailyUsage struct {
	commands int // including those in scripts
	awake    time.Duration
}

// TestIdlePollSavings measures the table "With IdlePoll" in docs/reference/benchmarks.md.
func TestIdlePollSavings(t *testing.T) {
	tier.Nightly(t, "it measures six days of polls")

	for _, interval := range []time.Duration{5 * time.Minute, 15 * time.Minute, time.Hour} {
		t.Run(interval.String(), func(t *testing.T) {
			byDefault := measureDay(t, interval, 0)
			idle := measureDay(t, interval, time.Hour)
			t.Logf("by default: %d commands, awake for %.1f h", byDefault.commands, byDefault.awake.Hours())
			t.Logf("with IdlePoll: %d commands, awake for %.1f h", idle.commands, idle.awake.Hours())

			if idle.commands >= byDefault.commands {
				t.Errorf("%d commands with IdlePoll, want fewer than the default's %d", idle.commands, byDefault.commands)
			}
			if interval > suspendAfter && idle.awake > byDefault.awake/2 {
				t.Errorf("awake for %v with IdlePoll, want at most half of %v", idle.awake, byDefault.awake)
			}
		})
	}
}

// measureDay runs ten jobs on one instance, for a day of virtual time, against a real server.
func measureDay(t *testing.T, interval, idlePoll time.Duration) (usage dailyUsage) {
	const jobs, day = 10, 24 * time.Hour
	server := startServer(t, "--appendonly", "no")
	o := freshOn(t, server.url())

	synctest.Test(t, func(t *testing.T) {
		storeClock := newClock(t, o, time.Now().UnixMilli())
		factory := func(env storekit.Env) storekit.Backend {
			b := newBackend(env)
			storeClock.use(b)
			return b
		}
		plugin, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: factory, Config: o, Logger: discard()})
		if err != nil {
			testerr.Fatal(t, err)
		}
		defer plugin.Close()

		var mu sync.Mutex
		runs := 0
		advanceClock := func() {
			mu.Lock()
			defer mu.Unlock()
			if gap := time.Since(time.UnixMilli(storeClock.now)); gap >= time.Millisecond {
				usage.awake += min(gap, suspendAfter)
				storeClock.set(time.Now().UnixMilli())
			}
		}
		meter := func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
			advanceClock()
			return call(ctx)
		}
		countRun := func(context.Context, core.Run) error {
			mu.Lock()
			defer mu.Unlock()
			runs++
			return nil
		}

		s, err := core.New(&wrap.Store{To: plugin, By: meter}, core.Options{IdlePoll: idlePoll, Logger: discard()})
		if err != nil {
			t.Fatal(err)
		}
		for i := range jobs {
			job := core.Job{Name: fmt.Sprint("job", i), Schedule: core.Every(interval), Handler: countRun}
			if err := s.Add(job); err != nil {
				t.Fatal(err)
			}
		}

		ctx, cancel := context.WithTimeout(t.Context(), day-time.Second) // ends before the next day's slot
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Fatal(err)
		}
		advanceClock()
		if want := jobs * int(day/interval); runs != want {
			t.Errorf("got %d runs, want %d", runs, want)
		}
	})

	usage.commands = countCommands(t, server)
	return usage
}

// countCommands returns the number of commands that the server has run, except the SET and EVAL of the
// test's clock, whose GET stands for TIME. The backend itself sends EVAL only once for each script.
func countCommands(t *testing.T, server *proc) (total int) {
	text, err := driver(t, server.url()).Info(t.Context(), "commandstats").Result()
	if err != nil {
		testerr.Fatal(t, err)
	}

	for name, stats := range parseInfo(text) {
		var calls int
		if _, err := fmt.Sscanf(stats, "calls=%d", &calls); err != nil {
			t.Fatalf("unexpected INFO commandstats: %q", stats)
		}
		if name != "cmdstat_set" && name != "cmdstat_eval" {
			total += calls
		}
	}
	return total
}
