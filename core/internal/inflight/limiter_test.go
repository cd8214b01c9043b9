package inflight

import (
	"fmt"
	"testing"
)

func TestLimiterDequeuesInOrder(t *testing.T) {
	l := New[int](2)
	var out []int
	send := func() {
		for {
			x, ok := l.Dequeue()
			if !ok {
				return
			}
			l.Acquire()
			out = append(out, x)
		}
	}

	for i := range 5 {
		l.Enqueue(i)
	}
	send()

	answer := func(n int) {
		for range n {
			l.Release()
		}
		send()
	}
	answer(1)
	l.Enqueue(5)
	answer(2)
	answer(2)
	if got, want := fmt.Sprint(out), "[0 1 2 3 4 5]"; got != want {
		t.Errorf("sent %v, want %v", got, want)
	}
	if n := len(l.waiting); n != 0 {
		t.Errorf("%d requests are still queued, want 0", n)
	}
}

func TestQueueThatIsNeverEmptyDoesNotGrow(t *testing.T) {
	l := New[int](1)
	for i := range 10_000 {
		l.Enqueue(i)
		if i < 10 {
			continue
		}
		if x, ok := l.Dequeue(); !ok || x != i-10 {
			t.Fatalf("Dequeue returned %d, %v; want %d", x, ok, i-10)
		}
	}

	if cap(l.waiting) > 100 {
		t.Errorf("capacity is %d for 10 queued requests; want at most 100", cap(l.waiting))
	}
}
