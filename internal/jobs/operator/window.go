package operator

import "time"

const (
	minWindow = 16
	maxWindow = markBatch

	// quickCall is the longest call that widens a window. The window keeps widening until a slow call
	// returns, so calls can take about three times as long. The Redis backend times out after 2 s.
	quickCall = 400 * time.Millisecond
)

// window limits the number of concurrent store calls. It widens while the calls return quickly, because a
// backend that joins them into batches takes about as long for many as for a few. With any other backend,
// the calls queue for a connection and could time out, so slow calls narrow it again.
//
// The zero value allows minWindow calls.
type window struct {
	extra int // calls in addition to minWindow
}

// forEach calls f concurrently for 0 to n-1, and waits for the calls to return. A call that returns false
// counts as slow.
func (w *window) forEach(n int, f func(i int) (mayGrow bool)) {
	steps := make(chan int, n) // how each call that has returned changes the window
	call := func(i int) {
		start := time.Now()
		if f(i) && time.Since(start) <= quickCall {
			steps <- 1
		} else {
			steps <- -1
		}
	}

	started := 0
	for returned := range n {
		for ; started < min(n, returned+minWindow+w.extra); started++ {
			go call(started)
		}
		w.extra = min(max(w.extra+<-steps, 0), maxWindow-minWindow)
	}
}

// forEach calls f for 0 to n-1, at most minWindow times concurrently, and waits for the calls to return.
func forEach(n int, f func(i int)) {
	new(window).forEach(n, func(i int) (mayGrow bool) {
		f(i)
		return false
	})
}
