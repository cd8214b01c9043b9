package record

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

const testSizeLimit = 24 << 10 // Small, because the cost of filling a record is quadratic.

// limitedCells rejects records above testSizeLimit.
type limitedCells struct {
	*cellMemory
	reported int // 0 hides the limit, as plugins without the size check did.
}

func (c *limitedCells) MaxRecordSize() int { return c.reported }

func newLimitedCells(reported int) *limitedCells {
	c := &limitedCells{newCells(noon), reported}
	c.set = func(r Record, write func()) error {
		if len(r.Data) > testSizeLimit {
			return fmt.Errorf("%w: maximum payload exceeded", store.ErrNotApplied)
		}
		write()
		return nil
	}
	return c
}

// fillJob claims slots until a claim fails. It returns a successful finish for each grant.
func fillJob(t *testing.T, b *backend, template store.ClaimRequest) (runs []store.FinishRequest, err error) {
	t.Helper()
	for q := template; len(runs) < 1000; q.Slot++ {
		q.ID = store.NewClaimID()
		got, err := b.Claim(t.Context(), q)
		if err != nil {
			return runs, err
		}
		runs = append(runs, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: got.Token, Outcome: store.OutcomeSuccess})
	}
	t.Fatal("the record never became full")
	return nil, nil
}

// TestFullRecordRecovers checks every way out of a full record, both for a record that the
// size check stopped and for one that grew until the store rejected it.
func TestFullRecordRecovers(t *testing.T) {
	longError := strings.Repeat("\x01", store.MaxErrorLength) // Six bytes a character in JSON.
	finishAll := func(t *testing.T, b *backend, runs []store.FinishRequest) {
		for i, r := range b.FinishBatch(t.Context(), runs) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Fatalf("finish %d of %d = %+v; want recorded", i+1, len(runs), r)
			}
		}
	}
	type fixture struct {
		b     *backend
		cells *limitedCells
		runs  []store.FinishRequest
		stuck bool
	}
	exits := map[string]func(*testing.T, fixture){
		"finish": func(t *testing.T, f fixture) { finishAll(t, f.b, f.runs) },
		"finish with long errors": func(t *testing.T, f fixture) {
			for i := range f.runs {
				f.runs[i].Outcome, f.runs[i].Error = store.OutcomeFailed, longError
			}
			finishAll(t, f.b, f.runs)
		},
		"renew, pause and expire": func(t *testing.T, f fixture) {
			var beats []store.HeartbeatRequest
			for _, run := range f.runs {
				beats = append(beats, store.HeartbeatRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Lease: time.Minute})
			}
			for i, r := range f.b.HeartbeatBatch(t.Context(), beats) {
				if r.Err != nil || !r.Answer.Renewed {
					t.Fatalf("heartbeat %d = %+v; want renewed", i+1, r)
				}
			}
			if _, err := f.b.Pause(t.Context(), store.PauseRequest{Job: "j", Until: noon + 1000, By: "operator", Why: "full"}); err != nil {
				t.Fatal(err)
			}
			f.cells.now += time.Minute.Milliseconds()
		},
		"hand over and expire": func(t *testing.T, f fixture) {
			for _, run := range f.runs {
				run.Outcome, run.Error = store.OutcomeReleased, "stopping"
				if got, err := f.b.Finish(t.Context(), run); !got.Recorded && !(f.stuck && errors.Is(err, errNoRoom)) {
					t.Fatalf("hand-over = %+v, %v; want recorded", got, err)
				}
			}
			f.cells.now += time.Minute.Milliseconds()
		},
	}
	for name, exit := range exits {
		for _, stuck := range []bool{false, true} {
			for _, schedule := range []int{0, store.MaxSchedule} {
				t.Run(fmt.Sprintf("%s/stuck=%v/schedule=%d", name, stuck, schedule), func(t *testing.T) {
					t.Parallel()
					c := newLimitedCells(testSizeLimit)
					if stuck {
						c.reported = 0
					}
					b := open(t, Steps(c), "n")
					q := newClaim("j", noon)
					q.Schedule, q.HistorySize = strings.Repeat("*", schedule), 20
					for range 30 { // The history is full, so finishes also trim it.
						mustFinish(t, b, q, mustWin(t, b, q).Token)
						q.Slot, q.ID = q.Slot+1, store.NewClaimID()
					}
					runs, err := fillJob(t, b, q)
					if !errors.Is(err, store.ErrNotApplied) || errors.Is(err, errNoRoom) == stuck {
						t.Fatalf("claim after %d grants: %v", len(runs), err)
					}

					c.reported = testSizeLimit
					exit(t, fixture{b, c, runs, stuck})
					for q.Slot = noon + 2000; q.Slot < noon+2005; q.Slot++ {
						q.ID = store.NewClaimID()
						mustFinish(t, b, q, mustWin(t, b, q).Token)
					}
					history, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1000})
					open, openErr := b.Unfinished(t.Context(), store.UnfinishedRequest{})
					if ended := len(history.Attempts) - len(open.Runs); err != nil || openErr != nil || ended != q.HistorySize {
						t.Errorf("the history has %d ended runs (errors %v, %v); want %d", ended, err, openErr, q.HistorySize)
					}
				})
			}
		}
	}
}
