package natsstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestCost measures the size of a lease stream per stored run, once the histories are full. The figure
// is in docs/reference/benchmarks.md, and the advice on the stream's size allows twice this test's upper limit.
func TestCost(t *testing.T) {
	const (
		jobs      = 2
		history   = 100
		runs      = 150 // so many that an untrimmed history exceeds maxPerRun
		minPerRun = 400
		maxPerRun = 800
	)
	o := withLease(options(t))
	b := openAny(t, o)
	first := time.Now().Add(-time.Hour).UnixMilli()

	for job := range jobs {
		claim := dueClaim(fmt.Sprint("reports/customer-", job), "billing-7d4b9c6f5-x2x9q/1/3f9a")
		claim.MaxLate = 2 * time.Hour
		claim.HistorySize = history

		for run := range int64(runs) {
			claim.Slot = first + 1000*run
			claim.ID = store.NewClaimID()
			token := mustClaimAny(t, b, claim, store.VerdictWon).Token
			if _, err := b.Finish(t.Context(), finishOf(claim, token, store.OutcomeSuccess)); err != nil {
				testerr.Fatal(t, err)
			}
		}
	}

	stream, err := admin(t, o["url"].(string)).Stream(t.Context(), openCells(t, o).stream)
	if err != nil {
		testerr.Fatal(t, err)
	}

	perRun := stream.CachedInfo().State.Bytes / (jobs * history)
	t.Logf("a stored run takes %d bytes", perRun)
	if perRun < minPerRun || perRun > maxPerRun {
		t.Errorf("a stored run takes %d bytes, want %d to %d", perRun, minPerRun, maxPerRun)
	}
}
