package powertest

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	claimers  = 4   // several, so that claims are also sent in batches
	minGrants = 200 // before the power loss
)

// TestPowerLoss checks the settings under "Durability" in docs/stores/choosing.md, which lists these stores.
func TestPowerLoss(t *testing.T) {
	tier.Nightly(t, "starts every server four times")
	if testing.Short() {
		t.Skip("-short: the test mounts file systems and starts servers")
	}

	lease := map[string]any{"strategy": "lease"}
	claims := map[string]any{"strategy": "claims"}
	tests := []struct {
		name    string
		plugin  string
		config  map[string]any
		durable startFunc
		// control writes every claim without syncing it. It survives the crash of its process, so
		// it must lose claims to show that the test simulates more than a crash.
		control startFunc
	}{
		{"sqlite", "sqlite", nil, sqlite, nil}, // the plugin always syncs
		{"postgres", "postgres", nil, postgres(), postgres("-c", "fsync=off")},
		{"mariadb", "mysql", nil, mariaDB(), mariaDB("--innodb-flush-log-at-trx-commit=2", "--innodb-flush-log-at-timeout=2700")},
		{"redis", "redis", lease, redis("always"), redis("no")},
		{"nats-lease", "nats", lease, nats("sync_interval: always"), nats("")},
		{"nats-claims", "nats", claims, nats("sync_interval: always"), nats("")},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := newDisk(t) // may skip the test, so it comes before the build
			path := proc.Program{Package: "../../plugins/" + tt.plugin}.Build(t, "anarchon-plugin-"+tt.plugin)
			plugin := storekit.Plugin{Path: path, Config: tt.config}

			if lost := countLostClaims(t, d, plugin, tt.durable); lost > 0 {
				t.Errorf("%d slots were granted again after the power loss, want none", lost)
			}
			if tt.control == nil {
				return
			}

			t.Run("control", func(t *testing.T) {
				// Any process on the machine can flush the page cache, so this result is not conclusive.
				if countLostClaims(t, newDisk(t), plugin, tt.control) == 0 {
					inconclusive.Errorf(t, "a store that does not sync lost no claim, want at least one")
				}
			})
		})
	}
}

// countLostClaims simulates a power loss of a store on d during claims. It returns the number of
// granted slots that the restarted store grants to another instance.
func countLostClaims(t *testing.T, d disk, plugin storekit.Plugin, start startFunc) (lost int) {
	original := start(t, plugin, d.dir)
	d.sync(t) // otherwise a control also loses its initial files, and may not start again
	granted := claimUntilCrash(t, original)

	restarted := start(t, plugin, d.afterPowerLoss(t).dir)
	for _, claim := range granted {
		claim.ID = store.NewClaimID()
		claim.Instance = "after"

		switch verdict := await.Answer(t, restarted.Claim, claim).Verdict; verdict {
		case store.VerdictWon:
			lost++
		case store.VerdictRunning, store.VerdictFinished: // a claim-only store returns Finished
		default:
			t.Fatalf("the second claim of a slot has the verdict %v, want won, running or finished", verdict)
		}
	}

	t.Logf("lost %d of %d granted claims", lost, len(granted))
	return lost
}

// claimUntilCrash crashes the store while claims are in flight, and returns the claims that it granted.
func claimUntilCrash(t *testing.T, s runningStore) []store.ClaimRequest {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var workers sync.WaitGroup
	var grants atomic.Int64
	granted := make([][]store.ClaimRequest, claimers)
	for i := range claimers {
		workers.Go(func() {
			for ctx.Err() == nil {
				claim := newClaim()
				answer, err := s.Claim(ctx, claim)
				if err == nil && answer.Verdict == store.VerdictWon {
					granted[i] = append(granted[i], claim)
					grants.Add(1)
				}
			}
		})
	}

	await.Until(t, "the store grants claims", func() bool { return grants.Load() >= minGrants })
	if err := s.crash(); err != nil {
		testerr.Fatal(t, err)
	}

	cancel()
	workers.Wait()
	return slices.Concat(granted...)
}

// newClaim returns a claim of a new job. Its Lease and MaxLate outlast the test.
func newClaim() store.ClaimRequest {
	return store.ClaimRequest{
		Job:         rand.Text(),
		Slot:        time.Now().UnixMilli(),
		ID:          store.NewClaimID(),
		Instance:    "before",
		Reason:      store.ReasonScheduled,
		Lease:       time.Hour,
		MaxEarly:    time.Minute,
		MaxLate:     time.Hour,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
		HistorySize: 1,
	}
}
