package backendtest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// OldRequestIsRefused checks that RunNow refuses a request that is older than MaxLate, unless it has run.
// s must be an empty claim-only store without a clock.
func OldRequestIsRefused(t *testing.T, s store.Store) {
	const maxLate = 5 * time.Second
	var runs atomic.Int32
	in := startScheduler(t, s)
	in.add(t, manualJob(core.Job{
		Timing:  core.Timing{MaxLate: maxLate, Jitter: core.Disabled},
		Handler: func(context.Context, core.Run) error { runs.Add(1); return nil },
	}))

	runNow := func(slot int64) error { return in.RunNow(t.Context(), manualJobName, slot, core.By{Who: "kim"}) }

	old := time.Now().Add(-75 * time.Second).UnixMilli()
	for try := range 2 {
		if err := runNow(old); !errors.Is(err, core.ErrRefused) {
			t.Errorf("call %d of RunNow with an old slot = %v, want a refusal", try+1, err)
		}
	}
	if history := History(t, s, manualJobName); len(history) != 0 {
		t.Fatalf("history after the old requests = %+v, want none", history)
	}

	slot := time.Now().UnixMilli()
	if err := runNow(slot); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(store.Time(slot).Add(maxLate + time.Second)))
	await.Success(t, "a late repeat of the request that ran succeeds", func() error { return runNow(slot) })
	if got := runs.Load(); got != 1 {
		t.Errorf("%d handlers have started, want 1", got)
	}
}
