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
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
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
var backends = map[string]storekit.Factory{
	"redis": redisstore.New, "postgres": postgresstore.New, "mysql": mysqlstore.New, "nats": natsstore.New, "sqlite": sqlitestore.New,
}

var quiet = slog.New(slog.DiscardHandler)

// open opens the store of in.
func (a anarchon) open(ctx context.Context, in *instance) (*storekit.Client, error) {
	p := storekit.Plugin{Name: in.Store, Namespace: "default", Config: map[string]any{"url": rig.URL(in.Store, in.Addr)}, Logger: quiet}
	switch in.Store {
	case "mariadb":
		p.Name = "mysql"
	case "nats":
		p.Config["strategy"] = "lease"
	case "sqlite":
		p.Config = map[string]any{"path": in.Addr}
	}

	if a.inProcess {
		p.InProcess = backends[p.Name]
		p.Name = ""
	}
	return storekit.Open(ctx, p)
}

// start starts an anarchon instance. With jitter disabled, all instances claim exactly at the slot,
// as the other schedulers do. The default jitter spreads the runs across the instances.
func (a anarchon) start(ctx context.Context, in *instance) (stop func()) {
	plugin := must(a.open(ctx, in))
	if !a.inProcess {
		*in.pids = append(*in.pids, plugin.PID())
	}

	behind := time.Duration(in.Index) * a.skew
	s, err := core.New(plugin, core.Options{
		Logger: quiet,
		Timing: core.Timing{Jitter: a.jitter, HistorySize: in.HistorySize},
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

	for i := range in.Mix.jobs() {
		check(s.Add(anarchonJob(in, i)))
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

// minRetryForPeriod is the shortest period for which a failed run is retried with RetryFor. The first
// such retry takes up to two minutes, and must start in the first half of the period.
const minRetryForPeriod = 10 * time.Minute

// anarchonJob returns job i. A job that can fail is retried as a new run if its period allows that, and
// otherwise within the attempt, after a second like River's first retry.
func anarchonJob(in *instance, i int) core.Job {
	j := core.Job{Name: job(i), Schedule: must(cron.Parse(in.cron(i), time.UTC))}
	j.Handler = func(_ context.Context, run core.Run) error {
		return in.handle(i, run.ScheduledAt, run.Retry > 0)
	}

	set, _ := in.Mix.setOf(i)
	switch {
	case set.FailPercent == 0:
	case set.Period >= minRetryForPeriod:
		j.Timing.RetryFor = set.Period / 2
	default:
		j.Handler = func(ctx context.Context, run core.Run) error {
			calls := 0
			return core.Retry(2, time.Second, func(context.Context, core.Run) error {
				calls++
				return in.handle(i, run.ScheduledAt, calls > 1)
			})(ctx, run)
		}
	}
	return j
}

// fillAnarchon sets the store up, and fills the histories with successful runs. PostgreSQL is filled with
// SQL, which is much faster than the protocol.
func fillAnarchon(ctx context.Context, in instance) error {
	plugin, err := anarchon{inProcess: true}.open(ctx, &in)
	if err != nil {
		return err
	}
	defer plugin.Close()

	if in.Store != "postgres" {
		batchSize := 250
		if in.Store == "nats" {
			batchSize = 8 // NATS sends a request for each job, and many concurrent ones time out
		}
		return rig.FillHistories(ctx, plugin.Batches(), in.histories(time.Now()), in.HistorySize, batchSize)
	}

	runsKept := func(rig.History, int) int { return in.HistorySize }
	return fillPostgres(ctx, in, runsKept, `
INSERT INTO anarchon.job (namespace, name, newest, last_token, history, ended, oldest)
SELECT 'default', name::bytea, max(ms), max(ms), count(*), count(*), min(ms) FROM past GROUP BY name ORDER BY name;

INSERT INTO anarchon.attempt (job, slot, token, lease, lease_end, started_at, ended_at, attempt, max_attempts, counted,
    unfinished, handed_over, reason, overlap, status, claim, instance, error, schedule)
SELECT j.id, ms, ms, 30000, ms + 30000, ms, ms + 10, 1, 3, 1,
    false, false, 'scheduled', 'skip', 'success', uuid_send(gen_random_uuid()), 'an-earlier-instance', '', schedule::bytea
FROM past JOIN anarchon.job AS j ON j.name = past.name::bytea ORDER BY ms, j.id`)
}
