package rabbitmqstore

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// offlineReader is a link with create=false and no broker. The test moves its clock and delivers
// its records. The history holds only slot 2, so nothing but the window keeps slot 1.
type offlineReader struct {
	*link
	t     *testing.T
	clock time.Duration
}

func newOfflineReader(t *testing.T, slotTTL time.Duration) *offlineReader {
	r := &offlineReader{t: t}
	r.link = &link{
		set:   settings{slotTTL: slotTTL},
		now:   func() time.Duration { return r.clock },
		state: newLogState(slotTTL, 0 /* history */),
	}
	r.deliver(slotTTL, 0, claimRecord("newest", 2))
	return r
}

// deliver applies a record of another instance, which has the given slotTtl and clock error.
func (r *offlineReader) deliver(slotTTL, skew time.Duration, e *entry) {
	r.t.Helper()
	other := record{
		Format: storeFormat, Writer: "other", Entries: []entry{*e},
		SentAt: time.Now().Add(skew).UnixMilli(), SlotTTL: slotTTL.Milliseconds(),
	}
	if err := r.apply(newSession(), r.state, other.encode()); err != nil {
		r.t.Fatal(err)
	}
}

func (r *offlineReader) pruneAt(clock time.Duration) {
	r.clock = clock
	r.prune(r.t.Context())
}

// wantVerdict evaluates the reader's own claim for slot 1, as when the claim is read back.
func (r *offlineReader) wantVerdict(want store.Verdict) {
	r.t.Helper()
	if a := r.state.claim(r.clock, claimRecord("own", 1)); a.Verdict != want {
		r.t.Errorf("Verdict = %v at %v, want %v", a.Verdict, r.clock, want)
	}
}

// A read-only link remembers a slot for the longer of its own window and the writer's, whatever the
// writer's clock shows, and then forgets it.
func TestReaderKeepsWindow(t *testing.T) {
	for _, c := range []struct{ own, other, skew time.Duration }{
		{own: time.Minute, other: time.Minute},
		{own: time.Minute, other: time.Hour},
		{own: time.Hour, other: time.Minute},
		{own: time.Minute, other: time.Minute, skew: -48 * time.Hour},
		{own: time.Minute, other: time.Minute, skew: 48 * time.Hour},
	} {
		window := max(c.own, c.other)
		for age, want := range map[time.Duration]store.Verdict{window: store.VerdictFinished, window + 1: store.VerdictWon} {
			t.Run(fmt.Sprint(c.own, c.other, c.skew, age), func(t *testing.T) {
				const readAt = 100 * time.Hour
				r := newOfflineReader(t, c.own)
				r.pruneAt(readAt)
				r.deliver(c.other, c.skew, claimRecord("other", 1))

				r.pruneAt(readAt + age)
				r.wantVerdict(want)
			})
		}
	}
}

// A status page must show a job however long ago it last ran.
func TestReaderKeepsHistory(t *testing.T) {
	r := newOfflineReader(t, time.Minute)
	r.pruneAt(7 * 24 * time.Hour)
	if got := len(r.state.list("j", rules.First, 10).Attempts); got != 1 {
		t.Errorf("the history has %d runs after a week, want 1", got)
	}
}

// A stall does not make a link with create=false grant a slot within the window of another claim.
func TestReaderStalls(t *testing.T) {
	const window = time.Minute
	start := func(t *testing.T) *offlineReader {
		r := newOfflineReader(t, window)
		r.deliver(window, 0, claimRecord("first", 1))
		return r
	}

	t.Run("before it reads a later claim", func(t *testing.T) {
		r := start(t)
		r.pruneAt(10 * window)
		r.deliver(window, 0, claimRecord("second", 1))
		r.pruneAt(11 * window)
		r.wantVerdict(store.VerdictFinished)
	})

	t.Run("after it sends its first claim", func(t *testing.T) {
		r := start(t)
		r.writes.Store(true)
		r.pruneAt(10 * window)
		r.wantVerdict(store.VerdictFinished)
	})

	t.Run("while it prunes and sends its first claim", func(t *testing.T) {
		r := start(t)
		r.now = func() time.Duration {
			r.writes.Store(true)
			return r.clock
		}
		r.pruneAt(10 * window)
		r.wantVerdict(store.VerdictFinished)
	})
}

// A read-only backend drops the runs that are outside the window and the history. Its first claim
// is refused if the slot was granted while the backend received nothing.
func TestReaderPrunes(t *testing.T) {
	t.Parallel()
	const window = time.Second
	url := brokerURL(t)
	o := fresh(t, url).with("slotTtl", window.String())
	writer := open(t, o)
	run := func(slot int64) {
		t.Helper()
		q := claimOf("j", slot)
		q.HistorySize = 1
		mustClaim(t, writer, q, store.VerdictWon)
		mustFinish(t, writer, finishOf(q, store.OutcomeSuccess), true)
	}
	for slot := range int64(10) {
		run(slot)
	}

	var stalled atomic.Bool
	p := testproxy.Start(t, hostOf(url), func() (requests, responses testproxy.Filter) {
		return nil, func(data []byte) ([]byte, bool) {
			for stalled.Load() {
				time.Sleep(10 * time.Millisecond)
			}
			return data, false
		}
	})
	reader := open(t, o.with("url", "amqp://"+p.Addr()).with("create", false))
	await.Until(t, "the reader to keep only the newest run", func() (pruned bool) {
		reader.link.withState(func(s *logState) { pruned = len(s.jobs["j"].runs) == 1 })
		return pruned
	})

	stalled.Store(true)
	defer stalled.Store(false)
	run(10)
	run(11)

	time.AfterFunc(2*window, func() { stalled.Store(false) })
	if a := await.Answer(t, reader.Claim, claimOf("j", 10)); a.Verdict != store.VerdictFinished {
		t.Errorf("Verdict = %v for a slot that was granted during the stall, want finished", a.Verdict)
	}
}
