package jobsfile

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/base/yamlkeys"
)

// Zone returns the named time zone. It rejects "Local" and the empty name, so that every machine
// uses the same explicitly named zone.
func Zone(name string) (*time.Location, error) { return loadZone(cron.LoadLocation, name) }

func loadZone(load func(string) (*time.Location, error), name string) (*time.Location, error) {
	const known = "Europe/Athens"
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("zone is %q; it must be a name such as %s or UTC, the same on every machine", name, known)
	}

	loc, err := load(name)
	if err == nil {
		return loc, nil
	}

	if _, knownErr := load(known); knownErr != nil {
		return nil, fmt.Errorf("zone %s can't be looked up: this machine has no time zone data; "+
			"install it (the package tzdata), or import time/tzdata into the program: %w", yamlkeys.Quote(name), err)
	}
	return nil, fmt.Errorf("zone %s is unknown; it must be a name from the tz database, such as %s or UTC: %w",
		yamlkeys.Quote(name), known, err)
}
