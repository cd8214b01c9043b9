package rabbitmqstore

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
)

// A session recognizes its own records in the log by writer ID and sequence number. If such a record
// has another number of entries than was sent, it answers no call. It ends the session and does not
// crash the process.
func TestForgedRecord(t *testing.T) {
	const sentEntries = 2
	forgeries := [][]entry{
		nil,
		{*claimRecord("1", 1)},
		{*claimRecord("1", 1), *claimRecord("2", 2), *claimRecord("3", 3)},
	}

	for _, entries := range forgeries {
		l := &link{name: "q", log: slog.New(slog.DiscardHandler), now: func() time.Duration { return 0 }}
		forged := record{Format: storeFormat, Writer: "w", Seq: 7, Entries: entries}
		pending := &pendingRecord{entries: sentEntries, done: make(chan []answer, 1)}
		s := &session{writer: forged.Writer, pending: map[uint64]*pendingRecord{forged.Seq: pending}}

		err := l.apply(s, newLogState(time.Minute, time.Hour), forged.encode())
		if !errors.Is(err, errForged) {
			t.Errorf("%d entries: apply = %v, want errForged", len(entries), err)
		}
		if len(pending.done) > 0 {
			t.Errorf("%d entries: the waiting call received an answer, want none", len(entries))
		}
	}
}

// acked records the delivery tags that a session acknowledged.
type acked struct {
	mu   sync.Mutex
	tags []uint64
}

func (a *acked) Ack(tag uint64, _ bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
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
		go l.read(s, newLogState(time.Minute, time.Hour), false /* resume */, deliveries)

		tag := uint64(0)
		deliver := func(messages int) {
			for range messages {
				tag++
				r := record{Format: storeFormat, Writer: "another", Seq: tag}
				deliveries <- amqp.Delivery{Acknowledger: &a, DeliveryTag: tag, Headers: amqp.Table{"x-stream-offset": int64(tag)}, Body: r.encode()}
			}
			synctest.Wait()
		}
		// Deliveries are tagged from 1. An acknowledgement covers its tag and all earlier ones.
		wantAckedTags := func(when string, want []uint64) {
			t.Helper()
			a.mu.Lock()
			defer a.mu.Unlock()
			if !slices.Equal(a.tags, want) {
				t.Fatalf("%s: acknowledged tags = %v, want %v", when, a.tags, want)
			}
		}

		// A few deliveries are acknowledged together after ackInterval, and only once.
		const few = 3
		deliver(few)
		wantAckedTags("immediately", nil)

		synctest.Sleep(ackInterval + time.Second)
		wantAckedTags("after ackInterval", []uint64{few})

		synctest.Sleep(time.Hour)
		wantAckedTags("after an idle hour", []uint64{few})

		// A burst that uses half of the prefetch limit is acknowledged without waiting.
		const burst = prefetch / 2
		deliver(burst)
		wantAckedTags("after a burst", []uint64{few, few + burst})
		close(deliveries)
	})
}

// A call that is abandoned before it is published returns ErrNotApplied, and its record is never
// sent.
func TestAbandonedRecordIsNeverSent(t *testing.T) {
	l := &link{name: "q", now: func() time.Duration { return 0 }}
	s := newSession() // has no channel, so publishing would panic

	// Block publishing. The first call times out, which ends the session. The second call has no
	// deadline, and fails with the session's error.
	s.sending.Lock()
	ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, errTimeout)
	defer cancel()
	for _, ctx := range []context.Context{ctx, t.Context()} {
		if _, err := l.send(ctx, s, nil); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, errTimeout) {
			t.Errorf("send = %v, want ErrNotApplied with the cause errTimeout", err)
		}
	}
	s.sending.Unlock()

	// Once publishing is possible again, an abandoned record is skipped.
	abandoned := &pendingRecord{}
	abandoned.state.Store(pendingAbandoned)
	l.publish(s, abandoned, nil)
	if len(s.pending) > 0 {
		t.Errorf("%d records are still pending, want none", len(s.pending))
	}
}
