package cron

import (
	"os"
	"strings"
	"sync"
	"time"
)

// namedLocals caches the results of nameIfLocal. It is a map because a program can assign time.Local.
var namedLocals sync.Map // time.Local -> *time.Location

// nameIfLocal returns time.Local under its name in the tz database if possible, and any other location
// unchanged. Package time calls the host's zone "Local" if TZ is unset, and by its path if TZ names a file.
// Tools on other machines cannot compute the slots of a schedule in such a zone.
func nameIfLocal(loc *time.Location) *time.Location {
	if loc != time.Local {
		return loc
	}
	if name := loc.String(); name != "Local" && !strings.HasPrefix(name, "/") {
		return loc
	}
	if named, ok := namedLocals.Load(loc); ok {
		return named.(*time.Location)
	}

	link, _ := os.Readlink("/etc/localtime") // the file may be missing or a copy
	named := nameZone(loc, loc.String(), link, "UTC")
	namedLocals.Store(loc, named)
	return named
}

// nameZone returns the first candidate, a zone name or the path of a zone file, that has the same
// rules as local. If there is none, it returns local. Comparing the rules is necessary because a
// container often has another zone's file mounted over the target of /etc/localtime.
func nameZone(local *time.Location, candidates ...string) *time.Location {
	for _, name := range candidates {
		if _, below, ok := strings.Cut(name, "zoneinfo/"); ok {
			name = below
		}
		if name == "Etc/UTC" {
			name = "UTC"
		}
		if name == "" || name == "Local" { // LoadLocation accepts both, but neither is a name
			continue
		}

		if loc, err := LoadLocation(name); err == nil && zoneFingerprint(loc) == zoneFingerprint(local) {
			return loc
		}
	}
	return local
}

// zoneFingerprint returns the same value for two locations in which a schedule has the same fingerprint.
func zoneFingerprint(loc *time.Location) uint64 {
	s := Schedule{calendar: &calendar{zone: zoneOf(loc)}}
	return s.computeFingerprint()
}
