package schedulertest

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// manualFleet is two instances of an hourly job with the default MaxLate of a minute.
type manualFleet struct {
	*world
	a, b *instance

	claimDelay time.Duration // delays each response to a claim, beyond the call's timeout
	historyErr error         // fails each read of the history
}

func claimOnlyStore(hasClock bool) model.Options {
	return model.Options{ClaimOnly: &model.ClaimOnly{NoClock: !hasClock}}
}

// withManualFleet runs test at 00:10. The job's handler takes the time works.
func withManualFleet(t *testing.T, o model.Options, works time.Duration, test func(t *testing.T, f *manualFleet)) {
	synctest.Test(t, func(t *testing.T) {
		f := &manualFleet{world: newWorld(t, o)}
		f.intercept = func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			switch request.(type) {
			case store.ClaimRequest:
				defer time.Sleep(f.claimDelay)
			case store.HistoryRequest:
				if f.historyErr != nil {
					return nil, f.historyErr
				}
			}
			return call(ctx)
		}

		at(6 * time.Minute)
		job := hourly(f.working(works))
		f.a = f.start(core.Options{Instance: "a"}, job)
		f.b = f.start(core.Options{Instance: "b"}, job)
		at(10 * time.Minute)
		test(t, f)
	})
}

func slotAgo(age time.Duration) int64 { return time.Now().Add(-age).UnixMilli() }

func (f *manualFleet) runNow(in *instance, slot int64) error {
	return in.RunNow(f.t.Context(), "job", slot, kim)
}

func (f *manualFleet) wantRuns(want int) {
	f.t.Helper()
	synctest.Wait()
	if got := len(f.ran()); got != want {
		f.t.Errorf("%d handlers have started, want %d", got, want)
	}
}

func (f *manualFleet) wantHistory(want ...string) {
	f.t.Helper()
	if got := f.history("job"); !slices.Equal(got, want) {
		f.t.Errorf("history = %q, want %q", got, want)
	}
}

func TestOldRequestIsRefused(t *testing.T) {
	for _, hasClock := range []bool{false, true} {
		for _, age := range []time.Duration{time.Minute + time.Millisecond, 65 * time.Second, 75 * time.Second, time.Hour} {
			withManualFleet(t, claimOnlyStore(hasClock), time.Second, func(t *testing.T, f *manualFleet) {
				slot := slotAgo(age)
				wantError(t, f.runNow(f.a, slot), core.ErrRefused, "too late", "send a new request")
				wantError(t, f.runNow(f.b, slot), core.ErrRefused, "too late", "send a new request")
				f.wantRuns(0)
				f.wantHistory()
			})
		}
	}
}

func TestRequestAtMaxLateRunsWithoutAClock(t *testing.T) {
	withManualFleet(t, claimOnlyStore(false), time.Second, func(t *testing.T, f *manualFleet) {
		ok(t, f.runNow(f.a, slotAgo(time.Minute)))
		f.wantRuns(1)
	})
}

func TestLateRepeatWithoutAClock(t *testing.T) {
	withManualFleet(t, claimOnlyStore(false), 2*time.Minute, func(t *testing.T, f *manualFleet) {
		slot := slotAgo(0)
		ok(t, f.runNow(f.a, slot))

		// Only the holder can tell a running handler from a grant whose response was lost.
		time.Sleep(90 * time.Second)
		ok(t, f.runNow(f.a, slot))
		wantError(t, f.runNow(f.b, slot), store.ErrUnknown, "has no result yet", "same slot")

		time.Sleep(time.Minute)
		ok(t, f.runNow(f.a, slot))
		ok(t, f.runNow(f.b, slot))
		f.wantRuns(1)
		f.wantHistory("10m0s/1 success")
	})
}

// A repeat of a request that has run must not be told to send a new request, which would run the job twice.
func TestLateRepeatWithoutAHistory(t *testing.T) {
	for name, c := range map[string]struct {
		hasClock   bool
		historyErr error
		want       error
		says       string
	}{
		"clock, read fails":    {hasClock: true, historyErr: store.ErrNotApplied},
		"clock, no history":    {hasClock: true, historyErr: store.ErrUnsupported},
		"no clock, read fails": {historyErr: store.ErrNotApplied, want: store.ErrNotApplied, says: "retry with the same slot"},
		"no clock, no history": {historyErr: store.ErrUnsupported, want: core.ErrRefused, says: "check whether it has run"},
	} {
		t.Run(name, func(t *testing.T) {
			withManualFleet(t, claimOnlyStore(c.hasClock), time.Second, func(t *testing.T, f *manualFleet) {
				slot := slotAgo(0)
				ok(t, f.runNow(f.a, slot))

				time.Sleep(90 * time.Second)
				f.historyErr = c.historyErr
				if err := f.runNow(f.b, slot); c.want == nil {
					ok(t, err)
				} else {
					wantError(t, err, c.want, c.says)
				}
				f.wantRuns(1)
			})
		})
	}
}

func TestManualClaimIsNotResentOnceTooOld(t *testing.T) {
	withManualFleet(t, claimOnlyStore(false), time.Second, func(t *testing.T, f *manualFleet) {
		slot := slotAgo(55 * time.Second)
		f.a.link.setFor(hung, "claim")
		time.AfterFunc(16*time.Second, func() { f.a.link.setFor(whole) })

		wantError(t, f.runNow(f.a, slot), store.ErrUnknown, "same slot")
		wantError(t, f.runNow(f.a, slot), core.ErrRefused, "too late")
		f.wantRuns(0)
		f.wantHistory()
	})
}

func TestRepeatAfterAGrantThatCameTooLate(t *testing.T) {
	for _, hasClock := range []bool{false, true} {
		withManualFleet(t, claimOnlyStore(hasClock), time.Second, func(t *testing.T, f *manualFleet) {
			slot := slotAgo(59 * time.Second)
			f.a.link.setFor(hung, "claim", "finish")
			time.AfterFunc(time.Second, func() { f.a.link.setFor(cut, "finish") })
			f.claimDelay = 2 * time.Second // the resend follows after 10 s, so its grant arrives at an age of 71 s
			wantError(t, f.runNow(f.a, slot), core.ErrRefused, "too late")

			// The first repeat finds the unrecorded attempt on the instance, and the second in the store.
			wantError(t, f.runNow(f.a, slot), core.ErrRefused, "interrupted")
			f.a.link.setFor(whole)
			time.Sleep(10 * time.Second)
			wantError(t, f.runNow(f.b, slot), core.ErrRefused, "interrupted")
			f.wantRuns(0)
		})
	}
}

func TestRepeatAfterAGrantDuringShutdown(t *testing.T) {
	withManualFleet(t, claimOnlyStore(false), time.Second, func(t *testing.T, f *manualFleet) {
		slot := slotAgo(0)
		f.claimDelay = time.Second
		time.AfterFunc(f.claimDelay/2, f.a.stop)
		wantError(t, f.runNow(f.a, slot), core.ErrStopped)

		time.Sleep(time.Second)
		wantError(t, f.runNow(f.b, slot), core.ErrRefused, "interrupted")
		f.wantRuns(0)
	})
}

func TestRepeatAfterALostGrant(t *testing.T) {
	loseGrant := func(t *testing.T, f *manualFleet) (slot int64) {
		slot = slotAgo(0)
		f.a.link.setFor(mute, "claim")
		wantError(t, f.runNow(f.a, slot), store.ErrUnknown, "same slot")
		f.a.link.setFor(whole)
		return slot
	}

	t.Run("in time", func(t *testing.T) {
		withManualFleet(t, claimOnlyStore(false), time.Second, func(t *testing.T, f *manualFleet) {
			slot := loseGrant(t, f)
			ok(t, f.runNow(f.a, slot))
			f.wantRuns(1)

			time.Sleep(2 * time.Second)
			ok(t, f.runNow(f.a, slot))
			f.wantRuns(1)
		})
	})
	t.Run("too late", func(t *testing.T) {
		withManualFleet(t, claimOnlyStore(false), time.Second, func(t *testing.T, f *manualFleet) {
			slot := loseGrant(t, f)
			time.Sleep(time.Minute)
			wantError(t, f.runNow(f.a, slot), store.ErrUnknown, "has no result yet")
			f.wantRuns(0)
		})
	})
}

// An instance that starts during an outage learns only later that its store has no clock.
func TestOldRequestAfterAStartWithoutTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &manualFleet{world: newWorld(t, claimOnlyStore(false))}
		f.intercept = func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
			if since(time.Now()) < time.Minute {
				return nil, store.ErrUnavailable
			}
			return call(ctx)
		}
		a := f.start(core.Options{}, hourly(f.working(time.Second)))

		at(10 * time.Minute)
		wantError(t, f.runNow(a, slotAgo(75*time.Second)), core.ErrRefused, "too late")
		f.wantHistory()
	})
}
