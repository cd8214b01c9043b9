package bench

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
)

// slowCell is a server, a fleet and a fault. Its text has the form COLUMN/INSTANCESxJOBS/SETTINGS, such as
// postgres/10x200/sync=2s+lease=12s. The settings are "healthy", or those of [slowCell.settings].
type slowCell struct {
	column string // a key of slowColumns
	fleetSize
	fault
	lease    time.Duration // of the jobs; 0 means the default
	borrowed bool          // the backend uses the service's pool

	isWithinLimit bool // no run may be missed or repeated
}

type fleetSize struct{ instances, jobs int }

// fault is a way in which a server is slow or fails. The zero value is a healthy server.
type fault struct {
	// These last from faultStart to faultEnd.
	sync      time.Duration // is added to each sync of the disk
	statement time.Duration // is added to each statement, but not to logins and pings
	cores     float64       // the server's CPU quota; 0 means none

	// These start at incidentStart.
	outage time.Duration // all connections go silent permanently, as do those that are opened for this long
	lock   time.Duration // a transaction locks the row of a running job for this long

	distance time.Duration // is added to each round trip of the whole trial
}

// slowColumn is a kind of server.
type slowColumn struct {
	server  string // a key of rig.Servers
	backend string // for workload.Config
}

var slowColumns = map[string]slowColumn{
	"postgres":     {server: "postgres", backend: "postgres"},
	"pgbouncer":    {server: "postgres", backend: "postgres"},
	workload.River: {server: "postgres", backend: workload.River},
	"mariadb":      {server: "mariadb", backend: "mysql"},
	"mysql":        {server: "mysql", backend: "mysql"},
	"redis":        {server: "redis", backend: "redis"},
	"cluster":      {server: "redis", backend: "redis"},
}

// settings returns pointers to the fields that the text of a cell can set, by name.
func (c *slowCell) settings() map[string]any {
	return map[string]any{
		"sync": &c.sync, "statement": &c.statement, "cpu": &c.cores,
		"outage": &c.outage, "lock": &c.lock, "distance": &c.distance,
		"lease": &c.lease, "borrowed": &c.borrowed,
	}
}

func (c slowCell) String() string {
	var set []string
	for name, field := range c.settings() {
		var value any
		switch field := field.(type) {
		case *time.Duration:
			value = *field
		case *float64:
			value = *field
		case *bool:
			value = *field
		}
		if value != time.Duration(0) && value != 0.0 && value != false {
			set = append(set, fmt.Sprint(name, "=", value))
		}
	}

	if len(set) == 0 {
		set = []string{"healthy"}
	}
	slices.Sort(set)
	return fmt.Sprintf("%s/%dx%d/%s", c.column, c.instances, c.jobs, strings.Join(set, "+"))
}

func parseSlowCell(text string) (c slowCell, err error) {
	parts := strings.Split(text, "/")
	if len(parts) != 3 {
		return c, errors.New("want COLUMN/INSTANCESxJOBS/SETTINGS, such as postgres/10x200/sync=2s")
	}

	c.column = parts[0]
	if _, ok := slowColumns[c.column]; !ok {
		return c, fmt.Errorf("the column is %q; want one of %v", c.column, slices.Sorted(maps.Keys(slowColumns)))
	}

	_, err = fmt.Sscanf(parts[1]+"\n", "%dx%d\n", &c.instances, &c.jobs)
	if err != nil || c.instances < 1 || c.jobs <= lockedJob {
		return c, fmt.Errorf("the fleet is %q; want instances and more than %d jobs, such as 10x200", parts[1], lockedJob)
	}

	if parts[2] == "healthy" {
		return c, nil
	}
	for setting := range strings.SplitSeq(parts[2], "+") {
		if err := c.set(setting); err != nil {
			return c, fmt.Errorf("%s: %w", setting, err)
		}
	}
	return c, c.checkSupported()
}

func (c *slowCell) set(setting string) (err error) {
	name, value, _ := strings.Cut(setting, "=")
	switch field := c.settings()[name].(type) {
	case *time.Duration:
		*field, err = time.ParseDuration(value)
	case *float64:
		*field, err = strconv.ParseFloat(value, 64)
	case *bool:
		*field, err = strconv.ParseBool(value)
	default:
		err = fmt.Errorf("unknown setting; want one of %v", slices.Sorted(maps.Keys(c.settings())))
	}
	return err
}

// checkSupported refuses a setting that would have no effect, or not the intended one.
func (c slowCell) checkSupported() error {
	backend := slowColumns[c.column].backend
	switch {
	case backend == workload.River && (c.lock > 0 || c.lease > 0 || c.borrowed):
		return errors.New("lock, lease and borrowed do not apply to River")
	case backend == "redis" && c.lock > 0:
		return errors.New("lock needs a SQL server")
	case c.borrowed && c.column == "cluster":
		return errors.New("borrowed needs a single server; use the column redis")
	case c.borrowed && backend == "mysql" && c.statement > 0:
		return errors.New("statement needs the plugin's own connections to MySQL; omit borrowed")
	case max(c.outage, c.lock) > faultEnd-incidentStart:
		return fmt.Errorf("outage and lock may last at most %v", faultEnd-incidentStart)
	}
	return nil
}

func TestParseSlowCell(t *testing.T) {
	for _, text := range []string{"redis/3x50/healthy", "mysql/30x1000/borrowed=true+cpu=0.05+lease=12s+outage=35s"} {
		c, err := parseSlowCell(text)
		check(t, err)
		if c.String() != text {
			t.Errorf("%s was parsed as %s", text, c)
		}
	}

	for _, text := range []string{
		"postgres", "oracle/3x50/healthy", "redis/3/healthy", "redis/3x50x/healthy",
		"redis/3x50/sync=2", "redis/3x50/disk=2s", "redis/3x50/lock=5s", "mysql/3x50/lock=1h",
	} {
		if c, err := parseSlowCell(text); err == nil {
			t.Errorf("%s was parsed as %s, want an error", text, c)
		}
	}
}
