package scenarios

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// backends lists the plugins under test, as "plugin" or "plugin/variant".
var backends = []string{"sqlite", "redis", "postgres", "mysql", "nats", "nats/lease", "rabbitmq"}

// images maps a plugin to the image of the server that its scenarios use.
var images = map[string]string{"redis": "redis-8.8", "postgres": "postgres-18", "mysql": "mariadb-11.8", "nats": "nats-2.15", "rabbitmq": "rabbitmq-4.3"}

func TestEveryBundledStoreIsListed(t *testing.T) {
	bundled.WantAll(t, "../../..", "backends", backends)

	serverless := []string{"sqlite"}
	bundled.WantAll(t, "../../..", "images", slices.AppendSeq(serverless, maps.Keys(images)))
}

// hasServer reports whether the server of a plugin can be started. If not, a subtest is
// skipped with the reason.
func hasServer(t *testing.T, plugin string) (available bool) {
	t.Run("server of "+plugin, func(t *testing.T) {
		containertest.Need(t, images[plugin])
		available = true
	})
	return available
}

// maxConcurrentPlays can be high because a play's three instances and their plugins mostly wait.
const maxConcurrentPlays = 20

// TestScenarios plays every scenario on every backend. Where no server can be started, it
// plays on SQLite only.
func TestScenarios(t *testing.T) {
	if testing.Short() {
		t.Skip("starts many processes and waits for real leases")
	}
	t.Parallel()

	var all []Options
	for _, b := range backends {
		if plugin, variant, _ := strings.Cut(b, "/"); plugin == "sqlite" || hasServer(t, plugin) {
			all = append(all, Options{Path: "../../../plugins/" + plugin, Variant: variant, Host: instance})
		}
	}

	stages, err := OpenAll(t.Context(), all)
	mustStart(t, err)
	defer func() {
		if err := CloseAll(stages); err != nil {
			t.Error(err)
		}
	}()

	Perform(t.Context(), stages, Scenarios(), Short, maxConcurrentPlays, func(r *Result) {
		t.Run(r.Backend+"/"+r.Scenario.Name, func(t *testing.T) { reportResult(t, r) })
	})
}

// mustStart ends the test if a play could not be set up.
func mustStart(t *testing.T, err error) {
	t.Helper()
	if transient.Is(err) {
		inconclusive.Fatalf(t, "%v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func reportResult(t *testing.T, r *Result) {
	if r.NA != "" {
		t.Skip("does not apply: " + r.NA)
	}
	for _, why := range r.retries {
		inconclusive.LogRetry(t, why)
	}

	var faults []string
	if r.Err != nil {
		faults = append(faults, r.Err.Error())
	}
	for _, j := range r.Judged {
		switch {
		case j.Err != nil:
			faults = append(faults, fmt.Sprintf("%s: %v", j.Says, j.Err))
		case j.Figure != "":
			t.Logf("%s: %s", j.Says, j.Figure)
		}
	}

	if r.OK() {
		return
	}
	if text := strings.Join(faults, "\n"); r.inconclusive() {
		inconclusive.Errorf(t, "%s\nthe machine stalled for up to %v", text, r.stall)
	} else {
		t.Error(text)
	}

	if r.Record != nil {
		var b strings.Builder
		r.Record.Timeline(&b)
		t.Logf("timeline:\n%s", b.String())
	}
}
