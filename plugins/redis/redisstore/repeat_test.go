package redisstore

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// TestRepeatedClaimWaitsForReplicas repeats a claim on another connection while the replica is
// frozen. WAIT covers only the writes of its own connection, so the repeat must write too, or
// WAIT would count a replica that lacks the grant.
func TestRepeatedClaimWaitsForReplicas(t *testing.T) {
	primary := startServer(t, "--repl-diskless-sync-delay", "0")
	replica := replicaOf(t, primary)
	for _, strategy := range []string{"lease", "script"} { // The claim-only strategies share this code.
		t.Run(strategy, func(t *testing.T) {
			connect := func(waitReplicas int) (*redisBackend, *testlog.Buffer) {
				b, l, err := configure(t, options{
					"url": primary.url(), "strategy": strategy, "namespace": strategy,
					"waitReplicas": waitReplicas, "waitTimeout": "100ms", "callTimeout": "1m",
				})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { b.Close(bg) })
				return b, l
			}

			first, _ := connect(0)
			second, l := connect(1)
			replica.pause(t)

			q := claimNow("j")
			mustClaim(t, first, q, store.VerdictWon)
			mustClaim(t, second, q, store.VerdictWon)
			if !strings.Contains(l.String(), "have=0") {
				t.Errorf("no warning that the replica lacks the grant; the log is %q", l.String())
			}
		})
	}
}
