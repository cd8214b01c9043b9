package conformance

import (
	"flag"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/checks"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/mutants"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

var seriesSeeds = flag.Int("seeds", 50, "number of seeds with which correct stores must pass the randomized checks; -short uses one")

// Correct stores pass the randomized checks with many seeds and any latency. A false alarm is the
// most likely bug in such a check.
func TestCorrectStoresPassRandomizedChecks(t *testing.T) {
	kitTest(t)
	t.Parallel()
	claimOnly := []model.ClaimOnly{bounded, {NoClock: true}, {NoFence: true, NoClock: true}}
	names := []string{"none", "network", "slow", "stalls"}
	for _, id := range []string{"linear/shared", "linear/cut-off", "explore/rules", "explore/names"} {
		c, ok := checks.Get(id)
		if !ok {
			t.Fatalf("no check %s", id)
		}
		for seed := range seedCount(*seriesSeeds) {
			for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
				t.Run(fmt.Sprintf("%s/%v/seed %d", id, kind, seed), func(t *testing.T) {
					t.Parallel()
					i := int(seed)
					setting := mutants.Setting{Lag: lags[names[i%len(names)]], ClaimOnly: claimOnly[i%len(claimOnly)]}
					res := runCheck(t, seed, c, func() kit.Subject { return mutants.Model(kind, model.NoFault, setting) })
					if res.Outcome != kit.Pass {
						reportFailure(t, res.Disturbed, "a correct store did not pass\n%s", res.Text())
					}
				})
			}
		}
	}
}
