package rabbitmqstore

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
)

// A record with this session's writer ID but other entries answers no call. It ends the session and
// does not crash the process.
func TestForgedRecord(t *testing.T) {
	for _, entries := range [][]entry{nil, {*claimRecord("1", 1)}, {*claimRecord("1", 1), *claimRecord("2", 2), *claimRecord("3", 3)}} {
		l := &link{name: "q", log: slog.New(slog.DiscardHandler), now: func() time.Duration { return 0 }}
		f := &pendingRecord{entries: 2, done: make(chan []answer, 1)}
		s := &session{writer: "w", pending: map[uint64]*pendingRecord{7: f}}
		r := record{Format: Format, Writer: "w", Seq: 7, Entries: entries}

		if err := l.apply(s, newLogState(time.Minute, time.Hour), r.encode()); !errors.Is(err, errForged) || len(f.done) > 0 {
			t.Errorf("%d entries: %v, %d answers", len(entries), err, len(f.done))
		}
	}
}

// acked records the delivery tags that a session acknowledged.
type acked struct{ tags []uint64 }

func (a *acked) Ack(tag uint64, _ bool) error {
	a.tags = append(a.tags, tag)
	return nil
}

func (a *acked) Nack(uint64, bool, bool) error { return errors.New("nack") }
func (a *acked) Reject(uint64, bool) error     { return errors.New("reject") }

// The broker closes a channel that leaves a message unacknowledged for half an hour, so deliveries
// must be acknowledged promptly even when there are few.
func TestQuietServiceAcknowledges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		l := &link{name: "q", log: slog.New(slog.DiscardHandler), now: func() time.Duration { return time.Since(start) }}
		s := newSession()
		deliveries := make(chan amqp.Delivery)
		var a acked
		go l.read(s, newLogState(time.Minute, time.Hour), false, deliveries)

		tag := uint64(0)
		deliver := func(messages int) {
			for range messages {
				tag++
				r := record{Format: Format, Writer: "another", Seq: tag}
				deliveries <- amqp.Delivery{Acknowledger: &a, DeliveryTag: tag, Headers: amqp.Table{"x-stream-offset": int64(tag)}, Body: r.encode()}
			}
			synctest.Wait()
		}
		expect := func(when string, tags int, last uint64) {
			t.Helper()
			if len(a.tags) != tags || (tags > 0 && a.tags[tags-1] != last) {
				t.Fatalf("%s: acknowledged %v; want %d acknowledgements, the last for %d", when, a.tags, tags, last)
			}
		}

		deliver(3)
		expect("at once", 0, 0)

		time.Sleep(ackInterval + time.Second)
		synctest.Wait()
		expect("after some seconds", 1, 3)

		time.Sleep(time.Hour)
		synctest.Wait()
		expect("after an hour of silence", 1, 3)

		deliver(prefetch / 2)
		expect("after many at once", 2, 3+prefetch/2)
		close(deliveries)
	})
}

// A call that is abandoned before it is published returns ErrNotApplied, and its record is never
// sent.
func TestAbandonedRecordIsNeverSent(t *testing.T) {
	l := &link{name: "q", now: func() time.Duration { return 0 }}
	s := newSession() // has no channel, so publishing would panic

	s.sending.Lock()
	ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, errTimeout)
	defer cancel()
	for _, ctx := range []context.Context{ctx, t.Context()} { // the first call ends the session
		if _, err := l.send(ctx, s, nil); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, errTimeout) {
			t.Errorf("%v; want not applied, in time", err)
		}
	}
	s.sending.Unlock()

	f := &pendingRecord{}
	f.state.Store(pendingAbandoned)
	l.publish(s, f, nil)
	if len(s.pending) > 0 {
		t.Errorf("%d records are still pending", len(s.pending))
	}
}
