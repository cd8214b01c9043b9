package croncmd

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/core/cron"
)

// storedZone describes a time zone to other hosts, which may have another tz database.
type storedZone struct {
	Name    string `json:"name"`    // not a name from the tz database if the host found none; see hostZone
	Offsets [2]int `json:"offsets"` // in seconds east of UTC, at offsetTimes
}

// offsetTimes are a day of each season. They are in the past, so that an update of the tz database
// does not change the offsets.
var offsetTimes = [2]time.Time{
	time.Date(2025, time.January, 15, 0, 0, 0, 0, time.UTC),
	time.Date(2025, time.July, 15, 0, 0, 0, 0, time.UTC),
}

func newStoredZone(loc *time.Location) storedZone {
	z := storedZone{Name: loc.String()}
	for i, t := range offsetTimes {
		_, z.Offsets[i] = t.In(loc).Zone()
	}
	return z
}

// location returns the zone with this host's rules for it, or nil if this host does not know its name.
func (z storedZone) location() *time.Location {
	loc, _ := jobsfile.Zone(z.Name)
	return loc
}

// String returns the zone's name, or else its offset.
func (z storedZone) String() string {
	if z.location() != nil {
		return z.Name
	}
	return offsetTimes[0].In(time.FixedZone("", z.Offsets[0])).Format("a zone that is at -07:00 in January")
}

// movesSlots reports whether s would have other slots in z during the year after now. This host's tz
// database supplies the rules of both zones, so its version does not matter. If a zone has no known
// name, only the offsets are compared.
func (z storedZone) movesSlots(s *cron.Schedule, now time.Time) bool {
	ours := newStoredZone(s.Location())
	if ours == z {
		return false
	}

	expression := strings.TrimSuffix(s.String(), ours.Name)
	if z.location() != nil && ours.location() != nil {
		return slotsDiffer(expression, ours.location(), z.location(), now)
	}
	for i := range z.Offsets {
		if slotsDiffer(expression, time.FixedZone("", ours.Offsets[i]), time.FixedZone("", z.Offsets[i]), now) {
			return true
		}
	}
	return false
}

// slotsDiffer reports whether a valid cron expression has different slots in two zones. It compares
// the next slot after each hour of a year.
func slotsDiffer(expression string, a, b *time.Location, from time.Time) bool {
	inA := cron.MustParse(expression, a)
	inB := cron.MustParse(expression, b)
	if inA.Fingerprint() == inB.Fingerprint() {
		return false
	}

	const step = time.Hour + time.Minute // visits every minute of the hour
	end := from.AddDate(1, 0, 0)
	for t := from; t.Before(end); t = t.Add(step) {
		if !inA.Next(t).Equal(inB.Next(t)) {
			return true
		}
	}
	return false
}
