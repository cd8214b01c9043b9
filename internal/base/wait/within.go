package wait

import "time"

// EndsWithin runs f on a new goroutine and reports whether it returns within timeout.
func EndsWithin(timeout time.Duration, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return ClosedWithin(timeout, done)
}

// ClosedWithin reports whether done is closed within timeout.
func ClosedWithin(timeout time.Duration, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(timeout):
		return false
	}
}
