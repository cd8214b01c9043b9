package cron

import (
	"hash/maphash"
	"runtime"
	"slices"
	"sort"
	"sync"
	"time"
	"weak"
)

// A segment is a period of real time during which a zone's UTC offset is constant.
type segment struct {
	start, end int64 // Unix seconds, [start, end)
	offset     int64 // seconds east of UTC

	// from is the first civil second that this segment owns for fixed jobs: the first that no
	// earlier segment displayed. After a gap, it is the first skipped civil second. After an
	// overlap, it is the first civil second that is not repeated. The windows [from, end+offset) of
	// all segments therefore partition civil time: every civil second belongs to exactly one
	// segment.
	from int64
}

// instant maps a civil second in the segment's window to real time. A skipped civil second maps to
// the first instant after the gap.
func (seg segment) instant(civil int64) int64 { return max(civil-seg.offset, seg.start) }

// A zone is the table of a location's segments, in which adjacent segments with the same offset are
// merged. It is built once per location and shared, because querying a time.Location is several
// times slower for the years whose rules come from the zone file's footer.
type zone struct {
	segments []segment
	horizon  int64    // from here on the table repeats every 400 years
	index    []uint32 // for each bucket of 1<<indexShift seconds since 1970, the segment in which the bucket starts
}

// indexShift gives buckets of 194 days, so few buckets contain more than one clock change.
const indexShift = 24

// The table covers all time up to repeatUntil. The explicit transitions of the tz database end
// before repeatFrom (the last are Morocco's, in 2087). After that, zones follow a yearly rule, and
// the Gregorian calendar, including weekdays, repeats every 400 years.
var (
	repeatFrom  = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	repeatUntil = repeatFrom + cycleSeconds
)

// forever represents an infinite bound. It is small enough that adding offsets and spans cannot
// overflow.
const forever = int64(1) << 50

// zones holds the tables of the locations that are still in use.
var zones sync.Map // weak.Pointer[time.Location] -> *zone

func zoneOf(loc *time.Location) *zone {
	key := weak.Make(loc)
	if z, ok := zones.Load(key); ok {
		return z.(*zone)
	}

	z, loaded := zones.LoadOrStore(key, internZone(newZone(loc)))
	if !loaded {
		runtime.AddCleanup(loc, func(k weak.Pointer[time.Location]) { zones.Delete(k) }, key)
	}
	return z.(*zone)
}

// tables maps a hash to a zone table, so that locations with equal offsets share one table, even if
// their names differ. A table takes up to about 40 KB.
var (
	tables    sync.Map // uint64 -> weak.Pointer[zone]
	tableSeed = maphash.MakeSeed()
)

// internZone returns an existing table that equals z, or else registers and returns z.
func internZone(z *zone) *zone {
	var h maphash.Hash
	h.SetSeed(tableSeed)
	for _, seg := range z.segments {
		maphash.WriteComparable(&h, seg)
	}
	key := h.Sum64()

	if p, ok := tables.Load(key); ok {
		existing := p.(weak.Pointer[zone]).Value()
		if existing != nil && existing.horizon == z.horizon && slices.Equal(existing.segments, z.segments) {
			return existing
		}
	}

	p := weak.Make(z)
	tables.Store(key, p)
	runtime.AddCleanup(z, func(p weak.Pointer[zone]) { tables.CompareAndDelete(key, p) }, p)
	return z
}

func newZone(loc *time.Location) *zone {
	z := &zone{horizon: forever}
	for at := -forever; at < repeatUntil; {
		offset, end := probe(loc, at)
		seg := segment{start: at, end: end, offset: offset, from: -forever}
		at = end

		if n := len(z.segments); n > 0 {
			prev := &z.segments[n-1]
			if prev.offset == offset {
				prev.end = end
				continue
			}
			seg.from = max(prev.from, prev.end+prev.offset)
		}
		z.segments = append(z.segments, seg)
	}

	z.segments = append([]segment(nil), z.segments...) // drop the spare capacity, because the table is long-lived
	if z.segments[len(z.segments)-1].end != forever {
		z.horizon = repeatUntil
	}

	for i, seg := range z.segments[:len(z.segments)-1] {
		for int64(len(z.index))<<indexShift < seg.end {
			z.index = append(z.index, uint32(i))
		}
	}
	return z
}

// probe returns the UTC offset at the instant at, and a later instant until which that offset is
// guaranteed to hold.
func probe(loc *time.Location, at int64) (offset, end int64) {
	t := time.Unix(max(at, minUnix), 0).In(loc)
	_, zoneOffset := t.Zone()
	_, zoneEnd := t.ZoneBounds()
	if zoneEnd.IsZero() {
		return int64(zoneOffset), forever
	}

	end = zoneEnd.Unix()
	if end <= at {
		// Where a zone follows its yearly rule, ZoneBounds assumes that every year has 365 days. On
		// 31 December of a leap year it therefore returns an end that is not after t
		// (golang/go#81583). The real end of that year is one day later.
		end += secondsPerDay
	}
	return int64(zoneOffset), max(end, at+1) // always advance, so that newZone terminates
}

// at returns the segment that contains unix.
func (z *zone) at(unix int64) segment {
	if unix >= z.horizon {
		shift := (unix - repeatFrom) / cycleSeconds * cycleSeconds
		seg := z.at(unix - shift)
		seg.start += shift
		seg.end += shift
		seg.from += shift
		return seg
	}

	i := len(z.segments) - 1
	if unix < 0 {
		i = 0
	} else if bucket := unix >> indexShift; bucket < int64(len(z.index)) {
		i = int(z.index[bucket])
	}

	for unix >= z.segments[i].end {
		i++
	}
	return z.segments[i]
}

// instant maps a civil second to the real time at which a fixed job runs. The search starts at the
// segment near.
func (z *zone) instant(civil int64, near segment) int64 {
	seg := near
	if civil < seg.from || civil >= seg.end+seg.offset {
		seg = z.at(civil - seg.offset)
	}
	for civil < seg.from {
		seg = z.at(seg.start - 1)
	}
	for civil >= seg.end+seg.offset {
		seg = z.at(seg.end)
	}
	return seg.instant(civil)
}

// changes returns the segments that overlap [from, until).
func (z *zone) changes(from, until int64) []segment {
	lo := sort.Search(len(z.segments), func(i int) bool { return z.segments[i].end > from })
	hi := sort.Search(len(z.segments), func(i int) bool { return z.segments[i].start >= until })
	return z.segments[lo:hi]
}
