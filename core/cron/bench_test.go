package cron_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

// benchRows are common schedules and the rarest date.
var benchRows = []struct{ expr, zone string }{
	{"*/5 * * * *", "UTC"},
	{"30 2 * * *", "UTC"},
	{"*/5 * * * *", "America/New_York"},
	{"30 2 * * *", "America/New_York"},
	{"0 9 * * MON-FRI", "America/New_York"},
	{"0 18 L * *", "America/New_York"},
	{"0 0 29 2 *", "America/New_York"},
	{"*/5 * 29 2 *", "America/New_York"},
}

// benchFrom is unlikely to be in the current daylight saving period, so that time.Location's cache
// of the current offset does not help.
var benchFrom = time.Date(2031, 7, 15, 13, 37, 12, 0, time.UTC)

func BenchmarkNext(b *testing.B) {
	for _, row := range benchRows {
		b.Run(row.expr+" "+row.zone, func(b *testing.B) {
			s := cron.MustParse(row.expr, mustLoad(b, row.zone))
			b.ReportAllocs()
			for b.Loop() {
				s.Next(benchFrom)
			}
		})
	}
}

func BenchmarkPrev(b *testing.B) {
	for _, row := range benchRows {
		b.Run(row.expr+" "+row.zone, func(b *testing.B) {
			s := cron.MustParse(row.expr, mustLoad(b, row.zone))
			b.ReportAllocs()
			for b.Loop() {
				s.Prev(benchFrom)
			}
		})
	}
}

func BenchmarkParse(b *testing.B) {
	loc := mustLoad(b, "America/New_York")
	for _, expr := range []string{"*/5 * * * *", "30 2 * * *", "0 9 * * MON-FRI", "0,15,30,45 8-18 1,15,L * *", "0 0 29 2 *", "@daily"} {
		b.Run(expr, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := cron.Parse(expr, loc); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkFirstParse includes building the zone table, which happens once per location.
func BenchmarkFirstParse(b *testing.B) {
	for _, source := range zoneSources(b) {
		for _, z := range source.zones {
			if z.name != "America/New_York" && z.name != "US/Eastern" { // the same zone, whichever name comes first
				continue
			}
			b.Run(source.name, func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					loc := z.load(b)
					b.StartTimer()
					if _, err := cron.Parse("30 2 * * *", loc); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func BenchmarkFingerprint(b *testing.B) {
	s := cron.MustParse("30 2 * * *", mustLoad(b, "America/New_York"))
	b.ReportAllocs()
	for b.Loop() {
		s.Fingerprint()
	}
}

func TestNoAllocation(t *testing.T) {
	for _, row := range append(benchRows, struct{ expr, zone string }{"30 30 2 * 3 0#2", "America/New_York"}) {
		s := cron.MustParse(row.expr, mustLoad(t, row.zone))
		at := benchFrom
		if n := testing.AllocsPerRun(100, func() { at = s.Next(at) }); n != 0 {
			t.Errorf("%s %s: Next allocates %v times", row.expr, row.zone, n)
		}
		if n := testing.AllocsPerRun(100, func() { at = s.Prev(at.Add(-1)) }); n != 0 {
			t.Errorf("%s %s: Prev allocates %v times", row.expr, row.zone, n)
		}
	}
}

// BenchmarkZonePerJob creates one schedule per job, as a service does that stores a zone name for
// each tenant. It includes loading the zone, and reports the memory that each schedule keeps alive.
func BenchmarkZonePerJob(b *testing.B) {
	for name, load := range map[string]func(string) (*time.Location, error){
		"time.LoadLocation": time.LoadLocation,
		"cron.LoadLocation": cron.LoadLocation,
	} {
		b.Run(name, func(b *testing.B) {
			liveBytes := func() float64 {
				var stats runtime.MemStats
				for range 3 { // cleanups run after one collection and free memory for the next
					runtime.GC()
					time.Sleep(50 * time.Millisecond)
				}
				runtime.ReadMemStats(&stats)
				return float64(stats.HeapAlloc)
			}

			before := liveBytes()
			var kept []*cron.Schedule
			b.ReportAllocs()
			for b.Loop() {
				loc, err := load("America/New_York")
				if err != nil {
					b.Fatal(err)
				}
				kept = append(kept, cron.MustParse("30 2 * * *", loc))
			}

			b.ReportMetric((liveBytes()-before)/float64(len(kept)), "live-B/op")
			runtime.KeepAlive(kept)
		})
	}
}
