package traffic

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// shortPages returns one attempt per page, as the protocol allows.
type shortPages struct{ store.Store }

func (s shortPages) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	req.Limit = 1
	return s.Store.History(ctx, req)
}

func TestSettleReadsEveryPage(t *testing.T) {
	const runs = 3
	s := model.New(model.Options{})
	for i := range int64(runs) {
		claim := store.ClaimRequest{
			Job: "j", Slot: time.Now().UnixMilli() - 1000 + i, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
			Lease: time.Minute, MaxLate: time.Hour, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 10,
		}
		if _, err := s.Claim(t.Context(), claim); err != nil {
			t.Fatal(err)
		}
	}

	recorder := history.NewRecorder("short pages", store.KindLease)
	traffic := &Traffic{Recorder: recorder, Kind: store.KindLease, Stores: []store.Store{shortPages{s}}, jobs: map[string]bool{"j": true}}
	if err := traffic.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}

	ops := recorder.History().Ops
	if page := ops[len(ops)-1].Page; len(page.Attempts) != runs || page.Next != "" {
		t.Errorf("the last read has %d attempts and the cursor %q, want %d and none", len(page.Attempts), page.Next, runs)
	}
}
