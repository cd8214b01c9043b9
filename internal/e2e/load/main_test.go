// Package load tests a service under heavy and idle load on a real store. Each instance is a
// separate process with its own plugin. The scenarios are:
//
//   - Minute boundary: thousands of jobs are due at the same slot on every instance.
//   - Idle: a standby instance, and an instance with 100,000 jobs that are not due.
//   - Soak: a long constant load, during which resource use must not grow.
//
// Flags enable the measurements. docs/reference/benchmarks.md has the commands and the results.
package load

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

var (
	backend   = flag.String("backend", "", "the store: redis, postgres or sqlite")
	instances = flag.Int("instances", 3, "how many instances, each a process with its plugin")
	jobs      = flag.Int("jobs", 10_000, "how many jobs are due simultaneously")
	profiles  = flag.String("profiles", "", "a directory for CPU profiles of hosts and plugins during the load")
)

const (
	envHost  = "ANARCHON_LOAD_HOST"  // makes this binary an instance
	envWatch = "ANARCHON_LOAD_WATCH" // directory to which hosts and plugins write their resource samples
)

func TestMain(m *testing.M) {
	role := "plugin"
	if os.Getenv(envHost) != "" {
		role = "host"
	}
	if dir := os.Getenv(envWatch); dir != "" {
		go watch(dir, role)
	}
	// The plugins are embedded in the test binary, so nothing else needs to be built.
	storekit.Embed(sqlitestore.New)
	storekit.Embed(redisstore.New)
	storekit.Embed(postgresstore.New)
	if role == "host" {
		if err := hostMain(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}
