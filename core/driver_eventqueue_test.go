package core

import (
	"log/slog"
	"testing"
	"testing/synctest"
)

// TestEventsAreDropped checks that events are dropped and counted when the callback cannot keep up,
// and that the delivered events keep their order.
func TestEventsAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocked := make(chan struct{})
		var got []Event
		q := newEventQueue(Options{Logger: slog.New(slog.DiscardHandler), OnEvent: func(e Event) {
			<-blocked
			got = append(got, e)
		}})

		go q.deliver()
		q.put(Standby{Slot: -1})
		synctest.Wait() // the callback blocks on this event
		for i := range int64(maxQueued + 3) {
			q.put(Standby{Slot: i})
		}

		close(blocked)
		if err := q.close(); err != nil {
			t.Fatal(err)
		}

		// The callback receives the event on which it blocked, a full queue, and EventsDropped.
		if want := 1 + maxQueued + 1; len(got) != want {
			t.Fatalf("%d events were delivered, want %d", len(got), want)
		}
		for i, e := range got[:maxQueued+1] {
			if b, ok := e.(Standby); !ok || b.Slot != int64(i-1) {
				t.Fatalf("event %d is %+v, want a Standby with the slot %d", i, e, i-1)
			}
		}
		if d, ok := got[maxQueued+1].(EventsDropped); !ok || d.Count != 3 {
			t.Errorf("the last event is %+v, want EventsDropped with a count of 3", got[maxQueued+1])
		}
	})
}

// TestEventsBeforeRun checks that no event is dropped, however many jobs are added before Run.
func TestEventsBeforeRun(t *testing.T) {
	got := 0
	q := newEventQueue(Options{Logger: slog.New(slog.DiscardHandler), OnEvent: func(e Event) {
		if _, ok := e.(Added); ok {
			got++
		}
	}})
	for range maxQueued + 3 {
		q.put(Added{})
	}

	go q.deliver()
	if err := q.close(); err != nil || got != maxQueued+3 {
		t.Errorf("%d events were delivered, %v; want %d", got, err, maxQueued+3)
	}
}
