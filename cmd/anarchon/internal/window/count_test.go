package window

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// reorderingStore lets a claim of a newer slot overtake older ones, and counts the grants.
type reorderingStore struct {
	store.Store
	grants atomic.Int64
}

func (s *reorderingStore) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	time.Sleep(time.Duration(100-req.Slot%100) * time.Microsecond)
	answer, err := s.Store.Claim(ctx, req)
	if answer.Verdict == store.VerdictWon {
		s.grants.Add(1)
	}
	return answer, err
}

func TestRefusedSlotsDoNotCountAsRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &reorderingStore{Store: coretest.NewStore(store.KindLease)}
		p := Probe{Store: s, Prefix: "p", Claimant: "c"}

		samples, err := p.ByCount(t.Context(), []int{200})
		if err != nil {
			t.Fatal(err)
		}
		if got, reported := s.grants.Swap(0), CountBounds(samples).Remembered; float64(got) != reported {
			t.Errorf("ByCount reports %v runs, but the store granted %d", reported, got)
		}

		if err := p.fill(t.Context(), []int{100, 30, 0}); err != nil {
			t.Fatal(err)
		}
		if got := s.grants.Load(); got != 130 {
			t.Errorf("grants of the fill = %d, want 130", got)
		}
	})
}

// batchingStore also accepts batches, and takes a second for each call.
type batchingStore struct {
	reorderingStore
	failsItems bool // every third slot of a batch fails
}

func (s *batchingStore) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	time.Sleep(time.Second)
	return s.reorderingStore.Claim(ctx, req)
}

func (s *batchingStore) Batches() store.Batches {
	claim := func(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
		time.Sleep(time.Second)
		results := make([]store.Result[store.ClaimAnswer], len(reqs))
		for i, req := range reqs {
			if s.failsItems && req.Slot%3 == 0 {
				results[i].Err = store.ErrUnknown
				continue
			}
			results[i].Answer, results[i].Err = s.reorderingStore.Claim(ctx, req)
		}
		return results
	}
	return store.Batches{Of: s, Claim: claim}
}

func TestRefusedSlotsAreReplacedInBatches(t *testing.T) {
	type wrapper struct{ *batchingStore }
	for name, c := range map[string]struct {
		failsItems, isWrapped bool
		minTrips, maxTrips    time.Duration
	}{
		"in order":      {maxTrips: 20},
		"failing items": {failsItems: true, maxTrips: 45},
		"wrapped store": {isWrapped: true, minTrips: 150, maxTrips: 210}, // a batch would bypass the wrapper
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &batchingStore{failsItems: c.failsItems}
				s.Store = coretest.NewStore(store.KindLease)
				p := Probe{Store: s, Prefix: "p", Claimant: "c"}
				if c.isWrapped {
					p.Store = wrapper{s}
				}

				start := time.Now()
				if _, err := p.ByCount(t.Context(), []int{200}); err != nil {
					t.Fatal(err)
				}
				if got := s.grants.Load(); got != 201 {
					t.Errorf("grants = %d, want 201", got)
				}
				if trips := time.Since(start) / time.Second; trips < c.minTrips || trips > c.maxTrips {
					t.Errorf("round trips = %d, want %d to %d", trips, c.minTrips, c.maxTrips)
				}
			})
		})
	}
}

// refusingStore grants only its first claim.
type refusingStore struct {
	store.Store
	claims atomic.Int64
}

func (s *refusingStore) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	switch n := s.claims.Add(1); {
	case n == 1:
		return s.Store.Claim(ctx, req)
	case n > 1000:
		return store.ClaimAnswer{}, errors.New("the probe does not give up")
	}
	return store.ClaimAnswer{Verdict: store.VerdictFinished}, nil
}

func TestProbeGivesUpIfNoNewerSlotIsGranted(t *testing.T) {
	p := Probe{Store: &refusingStore{Store: coretest.NewStore(store.KindLease)}, Prefix: "p", Claimant: "c"}
	const want = "is the namespace in use?"
	if _, err := p.ByCount(t.Context(), []int{20}); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
