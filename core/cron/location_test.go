package cron_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

func TestLoadLocationCachesZones(t *testing.T) {
	for name, wantCached := range map[string]bool{"Asia/Tokyo": true, "Asia//Tokyo": false} {
		first, err := cron.LoadLocation(name)
		if err != nil && !wantCached {
			continue // only a tz database in a directory accepts this path
		}
		if second, _ := cron.LoadLocation(name); err != nil || (first == second) != wantCached {
			t.Errorf("%s: got %p and %p, %v; want cached = %t", name, first, second, err, wantCached)
		}
	}

	if _, err := cron.LoadLocation("Mars/Olympus"); err == nil {
		t.Error("an unknown zone was loaded")
	}
}

// Every zone of the tz database is loaded under one name. Many have the same offset today and differ
// only in their history.
func TestZonesWithOneNameStayDistinct(t *testing.T) {
	var kept []*cron.Schedule // so that each zone is compared with a live one
	for _, z := range zoneSources(t)[0].zones {
		unshared := cron.MustParse("0 12 * * *", z.load(t))
		z.name = "tenant"
		s := cron.MustParse("0 12 * * *", z.load(t))
		kept = append(kept, s)

		for year := 1940; year < 2060; year += 3 {
			at := time.Date(year, 7, 1, 0, 0, 0, 0, time.UTC)
			if got, want := s.Next(at).String(), unshared.Next(at).String(); got != want {
				t.Fatalf("zone %d, %s: Next is %s, want %s", len(kept), unshared, got, want)
			}
		}
	}
}
