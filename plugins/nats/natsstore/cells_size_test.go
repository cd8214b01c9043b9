package natsstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestFullRecordCanFinish checks that grants stop while a job's message still has room for a
// pause and for finishes, whichever setting limits its size.
func TestFullRecordCanFinish(t *testing.T) {
	for setting, maxPayload := range map[string]int32{"max_payload": minMessageSize, "max_msg_size": 1 << 20} {
		t.Run(setting, func(t *testing.T) {
			s := ownServer(t, fmt.Sprint("jetstream: enabled, max_payload: ", maxPayload))
			b := openAny(t, withLease(map[string]any{"url": s.url, "namespace": "full", "callTimeout": "30s"}))
			if setting == "max_msg_size" {
				editStream(t, admin(t, s.url), "anarchon_full_lease", func(c *jetstream.StreamConfig) { c.MaxMsgSize = minMessageSize })
			}

			q := dueClaim("j", "a")
			q.Overlap = store.OverlapAllow
			q.Lease = store.MaxLease
			q.MaxLate = store.MaxBound

			var runs []store.FinishRequest
			for ; ; q.Slot++ {
				q.ID = store.NewClaimID()
				got, err := b.Claim(t.Context(), q)
				if errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "record is full") {
					break
				}
				if err != nil || got.Verdict != store.VerdictWon || len(runs) > 500 {
					t.Fatalf("claim after %d grants = %+v, %v; want won, or an error about the full record", len(runs), got, err)
				}
				runs = append(runs, store.FinishRequest{
					Job: q.Job, Slot: q.Slot, Token: got.Token, Outcome: store.OutcomeFailed, Error: fmt.Sprintf("%*s", store.MaxErrorLength, "failed"),
				})
			}
			t.Logf("%d runs fit", len(runs))

			// Pause the job, and resume it.
			for _, until := range []int64{q.Slot + store.MaxLease.Milliseconds(), 0} {
				if _, err := b.(store.Pauser).Pause(t.Context(), store.PauseRequest{Job: q.Job, Until: until, By: "operator", Why: "full"}); err != nil {
					testerr.Fatal(t, err)
				}
			}

			for i, r := range b.(storekit.FinishBatcher).FinishBatch(t.Context(), runs) {
				if r.Err != nil || !r.Answer.Recorded {
					t.Fatalf("finish %d of %d = %+v; want recorded", i+1, len(runs), r)
				}
			}

			// The finishes have made room for the claim that was refused.
			mustClaimAny(t, b, q, store.VerdictWon)
		})
	}
}
