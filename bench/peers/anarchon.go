package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// anarchon runs core with an embedded plugin, as a service would. Everything not listed in the
// fields has its default value.
type anarchon struct {
	jitter    time.Duration
	skew      time.Duration // clock offset between consecutive instances
	inProcess bool          // run the plugin in the service's process
}

// backends lists the embedded plugins.
var backends = map[string]storekit.Factory{"redis": redisstore.New, "postgres": postgresstore.New, "mysql": mysqlstore.New}

// start starts an anarchon instance. With jitter disabled, all instances claim exactly at the slot,
// as the other schedulers do. The default jitter spreads the runs across the instances.
func (a anarchon) start(ctx context.Context, in *instance) (stop func()) {
	url := rig.URL(in.Store, in.Addr)
	backend := in.Store
	if in.Store == "mariadb" {
		backend = "mysql"
	}

	behind := time.Duration(in.Index) * a.skew
	quiet := slog.New(slog.DiscardHandler)
	p := storekit.Plugin{Name: backend, Namespace: "default", Config: map[string]any{"url": url}, Logger: quiet}
	if a.inProcess {
		p.Name = ""
		p.InProcess = backends[backend]
	}

	plugin := must(storekit.Open(ctx, p))
	if !a.inProcess {
		*in.pids = append(*in.pids, plugin.PID())
	}

	s, err := core.New(plugin, core.Options{
		Logger: quiet,
		Timing: core.Timing{Jitter: a.jitter},
		Now:    func() time.Time { return time.Now().Add(-behind) },
		OnEvent: func(e core.Event) {
			if e, ok := e.(core.Skipped); ok { // printed only if a slot is lost or the measurement fails; see printStderr
				slot := time.UnixMilli(e.Slot).UTC().Format(time.TimeOnly)
				fmt.Fprintf(os.Stderr, "instance %d, %s, slot %s: skipped, %s by %v %s\n",
					in.Index, e.Job, slot, e.Reason, e.By, e.Holder)
			}
		},
	})
	check(err)

	for i := range in.Jobs {
		schedule := must(cron.Parse(in.cron(i), time.UTC))
		err = s.Add(core.Job{Name: job(i), Schedule: schedule, Handler: func(_ context.Context, run core.Run) error {
			in.ran(i, run.ScheduledAt)
			return nil
		}})
		check(err)
	}

	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Run(ctx)
	}()

	return func() {
		cancel()
		<-done
		plugin.Close()
	}
}

// fillAnarchon creates anarchon's tables, and fills the histories with successful runs.
func fillAnarchon(ctx context.Context, in instance, gap time.Duration) error {
	plugin, err := storekit.Open(ctx, storekit.Plugin{
		InProcess: postgresstore.New,
		Namespace: "default",
		Config:    map[string]any{"url": postgresURL(in.Addr)},
		Logger:    slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	plugin.Close()

	return fillHistory(ctx, in, gap, `
INSERT INTO anarchon.job (namespace, name, newest, last_token, history, ended, oldest)
SELECT 'default', name::bytea, max(ms), max(ms), count(*), count(*), min(ms) FROM past GROUP BY name ORDER BY name;

INSERT INTO anarchon.attempt (job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, counted,
    unfinished, handed_over, reason, overlap, status, claim, instance, error, schedule)
SELECT j.id, ms, ms, 30000, ms + 30000, ms, ms + 10, 1, 3, 1,
    false, false, 'scheduled', 'skip', 'success', uuid_send(gen_random_uuid()), 'an-earlier-instance', '', schedule::bytea
FROM past JOIN anarchon.job AS j ON j.name = past.name::bytea ORDER BY ms, j.id`)
}
