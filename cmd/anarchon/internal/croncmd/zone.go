package croncmd

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// hostZone returns the host's time zone, under its name in the tz database if possible. Tools on
// other machines cannot compute the slots of a schedule whose zone is called "Local".
func hostZone() *time.Location {
	if time.Local.String() == "UTC" {
		return time.Local // not time.UTC, so that crontab.Load can tell the host's zone from -tz UTC
	}
	link, _ := os.Readlink("/etc/localtime") // the file may be missing or a copy
	return nameZone(time.Local, os.Getenv("TZ"), link, "UTC")
}

// nameZone returns the first candidate, a zone name or the path of a zone file, that has the same
// rules as local. If there is none, it returns local. Comparing the rules is necessary because a
// container often has another zone's file mounted over the target of /etc/localtime.
func nameZone(local *time.Location, candidates ...string) *time.Location {
	rules := func(loc *time.Location) string { return cron.MustParse("0 0 * * *", loc).Fingerprint() }
	for _, name := range candidates {
		if _, below, ok := strings.Cut(name, "zoneinfo/"); ok {
			name = below
		}
		name = strings.TrimPrefix(name, ":")
		if name == "Etc/UTC" {
			name = "UTC"
		}

		if loc, err := jobsfile.Zone(name); err == nil && rules(loc) == rules(local) {
			return loc
		}
	}
	return local
}

// describeZones lists the time zones of the file's cron expressions, each with its offset at now.
// For a file without cron expressions, it describes the default zone.
func describeZones(file *crontab.File, byDefault *time.Location, now time.Time) string {
	describe := func(zone *time.Location) string { return zone.String() + now.In(zone).Format(" (-07:00)") }
	var zones []string
	for _, job := range file.Jobs {
		if s, ok := job.Schedule.(*cron.Schedule); ok {
			zones = append(zones, describe(s.Location()))
		}
	}
	if len(zones) == 0 {
		return describe(byDefault)
	}

	slices.Sort(zones)
	return strings.Join(slices.Compact(zones), ", ")
}

// warnAboutZones logs one warning if the store has any of the jobs under another time zone. The
// scheduler reports the disagreement too, but only after both hosts have run a job.
func (d *cronDaemon) warnAboutZones(ctx context.Context, jobs []crontab.Job) {
	names := make([]string, len(jobs))
	for i, job := range jobs {
		names[i] = job.Name
	}

	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	records, err := overview.Records(ctx, d.scheduler.Store(), names...)
	if err != nil {
		return // the store is unavailable or keeps no definitions
	}

	for _, job := range jobs {
		if stored := records.Jobs[job.Name].Value.Definition; stored != nil && differsInZone(job.Schedule, stored) {
			d.log.Warn("time zones disagree: another host, or an earlier start, registered this job with other zone rules; set CRON_TZ or -tz on every host",
				"job", job.Name, "ours", job.Schedule.String(), "theirs", stored.Schedule)
			return
		}
	}
}

// differsInZone reports whether stored has the same cron expression as s but different zone rules.
// It compares fingerprints, because two zones can have one name, and one zone can have two.
func differsInZone(s core.Schedule, stored *control.Definition) bool {
	ours, ok := s.(*cron.Schedule)
	if !ok {
		return false
	}

	// The last word of a schedule's text is its zone.
	expression := func(text string) string { return text[:strings.LastIndexByte(text, ' ')+1] }
	return expression(ours.String()) == expression(stored.Schedule) && ours.Fingerprint() != stored.Fingerprint
}
