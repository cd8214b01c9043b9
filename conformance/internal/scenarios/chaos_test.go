package scenarios

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

var (
	chaosFor  = flag.Duration("chaos", time.Minute, "how long chaos lasts")
	chaosSeed = flag.Uint64("seed", 0, "seed of chaos; 0: that of the test run")
)

// TestChaos injects random faults on one backend with a server and one without.
func TestChaos(t *testing.T) {
	if testing.Short() {
		t.Skip("starts many processes and waits for real leases")
	}
	tier.Slow(t, "injects faults for a minute")
	t.Parallel()

	seed := *chaosSeed
	if seed == 0 {
		seed = inconclusive.Seed()
	}

	for _, name := range []string{"sqlite", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "sqlite" {
				containertest.Need(t, images[name])
			}

			st, err := Open(t.Context(), Options{Path: "../../../plugins/" + name, Host: instance})
			mustStart(t, err)
			defer st.Close()

			// A seed may draw too few faults. Further seeds are played only after a pass.
			for n := range uint64(4) {
				if playChaos(t, st, *chaosFor, seed+n) {
					return
				}
			}
			inconclusive.Errorf(t, "none of four seeds produced both a run and a kill")
		})
	}
}

// playChaos runs one chaos play and reports whether it was conclusive.
func playChaos(t *testing.T, st *Stage, length time.Duration, seed uint64) bool {
	r, err := st.Chaos(t.Context(), Short, length, seed)
	if r == nil {
		mustStart(t, err)
	}

	var b strings.Builder
	r.Tell(&b)
	t.Logf("reproduce with -seed %d\n%s", seed, b.String())
	if r.OK() && err == nil {
		return r.Fates["ran"] > 0 && r.Acts["kill -9"] > 0
	}

	r.TellJobs(t.Output())
	fault := "the chaos run violated a rule; see the log above"
	if err != nil {
		fault = fmt.Sprintf("chaos ended early with %d violations: %v", len(r.Violations), err)
	}
	if r.inconclusive(err) {
		inconclusive.Errorf(t, "seed %d: %s; the machine stalled for up to %v", seed, fault, r.stall)
	} else {
		t.Errorf("seed %d: %s", seed, fault)
	}
	return true
}
