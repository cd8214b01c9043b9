//go:build linux || darwin

package croncmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// dailyLine is not due while a test runs, because the fake clock starts at midnight UTC.
const dailyLine = "# anarchon: name=daily\n0 18 * * * backup\n"

// sharedSource returns the source of a host in the given zone whose store is on a server.
func sharedSource(t *testing.T, zone, text string) cronSource {
	t.Helper()
	loc, err := cron.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}

	path := cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), text)
	return cronSource{path: path, options: crontab.Options{Zone: loc}, hasHostZone: true, isShared: true}
}

func TestLineNeedsAZoneIfItsSlotsDifferFromUTC(t *testing.T) {
	winter := time.Date(2027, time.January, 5, 3, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		zone, text  string
		wantRefusal bool
	}{
		"daily":                     {"Europe/Berlin", "0 3 * * * a", true},
		"differs only in summer":    {"Europe/London", "30 2 * * * a", true},
		"hourly, half an hour off":  {"Asia/Kolkata", "0 * * * * a", true},
		"every second hour":         {"Europe/Berlin", "0 */2 * * * a", true},
		"every minute of a weekday": {"Europe/Berlin", "* * * * 1 a", true},
		"after a line that passes":  {"Europe/Berlin", "* * * * * a\n@daily b", true},
		"TZ names no zone":          {"Europe/Berlin", "TZ=Europe/Berlin\n@daily a", true},
		"above CRON_TZ":             {"Europe/Berlin", "@daily a\nCRON_TZ=UTC\n@daily b", true},
		"below an empty CRON_TZ":    {"Europe/Berlin", "CRON_TZ=UTC\n@daily a\nCRON_TZ=\n@daily b", true},

		"host in UTC":             {"UTC", "0 3 * * * a", false},
		"zone that equals UTC":    {"Atlantic/Reykjavik", "0 3 * * * a", false},
		"every five minutes":      {"Asia/Kolkata", "*/5 * * * * a", false},
		"hourly, whole hours off": {"Europe/Berlin", "17 * * * * a", false},
		"interval":                {"Asia/Kolkata", "@every 24h a", false},
		"CRON_TZ":                 {"Asia/Kolkata", "CRON_TZ=Europe/Athens\n0 3 * * * a", false},
		"jobs file":               {"Asia/Kolkata", "jobs:\n- {name: a, schedule: 0 3 * * *, command: a}", false},
	} {
		source := sharedSource(t, test.zone, test.text)
		file, err := crontab.Load(source.path, source.options)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		err = file.RequireZones(source.path, winter)
		if isRefused := err != nil; isRefused != test.wantRefusal {
			t.Errorf("%s: RequireZones = %v, want a refusal: %v", name, err, test.wantRefusal)
		}
	}
}

func TestMissingZoneRejectsAWholeDirectory(t *testing.T) {
	source := sharedSource(t, "Europe/Berlin", "@daily root a")
	source.path = filepath.Dir(source.path)
	if err := os.Chmod(source.path, 0o755); err != nil {
		t.Fatal(err)
	}
	cmdtest.WriteFile(t, filepath.Join(source.path, "other"), "* * * * * root b")

	_, err := source.load(permissiveStore)
	if err == nil || !strings.Contains(err.Error(), "-tz Europe/Berlin") {
		t.Errorf("load = %v, want an error with the flag to add", err)
	}
}

// startSharedHost starts a daemon in the given zone on s, and returns the daemon and its log.
func startSharedHost(t *testing.T, s store.Store, zone, text string) (*cronDaemon, *strings.Builder) {
	t.Helper()
	source := sharedSource(t, zone, text)
	d, log, start := newTestDaemon(t, s, source.path)
	d.source = source
	start()
	return d, log
}

// wantDailyIn lets d make its periodic checks for an hour. It then checks that d schedules only
// dailyLine, in the given zone.
func wantDailyIn(t *testing.T, d *cronDaemon, zone string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	d.serveReloads(ctx, nil)

	if got := len(d.scheduler.Jobs()); got != 1 {
		t.Fatalf("%d jobs are scheduled, want 1", got)
	}
	if got, want := d.jobs[0].Schedule.String(), "0 18 * * * "+zone; got != want {
		t.Errorf("the schedule is %q, want %q", got, want)
	}
}

func TestRolledBackZoneLeavesOtherHostsRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := model.New(model.Options{})
		untouched, log := startSharedHost(t, s, "UTC", dailyLine)
		wantDailyIn(t, untouched, "UTC")

		startSharedHost(t, s, "UTC", "CRON_TZ=America/New_York\n"+dailyLine)
		wantDailyIn(t, untouched, "UTC")

		rolledBack, _ := startSharedHost(t, s, "UTC", dailyLine)
		wantDailyIn(t, rolledBack, "UTC")
		if strings.Contains(log.String(), "level=ERROR") {
			t.Errorf("the untouched host has logged an error:\n%s", log)
		}
	})
}

func TestZoneInACommandRecordIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := model.New(model.Options{})
		record := store.ControlRecord{Key: commandPrefix + "daily", Value: `{"zone":{"name":"Europe/Berlin","offsets":[3600,7200]}}`}
		written, err := writeRecords(t.Context(), s, map[string]store.ControlRecord{"daily": record})
		if len(written) != 1 {
			t.Fatalf("the record was not written: %v", err)
		}

		d, _ := startSharedHost(t, s, "UTC", dailyLine)
		wantDailyIn(t, d, "UTC")
	})
}

func TestReloadThatRemovesTheZoneKeepsTheJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := startSharedHost(t, model.New(model.Options{}), "Europe/Berlin", "CRON_TZ=UTC\n"+dailyLine)
		cmdtest.WriteFile(t, d.source.path, dailyLine)
		d.reload(t.Context())

		wantDailyIn(t, d, "UTC")
		if !strings.Contains(log.String(), "CRON_TZ=Europe/Berlin") {
			t.Errorf("the log lacks the line to add:\n%s", log)
		}
	})
}
