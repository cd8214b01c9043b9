package core

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Interleaved calls with two different timeouts form two groups. Each call, including one that
// never returns, gets its group's timeout, and no timer is leaked.
func TestCallsAreGroupedByTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &driver{Scheduler: new(Scheduler), pendingCalls: make(callGroups)}
		d.inbox.init()
		const each = 100
		var begin time.Time
		var asked atomic.Int32
		unknown := 0
		answers := map[time.Duration]int{} // by the group's timeout
		hangs := make(chan struct{})
		wait := storeMethod[time.Duration, time.Duration, int]{
			invoke: func(_ store.Store, ctx context.Context, q time.Duration) (int, error) {
				asked.Add(1)
				<-ctx.Done()
				if got := time.Since(begin); got != q {
					t.Errorf("a call with a timeout of %v was cancelled after %v", q, got)
				}
				<-hangs
				return 0, nil
			},
			deliver: func(_ *machine, _ instant, timeout time.Duration, _ int, err error) {
				answers[timeout]++
				if store.IsUnknown(err) {
					unknown++
				}
			},
		}
		for range each {
			for _, timeout := range []time.Duration{time.Second, 2 * time.Second} {
				send(d, timeout, &wait, timeout, timeout)
			}
		}
		if len(d.pendingCalls) != 2 {
			t.Errorf("got %d groups of pending calls; want 2, one per timeout", len(d.pendingCalls))
		}
		time.Sleep(5 * time.Second) // a slow turn does not shorten the timeouts of its calls
		begin = time.Now()
		d.pendingCalls.start(t.Context())
		if len(d.pendingCalls) != 0 {
			t.Error("started calls are still pending, so the next loop iteration would start them again")
		}
		for _, want := range []struct {
			after    time.Duration
			one, two int
		}{
			{1500 * time.Millisecond, 0, 0}, {2500 * time.Millisecond, each, 0}, {3500 * time.Millisecond, each, each},
		} {
			time.Sleep(time.Until(begin.Add(want.after)))
			synctest.Wait()
			for _, in := range d.inbox.drain(nil) {
				in.apply(nil, instant{})
			}
			if answers[time.Second] != want.one || answers[2*time.Second] != want.two {
				t.Errorf("after %v: answers %v; want %d and %d", want.after, answers, want.one, want.two)
			}
		}
		if asked.Load() != 2*each || unknown != 2*each {
			t.Errorf("%d calls, %d unknown; want %d", asked.Load(), unknown, 2*each)
		}
		close(hangs)
		d.calls.Wait()
		if late := d.inbox.drain(nil); len(late) != 0 {
			t.Errorf("%d calls delivered a second result", len(late))
		}
	})
}
