package record

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

var errStalled = errors.New("timed out waiting for the disk")

// disk simulates a store whose writes are visible before they are durable. A successful write
// that changes data makes all earlier writes durable too, as a write-ahead log does.
type disk struct {
	stalled bool   // Writes become visible, stay volatile and time out.
	crash   func() // Discards all volatile writes.
}

// volatileSteps is a transactional store on a disk.
type volatileSteps struct {
	*memory
	*disk
}

func (s volatileSteps) Step(ctx context.Context, lock []string, ranges []Range, decide Decide) error {
	before := maps.Clone(s.records)
	if err := s.memory.Step(ctx, lock, ranges, decide); err != nil || maps.Equal(before, s.records) {
		return err // Like InnoDB, the store does not flush for an identical value.
	}
	if s.stalled {
		return errStalled
	}

	keys := slices.Clone(s.keys)
	records := maps.Clone(s.records)
	s.crash = func() { s.keys, s.records = keys, records }
	return nil
}

func newVolatileCells(d *disk) Store {
	m := newCells(noon)
	m.set = func(r Record, write func()) error {
		m.mu.Lock()
		identical := slices.Equal(m.cells[r.Key].Data, r.Data)
		m.mu.Unlock()
		write()

		m.mu.Lock()
		defer m.mu.Unlock()
		if d.stalled {
			return errStalled
		}
		if cells := maps.Clone(m.cells); !identical {
			d.crash = func() { m.cells = cells }
		}
		return nil
	}
	return Steps(m)
}

// TestRepeatedCallsAreDurable checks that a call whose first write is visible but volatile
// succeeds only once that write survives a crash.
func TestRepeatedCallsAreDurable(t *testing.T) {
	ctx := t.Context()
	const longLease = time.Hour
	finish := func(outcome store.Outcome) func(*backend, store.Token) (bool, error) {
		return func(b *backend, token store.Token) (bool, error) {
			got, err := b.Finish(ctx, store.FinishRequest{Job: "j", Slot: noon, Token: token, Outcome: outcome})
			return got.Recorded, err
		}
	}
	pause := func(until int64) func(*backend, store.Token) (bool, error) {
		return func(b *backend, _ store.Token) (bool, error) {
			got, err := b.Pause(ctx, store.PauseRequest{Job: "j", Until: until, By: "operator", Why: "test"})
			return got.Pause.Stands(noon) == (until > noon), err
		}
	}

	next := newClaim("j", noon+1)
	next.ByHand = true // The fixture's job is paused.
	calls := map[string]struct {
		call   func(*backend, store.Token) (accepted bool, err error)
		stored func(store.JobState) bool
	}{
		"claim": {
			func(b *backend, _ store.Token) (bool, error) {
				got, err := b.Claim(ctx, next)
				return got.Verdict == store.VerdictWon, err
			},
			func(s store.JobState) bool { return s.Newest == next.Slot },
		},
		"heartbeat": {
			func(b *backend, token store.Token) (bool, error) {
				got, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: "j", Slot: noon, Token: token, Lease: longLease})
				return got.Renewed, err
			},
			func(s store.JobState) bool { return s.Lease == longLease },
		},
		"finish":    {finish(store.OutcomeSuccess), func(s store.JobState) bool { return s.Last.Status == store.StatusSuccess }},
		"hand-over": {finish(store.OutcomeReleased), func(s store.JobState) bool { return s.Last.HandedOver }},
		"pause":     {pause(noon + 2000), func(s store.JobState) bool { return s.Pause.Until == noon+2000 }},
		"resume":    {pause(0), func(s store.JobState) bool { return !s.Pause.Stands(noon) }},
	}

	for kind, newStore := range map[string]func(*disk) Store{
		"steps": func(d *disk) Store { return volatileSteps{newMemory(noon), d} },
		"cells": newVolatileCells,
	} {
		for name, test := range calls {
			t.Run(kind+"/"+name, func(t *testing.T) {
				d := &disk{}
				b := open(t, newStore(d), "n")
				token := mustWin(t, b, newClaim("j", noon)).Token
				if _, err := pause(noon+1000)(b, token); err != nil {
					t.Fatal(err)
				}

				d.stalled = true
				for n := 1; n <= 3; n++ {
					if _, err := test.call(b, token); !store.IsUnknown(err) {
						t.Errorf("call %d on a stalled disk: error %v; want an unknown outcome", n, err)
					}
				}
				if got, err := b.Claim(ctx, newClaim("j", noon)); err != nil || got.Verdict == store.VerdictWon {
					t.Errorf("another claim on a stalled disk = %+v, %v; want a refusal, which writes nothing", got, err)
				}

				d.stalled = false
				if accepted, err := test.call(b, token); err != nil || !accepted {
					t.Fatalf("call after the stall: accepted %v, error %v", accepted, err)
				}

				d.crash()
				got, err := b.Jobs(ctx, store.JobsRequest{Jobs: []string{"j"}})
				if err != nil || len(got.Jobs) != 1 || !test.stored(got.Jobs[0]) {
					t.Errorf("the crash lost an accepted call: jobs = %+v, %v", got.Jobs, err)
				}
			})
		}
	}
}
