package cron

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"time"
	"weak"
)

// maxZoneName limits the length of a zone name, which errors quote. Names in the tz database are
// much shorter.
const maxZoneName = 255

// loaded caches the results of LoadLocation.
var loaded sync.Map // name -> *time.Location

// LoadLocation is like [time.LoadLocation], but reads each zone only once per process. Use it when
// many jobs name their own zone. A zone that is already loaded keeps its rules if the machine's tz
// database is updated. LoadLocation is safe for concurrent use.
func LoadLocation(name string) (*time.Location, error) {
	if loc, ok := loaded.Load(name); ok {
		return loc.(*time.Location), nil
	}
	if len(name) > maxZoneName {
		return nil, fmt.Errorf("unknown time zone %s", truncate(name))
	}

	loc, err := time.LoadLocation(name)
	// A zone file has any number of paths, such as Europe//Athens. Caching them all would let user
	// input grow the cache without limit.
	if err != nil || name == "Local" || path.Clean(name) != name {
		return loc, err
	}

	first, _ := loaded.LoadOrStore(strings.Clone(name), loc)
	return first.(*time.Location), nil
}

var (
	// latestByName holds, for each zone name, the location that later ones are compared with.
	latestByName sync.Map // name -> weak.Pointer[time.Location]
	// duplicates records the result of each successful comparison while the duplicate is in use.
	duplicates sync.Map // weak.Pointer[time.Location] -> *time.Location
)

// sharedLocation returns a location that is already in use and identical to loc, or else loc. Each
// call of time.LoadLocation returns a new copy of the zone's rules. Sharing one copy avoids building
// a zone table for each of the others, and lets them be garbage collected.
func sharedLocation(loc *time.Location) *time.Location {
	if loc == time.UTC || loc == time.Local { // package time recognizes these two by address
		return loc
	}

	key := weak.Make(loc)
	if _, ok := zones.Load(key); ok {
		return loc
	}
	if shared, ok := duplicates.Load(key); ok {
		return shared.(*time.Location)
	}

	name := loc.String()
	if latest, ok := latestByName.Load(name); ok {
		// The name does not identify the rules: time.FixedZone and time.LoadLocationFromTZData accept
		// any name. DeepEqual compares the rules, which package time does not export.
		if shared := latest.(weak.Pointer[time.Location]).Value(); shared != nil && reflect.DeepEqual(shared, loc) {
			if shared != loc { // an entry that refers to its own key would never be freed
				duplicates.Store(key, shared)
				runtime.AddCleanup(loc, func(key weak.Pointer[time.Location]) { duplicates.Delete(key) }, key)
			}
			return shared
		}
	}

	latestByName.Store(name, key)
	runtime.AddCleanup(loc, func(key weak.Pointer[time.Location]) { latestByName.CompareAndDelete(name, key) }, key)
	return loc
}
