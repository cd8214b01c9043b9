package bench

import (
	"testing"
	"time"

	netresearch "github.com/netresearch/go-cron"
	robfig "github.com/robfig/cron/v3"

	"github.com/anarchon-go/anarchon/core/cron"
)

// TestCronNext checks that Next is faster than in robfig/cron and netresearch/go-cron.
func TestCronNext(t *testing.T) {
	for _, zone := range []string{"UTC", "America/New_York"} {
		location, err := time.LoadLocation(zone)
		check(t, err)

		for _, expr := range []string{"*/5 * * * *", "30 2 * * *", "0 9 * * 1-5", "0 0 1 * *", "0 0 29 2 *"} {
			ours, err := cron.Parse(expr, location)
			check(t, err)
			original, err := robfig.ParseStandard("CRON_TZ=" + zone + " " + expr)
			check(t, err)
			fork, err := netresearch.ParseStandard("CRON_TZ=" + zone + " " + expr)
			check(t, err)

			took := alternate(15, timeNext(ours.Next), timeNext(original.Next), timeNext(fork.Next))
			oursTook := took[0]
			originalTook, forkTook := took[1], took[2]
			speedup := min(ratio(originalTook, oursTook), ratio(forkTook, oursTook))
			atLeast(t, expr+" "+zone+": time of the faster peer / ours", speedup, 1)
		}
	}
}

func timeNext(next func(time.Time) time.Time) func() float64 {
	// This is in the future, so that a cached time zone offset for the present does not help.
	from := time.Date(2031, 7, 15, 13, 37, 12, 0, time.UTC)
	return func() float64 {
		start := time.Now()
		for range 1000 {
			next(from)
		}
		return time.Since(start).Seconds()
	}
}
