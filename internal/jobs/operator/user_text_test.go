package operator_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// A pause that reads as part of a pause of all jobs is ended by ResumeAll, and lets a skipped slot run.
func TestPauseByNameStaysByNameWithAnyText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{"ops", store.ForAll, store.ForAll, ",", " all jobs", ":", ": ", "; ended by ", "\n"}
	randomText := func() string {
		var text strings.Builder
		for range 1 + random.IntN(4) {
			text.WriteString(parts[random.IntN(len(parts))])
		}
		return text.String()
	}

	for range 300 {
		withFixture(t, func(f *fixture) {
			f.register("a")
			author := operator.Operator{Store: f.store, Who: randomText(), Why: randomText()}
			f.check(author.Pause(f.ctx, "a", 0))
			f.check(f.op.ResumeAll(f.ctx))
			if _, isPaused := f.inventory().Pause("a"); !isPaused {
				f.Errorf("ResumeAll ended the pause by name of %q", author.Who)
			}

			time.Sleep(time.Second)
			resumer := operator.Operator{Store: f.store, Who: randomText()}
			f.check(resumer.Resume(f.ctx, "a"))
			if p := f.inventory().States["a"].Pause; control.WasForAll(p) {
				f.Errorf("the ended pause %q reads as a pause of all jobs", p.Why)
			}
		})
	}
}

func TestOrdinaryPauseTextIsUnchanged(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.op.Who = "Lee, Kim"
		f.op.Why = "migration, all jobs that write must wait"
		f.check(f.op.Pause(f.ctx, "a", 0))

		const want = "paused by Lee, Kim: migration, all jobs that write must wait"
		if got := f.inventory().States["a"].Pause.String(); got != want {
			f.Errorf("pause = %q, want %q", got, want)
		}
	})
}

func TestEndSkipKeepsAPauseThatQuotesItsReason(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		f.op.Why = "a manual run replaced the next slot"
		f.check(f.op.Pause(f.ctx, "a", 0))

		now := time.Now().UnixMilli()
		f.check(nil, f.op.EndSkip(f.ctx, control.Request{Job: "a", Who: f.op.Who, ID: now, ClosedAt: now}))
		f.wantPaused("a")
	})
}
