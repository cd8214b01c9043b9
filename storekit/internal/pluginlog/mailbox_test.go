package pluginlog

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestMailbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int // the delivered items, and -n for a report of n dropped items
		gate := make(chan struct{})
		m := Mailbox[int]{
			MaxSize: 10,
			Deliver: func(n int) {
				<-gate
				got = append(got, n)
			},
			ReportDropped: func(n int) { got = append(got, -n) },
		}

		for n := range 15 { // the consumer is blocked, and ten items fit
			if took := m.Put(n, 1); took != (n < 10) {
				t.Errorf("Put of item %d returned %v", n, took)
			}
		}
		m.drop() // the sixth dropped item

		begin := time.Now()
		m.Flush(begin.Add(time.Second)) // times out
		if took := time.Since(begin); took != time.Second {
			t.Errorf("Flush timed out after %v", took)
		}

		close(gate)
		m.Flush(time.Now().Add(time.Minute))
		if want := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, -6}; !slices.Equal(got, want) {
			t.Errorf("got %v; want %v", got, want)
		}

		// A drop is reported only before the next item, or by Flush.
		got = nil
		m.drop()
		synctest.Wait()
		if len(got) > 0 {
			t.Error("a drop was reported immediately, so a flood would be reported line by line")
		}

		m.Put(7, 10) // this item alone fills the mailbox
		m.Flush(time.Now().Add(time.Minute))
		m.drop()
		m.Flush(time.Now().Add(time.Minute))
		if want := []int{-1, 7, -1}; !slices.Equal(got, want) {
			t.Errorf("got %v; want %v", got, want)
		}
		synctest.Wait() // synctest fails the test if a goroutine is left
	})
}
