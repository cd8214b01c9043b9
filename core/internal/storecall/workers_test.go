package storecall

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// callFunc adapts a function to a call.
type callFunc func()

func (f callFunc) run()   { f() }
func (callFunc) abandon() {}

// Each call is made exactly once, whether the other calls return, block or exit their goroutine.
func TestWorkers(t *testing.T) {
	for _, c := range []struct {
		name string
		ends func(i int, blocked <-chan struct{})
	}{
		{"return", func(int, <-chan struct{}) {}},
		{"block", func(_ int, blocked <-chan struct{}) { <-blocked }},
		{"leave", func(int, <-chan struct{}) { runtime.Goexit() }},
		{"mixed", func(i int, blocked <-chan struct{}) {
			switch i % 3 {
			case 0:
				<-blocked
			case 1:
				runtime.Goexit()
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, n := range []int{0, 1, 2, 1000} {
				synctest.Test(t, func(t *testing.T) {
					blocked := make(chan struct{})
					ran := make([]atomic.Int32, n)
					w := &workers{}
					for i := range n {
						w.calls = append(w.calls, callFunc(func() {
							ran[i].Add(1)
							c.ends(i, blocked)
						}))
					}

					go w.work()
					synctest.Wait()
					for i := range ran {
						if got := ran[i].Load(); got != 1 {
							t.Errorf("%d calls: call %d was executed %d times, want once", n, i, got)
						}
					}
					close(blocked)
				})
			}
		})
	}
}

// Calls that never block need few goroutines, however many they are.
func TestWorkersAreFew(t *testing.T) {
	var done sync.WaitGroup
	var most atomic.Int64
	w := &workers{}
	const calls = 10_000
	done.Add(calls)
	before := runtime.NumGoroutine()
	for range calls {
		w.calls = append(w.calls, callFunc(func() {
			most.Store(max(most.Load(), int64(runtime.NumGoroutine()-before)))
			done.Done()
		}))
	}

	go w.work()
	done.Wait()
	if got := most.Load(); got > calls/10 { // usually a few; more only if the operating system deschedules a worker
		t.Errorf("%d goroutines for %d calls that do not block", got, calls)
	}
}
