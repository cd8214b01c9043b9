package record

import (
	"context"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// rangeByRange is a store that calls a hook once, after the first range of a Read.
type rangeByRange struct {
	*memory
	between func()
}

func (s *rangeByRange) Read(ctx context.Context, ranges []Range) ([]Record, int64, error) {
	between := s.between
	s.between = nil
	if between == nil {
		return s.memory.Read(ctx, ranges)
	}

	first, _, _ := s.memory.Read(ctx, ranges[:1])
	between()
	rest, now, err := s.memory.Read(ctx, ranges[1:])
	return append(first, rest...), now, err
}

// A history that shows a run as closed shows the grant that closed it.
func TestHistoryIsConsistent(t *testing.T) {
	s := &rangeByRange{memory: newMemory(1_800_000_000_000)}
	b := open(t, s, "default")
	crashed := newClaim("a", s.now)
	mustWin(t, b, crashed)
	s.now += crashed.Lease.Milliseconds() + 1
	s.between = func() { mustWin(t, b, newClaim("a", s.now)) }

	got, err := b.History(t.Context(), store.HistoryRequest{Job: "a", Limit: 10})
	if err != nil || len(got.Attempts) != 2 {
		t.Errorf("history is %+v, %v; want the new run and the one that it closed", got.Attempts, err)
	}
}

// A history that shows a run as ended also shows every run that was granted before that end.
func TestHistoryLacksNoEarlierGrant(t *testing.T) {
	s := &rangeByRange{memory: newMemory(1_800_000_000_000)}
	b := open(t, s, "default")
	s.between = func() {
		running := newClaim("a", s.now-1)
		finished := newClaim("a", s.now)
		running.Overlap, finished.Overlap = store.OverlapAllow, store.OverlapAllow
		mustWin(t, b, running)
		end := store.FinishRequest{Job: "a", Slot: finished.Slot, Token: mustWin(t, b, finished).Token, Outcome: store.OutcomeSuccess}
		if _, err := b.Finish(t.Context(), end); err != nil {
			t.Error(err)
		}
	}

	got, err := b.History(t.Context(), store.HistoryRequest{Job: "a", Limit: 10})
	if err != nil || len(got.Attempts) != 2 {
		t.Errorf("history is %+v, %v; want both runs", got.Attempts, err)
	}
}
