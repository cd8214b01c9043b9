//go:build linux || darwin

package croncmd

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// dailyLine is not due while a test runs, because the fake clock starts at midnight UTC.
const dailyLine = "# anarchon: name=daily\n0 18 * * * backup\n"

func mustLoadZone(t *testing.T, name string) *time.Location {
	t.Helper()
	loc, err := cron.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return loc
}

func TestStoredZoneMovesSlots(t *testing.T) {
	berlin := mustLoadZone(t, "Europe/Berlin")
	named := func(name string) storedZone { return newStoredZone(mustLoadZone(t, name)) }
	unnamedBerlin := storedZone{Name: "Local", Offsets: [2]int{3600, 7200}}
	now := time.Date(2027, time.January, 5, 3, 0, 0, 0, time.UTC)

	for name, c := range map[string]struct {
		expression string
		ours       *time.Location
		stored     storedZone
		want       bool
	}{
		"daily":                     {"0 3 * * *", berlin, named("UTC"), true},
		"only in summer":            {"0 3 * * *", mustLoadZone(t, "Europe/London"), named("UTC"), true},
		"other days of change":      {"0 3 * * *", mustLoadZone(t, "Europe/Athens"), named("Africa/Cairo"), true},
		"every minute of a weekday": {"* * * * 1", berlin, named("UTC"), true},
		"every second hour":         {"0 */2 * * *", berlin, named("UTC"), true},
		"hourly, half an hour off":  {"0 * * * *", berlin, named("Asia/Kolkata"), true},
		"stored zone has no name":   {"0 3 * * *", time.UTC, unnamedBerlin, true},
		"neither zone has a name":   {"0 3 * * *", time.FixedZone("Local", 3600), unnamedBerlin, true},

		"one zone":                    {"0 3 * * *", berlin, named("Europe/Berlin"), false},
		"two names":                   {"0 3 * * *", berlin, named("Europe/Paris"), false},
		"one zone, once without name": {"0 3 * * *", berlin, unnamedBerlin, false},
		"other tz database":           {"0 3 * * *", berlin, storedZone{Name: "Europe/Berlin", Offsets: [2]int{3600, 3600}}, false},
		"every second":                {"* * * * * *", berlin, named("Asia/Kolkata"), false},
		"every minute":                {"* * * * *", berlin, named("Asia/Kolkata"), false},
		"every minute, without name":  {"* * * * *", time.UTC, unnamedBerlin, false},
		"quarter hours":               {"*/15 * * * *", berlin, named("Asia/Kolkata"), false},
		"hourly":                      {"@hourly", berlin, named("America/New_York"), false},
	} {
		if got := c.stored.movesSlots(cron.MustParse(c.expression, c.ours), now); got != c.want {
			t.Errorf("%s: movesSlots = %v, want %v", name, got, c.want)
		}
	}
}

// zoneStore is a store whose description and control records are unavailable while isDown is true.
type zoneStore struct {
	*model.Store
	isDown    atomic.Bool
	beforePut func() // called once, before the next write of control records
}

func (s *zoneStore) Describe(ctx context.Context) (store.Description, error) {
	if s.isDown.Load() {
		return store.Description{}, store.ErrUnavailable
	}
	return s.Store.Describe(ctx)
}

func (s *zoneStore) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if s.isDown.Load() {
		return store.GetControlAnswer{}, store.ErrUnavailable
	}
	return s.Store.GetControl(ctx, req)
}

func (s *zoneStore) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	if f := s.beforePut; f != nil {
		s.beforePut = nil
		f()
	}
	return s.Store.PutControl(ctx, req)
}

// zoneHost is a daemon whose scheduler does not run.
type zoneHost struct {
	*cronDaemon
	t      *testing.T
	logged *strings.Builder
}

func newZoneHost(t *testing.T, s store.Store, zone, crontab string) zoneHost {
	d, log, _ := newTestDaemon(t, s, cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), crontab))
	d.source.options.Zone = mustLoadZone(t, zone)
	return zoneHost{cronDaemon: d, t: t, logged: log}
}

func (h zoneHost) start() error {
	file, err := h.load()
	if err != nil {
		h.t.Fatal(err)
	}
	return h.applyFirst(h.t.Context(), file)
}

func (h zoneHost) mustStart() zoneHost {
	h.t.Helper()
	if err := h.start(); err != nil {
		h.t.Fatal(err)
	}
	return h
}

func (h zoneHost) reloadWith(crontab string) {
	cmdtest.WriteFile(h.t, h.source.path, crontab)
	h.reload(h.t.Context())
}

// want checks the number of scheduled jobs and of logged errors.
func (h zoneHost) want(jobs, errors int) {
	h.t.Helper()
	if got := len(h.scheduler.Jobs()); got != jobs {
		h.t.Errorf("%v: %d jobs are scheduled, want %d", h.source.options.Zone, got, jobs)
	}
	if got := strings.Count(h.logged.String(), "level=ERROR"); got != errors {
		h.t.Errorf("%v: %d errors, want %d:\n%s", h.source.options.Zone, got, errors, h.logged)
	}
}

// serveFor lets the hosts make their periodic checks.
func serveFor(t *testing.T, d time.Duration, hosts ...zoneHost) {
	ctx, cancel := context.WithTimeout(t.Context(), d-time.Millisecond)
	defer cancel()
	for _, h := range hosts {
		go h.serveReloads(ctx, nil)
	}
	time.Sleep(d)
	synctest.Wait()
}

// registerDaily stores only the definition of dailyLine, as a scheduler does.
func registerDaily(t *testing.T, s store.Store, zone string) {
	define := func() map[string]control.Definition {
		return map[string]control.Definition{"daily": {Schedule: "0 18 * * * " + zone, Fingerprint: "of another tz database"}}
	}
	if _, err := operator.RegisterJobs(t.Context(), s, []string{"daily"}, define); err != nil {
		t.Fatal(err)
	}
}

func zoneTest(t *testing.T, name string, test func(*testing.T, *zoneStore)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, &zoneStore{Store: model.New(model.Options{})}) })
	})
}

func TestZoneConflicts(t *testing.T) {
	zoneTest(t, "start", func(t *testing.T, s *zoneStore) {
		first := newZoneHost(t, s, "UTC", "@daily backup").mustStart()

		s.beforePut = func() { t.Error("the refused host has written to the store") }
		err := newZoneHost(t, s, "Europe/Berlin", "@daily backup").start()
		if err == nil || !strings.Contains(err.Error(), "to keep its times: CRON_TZ=UTC\n") {
			t.Errorf("start = %v, want the CRON_TZ line to add", err)
		}
		s.beforePut = nil

		serveFor(t, time.Hour, first)
		first.want(1, 0)
	})

	zoneTest(t, "reload", func(t *testing.T, s *zoneStore) {
		const minutely = "# anarchon: name=daily\n* * * * * backup\n"
		newZoneHost(t, s, "UTC", minutely).mustStart()
		second := newZoneHost(t, s, "Europe/Berlin", minutely).mustStart()

		second.reloadWith(dailyLine + "@hourly other")
		second.want(1, 1)
	})

	zoneTest(t, "start together", func(t *testing.T, s *zoneStore) {
		const crontab = dailyLine + "# anarchon: name=minutely\n* * * * * other\n"
		winner := newZoneHost(t, s, "UTC", crontab)
		s.beforePut = func() { winner.mustStart() }
		loser := newZoneHost(t, s, "Europe/Berlin", crontab).mustStart()
		loser.want(1, 1)

		registerDaily(t, s, "Europe/Berlin")
		serveFor(t, time.Hour, winner, loser)
		winner.want(2, 0)
		loser.want(1, 1)

		loser.reloadWith("CRON_TZ=UTC\n" + crontab)
		loser.want(2, 1)
	})

	zoneTest(t, "start together with a host that names a zone", func(t *testing.T, s *zoneStore) {
		first := newZoneHost(t, s, "UTC", dailyLine).mustStart()
		second := newZoneHost(t, s, "UTC", "CRON_TZ=Europe/Berlin\n"+dailyLine).mustStart()

		serveFor(t, time.Minute, first, second)
		first.want(0, 1)
		second.want(1, 0)
	})

	zoneTest(t, "start during an outage", func(t *testing.T, s *zoneStore) {
		first := newZoneHost(t, s, "UTC", dailyLine).mustStart()
		s.isDown.Store(true)
		second := newZoneHost(t, s, "Europe/Berlin", dailyLine).mustStart()

		s.isDown.Store(false)
		registerDaily(t, s, "Europe/Berlin") // the scheduler reaches the store first
		serveFor(t, time.Second, first, second)
		second.want(0, 1)

		serveFor(t, time.Hour, first, second)
		first.want(1, 0)
		second.want(0, 1)
	})

	zoneTest(t, "only the definition has a zone", func(t *testing.T, s *zoneStore) {
		registerDaily(t, s, "UTC")
		if err := newZoneHost(t, s, "Europe/Berlin", dailyLine).start(); err == nil {
			t.Error("the host in another zone has started")
		}
	})

	zoneTest(t, "rollout that misses a host", func(t *testing.T, s *zoneStore) {
		missed := newZoneHost(t, s, "UTC", dailyLine).mustStart()
		serveFor(t, time.Minute, missed)
		other := newZoneHost(t, s, "UTC", "CRON_TZ=Europe/Berlin\n"+dailyLine).mustStart()
		serveFor(t, conflictAfter+time.Minute, missed, other)
		missed.want(0, 1)

		other.reloadWith("CRON_TZ=UTC\n" + dailyLine)
		serveFor(t, time.Minute, missed, other)
		missed.want(1, 1)
		other.want(1, 0)
	})
}

func TestZoneCheckLeavesHealthyHostsAlone(t *testing.T) {
	for name, c := range map[string]struct{ first, second, crontab string }{
		"hosts that agree":       {"Europe/Berlin", "Europe/Berlin", dailyLine},
		"two names for one zone": {"Etc/UTC", "UTC", dailyLine},
		"every minute":           {"UTC", "Asia/Kolkata", "* * * * * a"},
		"interval":               {"UTC", "Asia/Kolkata", "@every 24h a"},
		"named zone":             {"UTC", "Asia/Kolkata", "CRON_TZ=Europe/Athens\n" + dailyLine},
		"jobs file":              {"UTC", "Asia/Kolkata", "jobs:\n- {name: a, schedule: 0 18 * * *, command: a}"},
	} {
		zoneTest(t, name, func(t *testing.T, s *zoneStore) {
			first := newZoneHost(t, s, c.first, c.crontab).mustStart()
			second := newZoneHost(t, s, c.second, c.crontab).mustStart()
			serveFor(t, time.Minute, first, second)

			s.beforePut = func() { t.Error("hosts that agree keep writing") }
			serveFor(t, 10*time.Minute, first, second)
			first.want(1, 0)
			second.want(1, 0)
		})
	}

	for _, stored := range []string{"Europe/Berlin", "Europe/Paris", "Local"} {
		zoneTest(t, "beside a release that stores only the definition, in "+stored, func(t *testing.T, s *zoneStore) {
			registerDaily(t, s, stored)
			h := newZoneHost(t, s, "Europe/Berlin", dailyLine).mustStart()
			serveFor(t, 10*time.Minute, h)
			h.want(1, 0)
		})
	}

	zoneTest(t, "rollout of CRON_TZ", func(t *testing.T, s *zoneStore) {
		hosts := []zoneHost{newZoneHost(t, s, "UTC", dailyLine).mustStart(), newZoneHost(t, s, "UTC", dailyLine).mustStart()}
		serveFor(t, time.Minute, hosts...)
		for _, zone := range []string{"Europe/Berlin", "Europe/Athens"} {
			for _, h := range hosts {
				h.reloadWith("CRON_TZ=" + zone + "\n" + dailyLine)
				serveFor(t, 4*time.Minute, hosts...)
			}
		}
		for _, h := range hosts {
			h.want(1, 0)
		}
	})

	zoneTest(t, "change of -tz", func(t *testing.T, s *zoneStore) {
		for _, zone := range []string{"UTC", "Europe/Berlin"} {
			h := newZoneHost(t, s, zone, dailyLine)
			h.source.hasZoneFlag = true
			h.mustStart().want(1, 0)
		}
		newZoneHost(t, s, "Europe/Berlin", dailyLine).mustStart().want(1, 0)
	})

	zoneTest(t, "start during an outage", func(t *testing.T, s *zoneStore) {
		newZoneHost(t, s, "Europe/Berlin", dailyLine).mustStart()
		s.isDown.Store(true)
		h := newZoneHost(t, s, "Europe/Berlin", dailyLine).mustStart()
		serveFor(t, time.Minute, h)
		h.want(1, 0)

		s.isDown.Store(false)
		serveFor(t, time.Minute, h)
		h.want(1, 0)
	})

	zoneTest(t, "claim-only store", func(t *testing.T, _ *zoneStore) {
		h := newZoneHost(t, new(claimOnlyStore), "Europe/Berlin", dailyLine).mustStart()
		serveFor(t, 10*time.Minute, h)
		h.want(1, 0)
	})
}
