package record

import (
	"context"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// rangeByRange lets something happen, once, after the first range of a read.
type rangeByRange struct {
	*memory
	between func()
}

func (s *rangeByRange) Read(ctx context.Context, ranges []Range) ([]Record, int64, error) {
	between := s.between
	if s.between = nil; between == nil {
		return s.memory.Read(ctx, ranges)
	}
	first, _, _ := s.memory.Read(ctx, ranges[:1])
	between()
	rest, now, err := s.memory.Read(ctx, ranges[1:])
	return append(first, rest...), now, err
}

// A history that shows a run as closed shows the grant that closed it.
func TestHistoryIsOfOneMoment(t *testing.T) {
	s := &rangeByRange{memory: newMemory(1_800_000_000_000)}
	b := open(t, s, "default")
	crashed := ask("a", s.now)
	win(t, b, crashed)
	s.now += crashed.Lease.Milliseconds() + 1
	s.between = func() { win(t, b, ask("a", s.now)) }
	got, err := b.History(t.Context(), store.HistoryRequest{Job: "a", Limit: 10})
	if err != nil || len(got.Attempts) != 2 {
		t.Errorf("history is %+v, %v; want the new run and the one that it closed", got.Attempts, err)
	}
}

// A history that shows a run as ended does not lack the one that was granted before that end.
func TestHistoryLacksNoEarlierGrant(t *testing.T) {
	s := &rangeByRange{memory: newMemory(1_800_000_000_000)}
	b := open(t, s, "default")
	s.between = func() {
		goesOn, ends := ask("a", s.now-1), ask("a", s.now)
		goesOn.Overlap, ends.Overlap = store.OverlapAllow, store.OverlapAllow
		win(t, b, goesOn)
		end := store.FinishRequest{Job: "a", Slot: ends.Slot, Token: win(t, b, ends).Token, Outcome: store.OutcomeSuccess}
		if _, err := b.Finish(t.Context(), end); err != nil {
			t.Error(err)
		}
	}
	got, err := b.History(t.Context(), store.HistoryRequest{Job: "a", Limit: 10})
	if err != nil || len(got.Attempts) != 2 {
		t.Errorf("history is %+v, %v; want both runs", got.Attempts, err)
	}
}
