package cron_test

import (
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

var (
	full = flag.Bool("cron.full", false, "compare with the oracle using five expressions per clock change instead of one")
	seed = flag.Uint64("cron.seed", 1, "seed of the random expressions")
)

// TestAgainstOracle compares Next and Prev with the oracle around every clock change from 1975 to
// 2040, in every zone of each tz database on this machine. It uses one random expression per
// change, or five with -cron.full. The expressions depend only on the seed, the zone and the
// change.
func TestAgainstOracle(t *testing.T) {
	exprCount := 1
	if *full {
		exprCount = 5
	}

	for i, source := range zoneSources(t) {
		t.Run(source.name, func(t *testing.T) {
			if i > 0 && !tier.IsReduced() {
				tier.Nightly(t, "repeats the test with another copy of the time zones")
			}

			var windows, firings int
			for _, z := range source.zones {
				loc := z.load(t)
				changes := transitions(loc)
				if len(changes) == 0 {
					changes = []time.Time{time.Date(2024, 2, 28, 0, 0, 0, 0, time.UTC)}
				}
				if tier.IsReduced() {
					changes = changes[len(changes)-1:]
				}

				for _, change := range changes {
					h := fnv.New64a()
					fmt.Fprint(h, z.name, change.Unix())
					windows++
					firings += compareAround(t, rand.New(rand.NewPCG(*seed, h.Sum64())), loc, change, exprCount)
					if t.Failed() {
						return
					}
				}
			}
			t.Logf("%d zones, %d clock changes, %d firings (seed %d)", len(source.zones), windows, firings, *seed)
		})
	}
}

// compareAround compares the given number of random expressions around a clock change at minute
// resolution, and around some changes also at second resolution.
func compareAround(t *testing.T, rng *rand.Rand, loc *time.Location, change time.Time, exprCount int) (firings int) {
	const day = 24 * time.Hour
	const withSeconds, withoutSeconds = true, false

	ticks := walkClock(loc, change.Add(-3*day), change.Add(3*day), time.Minute)
	from, to := change.Add(-2*day), change.Add(2*day)
	for range exprCount {
		firings += compare(t, rng, loc, randomExpr(rng, change.In(loc), withoutSeconds), ticks, from, to)
	}

	if rng.IntN(20) == 0 {
		ticks := walkClock(loc, change.Add(-4*time.Hour), change.Add(3*time.Hour), time.Second)
		for range exprCount {
			expr := randomExpr(rng, change.In(loc), withSeconds)
			firings += compare(t, rng, loc, expr, ticks, change.Add(-3*time.Hour), change.Add(3*time.Hour))
		}
	}
	return firings
}

// compare checks Next and Prev at each firing in [from, to), just before and after it, and at random instants.
func compare(t *testing.T, rng *rand.Rand, loc *time.Location, expr string, ticks []tick, from, to time.Time) int {
	t.Helper()
	s, err := cron.Parse(expr, loc)
	if errors.Is(err, cron.ErrNever) && !newOracle(expr).fixed {
		return 0 // such as "*/7 3 * 3 7L" in Helsinki, which could fire under the rules of 1981
	}
	if err != nil {
		t.Fatalf("%q in %s: %v", expr, loc, err)
	}

	lo, hi := from.Unix(), to.Unix()
	want := newOracle(expr).firings(ticks, lo, hi)
	at := []int64{lo, hi - 1}
	for range 8 {
		at = append(at, lo+rng.Int64N(hi-lo))
	}
	for _, f := range want {
		at = append(at, f-1, f, f+1)
	}

	for _, unix := range at {
		if unix < lo || unix >= hi {
			continue
		}

		when := time.Unix(unix, rng.Int64N(2)*rng.Int64N(1e9)) // half of the instants are whole seconds
		i, _ := slices.BinarySearch(want, unix+1)              // want[i] is the first after unix

		next := s.Next(when).Unix()
		nextAgrees := next >= hi
		if i < len(want) {
			nextAgrees = next == want[i]
		}
		if !nextAgrees {
			t.Errorf("%q in %s: Next(%s) = %s, the oracle returns %s", expr, loc, stamp(unix, loc), stamp(next, loc), nth(want, i, loc))
			return 0
		}

		prev := s.Prev(when).Unix()
		prevAgrees := prev < lo
		if i > 0 {
			prevAgrees = prev == want[i-1]
		}
		if !prevAgrees {
			t.Errorf("%q in %s: Prev(%s) = %s, the oracle returns %s", expr, loc, stamp(unix, loc), stamp(prev, loc), nth(want, i-1, loc))
			return 0
		}
	}
	return len(want)
}

func stamp(unix int64, loc *time.Location) string {
	return time.Unix(unix, 0).In(loc).Format("2006-01-02 15:04:05-07:00")
}

func nth(want []int64, i int, loc *time.Location) string {
	if i < 0 || i >= len(want) {
		return "none in the window"
	}
	return stamp(want[i], loc)
}

// randomExpr returns an expression that is likely to fire near the given local time.
func randomExpr(rng *rand.Rand, near time.Time, seconds bool) string {
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	// around returns a number within spread of value, in a field that has count values from lowest on.
	around := func(value, spread, lowest, count int) string {
		v := (value-lowest+rng.IntN(2*spread+1)-spread+count)%count + lowest
		return strconv.Itoa(v)
	}
	// list returns a field of a random form, built from such numbers.
	list := func(value, spread, lowest, count int) string {
		one := func() string { return around(value, spread, lowest, count) }
		return pick("*", "*", "*", one(), one(), one()+","+one(), one()+"-"+one(), one()+"-"+one()+"/1", one()+"/"+strconv.Itoa(1+rng.IntN(count)),
			"*/"+strconv.Itoa(1+rng.IntN(count)), fmt.Sprintf("%d-%d/%d", lowest, lowest+count-1, 1+rng.IntN(count)))
	}

	minute := pick(list(near.Minute(), 30, 0, 60), "0", "30", "15,45", "*/20", "59", "50-10", "*/7")
	hour := pick(list(near.Hour(), 2, 0, 24), around(near.Hour(), 2, 0, 24), around(near.Hour(), 1, 0, 24), "*", "22-2", "0", "23")
	dom := pick("*", "*", "*", "?", list(near.Day(), 1, 1, 31), "L", "L-1", "LW", around(near.Day(), 1, 1, 31)+"W", "*/2", "*/9,5")
	month := pick("*", "*", "*", around(int(near.Month()), 1, 1, 12), "OCT-MAR", "*/2", "FEB/2")
	dow := pick("*", "*", "*", "?", around(int(near.Weekday()), 1, 0, 7), "SAT-MON", "5-7", "SUN", "0#1,0#2", "7L", "MON-FRI", "*/2", "MON/2", "0/3")
	if month != "*" {
		dom = "*" // avoid dates that do not exist
	}

	fields := []string{minute, hour, dom, month, dow}
	if seconds {
		fields = append([]string{pick(list(near.Second(), 30, 0, 60), "0", "*/13", "30,59", "58-2")}, fields...)
		fields = append(fields, pick("", "*"))
	}
	return strings.Join(fields, " ")
}

// TestOracleSeesFaults verifies that the comparison can fail: an oracle that treats a fixed job as
// an interval job, or the reverse, must disagree with the package around a clock change.
func TestOracleSeesFaults(t *testing.T) {
	loc := mustLoad(t, "America/New_York")
	for _, expr := range []string{"30 2 * * *", "*/30 2 * * *", "30 1 * * *", "*/30 1 * * *"} {
		differ := false
		for _, change := range []time.Time{time.Date(2024, 3, 10, 7, 0, 0, 0, time.UTC), time.Date(2024, 11, 3, 6, 0, 0, 0, time.UTC)} {
			ticks := walkClock(loc, change.Add(-24*time.Hour), change.Add(24*time.Hour), time.Minute)
			o := newOracle(expr)
			right := o.firings(ticks, change.Unix()-12*3600, change.Unix()+12*3600)
			o.fixed = !o.fixed
			wrong := o.firings(ticks, change.Unix()-12*3600, change.Unix()+12*3600)

			s := cron.MustParse(expr, loc)
			var got []int64
			for at := s.Next(change.Add(-12*time.Hour - time.Second)); at.Before(change.Add(12 * time.Hour)); at = s.Next(at) {
				got = append(got, at.Unix())
			}
			if !slices.Equal(got, right) {
				t.Errorf("%q: got %v, want %v", expr, got, right)
			}
			differ = differ || !slices.Equal(got, wrong)
		}
		if !differ {
			t.Errorf("%q: the deliberately wrong oracle agrees with the package", expr)
		}
	}
}
