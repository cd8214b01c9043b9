package status

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// failureBehind returns a store in which job j has failed once, and has started n runs since.
func failureBehind(t *testing.T, kind store.Kind, n int) store.Store {
	s := coretest.NewStore(kind)
	for i := range n + 1 {
		time.Sleep(time.Second)
		req := store.ClaimRequest{
			Job: "j", Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
			Lease: time.Hour, MaxLate: time.Second, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 100,
			Schedule: core.Every(24 * time.Hour).String(),
		}
		won, err := s.Claim(t.Context(), req)
		if err == nil && i == 0 {
			finish := store.FinishRequest{Job: "j", Slot: req.Slot, Token: won.Token, ID: req.ID, Outcome: store.OutcomeFailed, Error: "disk full"}
			_, err = s.Finish(t.Context(), finish)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestRunningJobKeepsFailing(t *testing.T) {
	for name, c := range map[string]struct {
		kind    store.Kind
		running int
	}{
		"claim-only":              {store.KindClaimOnly, 1},
		"claim-only, overlapping": {store.KindClaimOnly, 60},
		"lease, overlapping":      {store.KindLease, 60},
	} {
		t.Run(name, func(t *testing.T) {
			atNoon(t, func(t *testing.T) {
				s := failureBehind(t, c.kind, c.running)
				wantText(t, pageText(get(t, pageOf(t, s, Options{Visitor: onlooker}), "")), "1 failing", "last run failed", "disk full")
				wantText(t, pageText(get(t, pageOf(t, s, Options{Visitor: onlooker}), "?job=j")), "Needs attention", "disk full")
			})
		})
	}
}
