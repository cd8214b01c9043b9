package bench

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/rabbitmq/rabbitmqstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	envHost  = "ANARCHON_LOAD_HOST"  // makes this binary an instance
	envWatch = "ANARCHON_LOAD_WATCH" // directory to which hosts and plugins write their resource samples
)

var backends = map[string]func(storekit.Env) storekit.Backend{
	"mysql":    mysqlstore.New,
	"nats":     natsstore.New,
	"postgres": postgresstore.New,
	"rabbitmq": rabbitmqstore.New,
	"redis":    redisstore.New,
	"sqlite":   sqlitestore.New,
}

var quiet = slog.New(slog.DiscardHandler)

// TestMain runs this binary as a plugin, as an instance or as the tests, depending on its environment.
func TestMain(m *testing.M) {
	role := "plugin"
	if os.Getenv(envHost) != "" {
		role = "host"
		os.Unsetenv(envHost) // or the plugin would inherit it
	}
	if dir := os.Getenv(envWatch); dir != "" {
		go watch(dir, role)
	}

	// In a plugin process, Embed serves the backend and does not return.
	for _, factory := range backends {
		storekit.Embed(factory)
	}

	if role == "host" {
		if err := hostMain(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// atMost logs a measurement, and fails the test if it is above the limit or not a number.
func atMost(t *testing.T, what string, value, limit float64) {
	t.Helper()
	if value <= limit {
		t.Logf("%s: %.2f (at most %v)", what, value, limit)
	} else {
		t.Errorf("%s: %.2f, want at most %v", what, value, limit)
	}
}

// atLeast logs a measurement, and fails the test if it is below the limit or not a number.
func atLeast(t *testing.T, what string, value, limit float64) {
	t.Helper()
	if value >= limit {
		t.Logf("%s: %.2f (at least %v)", what, value, limit)
	} else {
		t.Errorf("%s: %.2f, want at least %v", what, value, limit)
	}
}

// alternate calls the measurements one after the other for the given number of
// rounds, so that a change in the machine's speed affects all of them. It discards
// one additional first round, which warms up caches and connections. Element i of
// the result holds the values of measurement i.
func alternate(rounds int, measurements ...func() float64) [][]float64 {
	values := make([][]float64, len(measurements))
	for round := range 1 + rounds {
		for i, measure := range measurements {
			value := measure()
			if round > 0 {
				values[i] = append(values[i], value)
			}
		}
	}
	return values
}

// ratio returns the median of a[i] / b[i], where each pair was measured in the same round.
// Comparing the best of a with the best of b would be misleading, because a shared machine changes
// speed for seconds at a time.
func ratio(a, b []float64) float64 {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	return median(ratios)
}

func median(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }
