package wait

import (
	"sync"
	"time"
)

// MaxSilence is how long a command may print nothing before it reports that it is still working.
// It is above the 15 s after which the suite and certify report their own progress.
const MaxSilence = 18 * time.Second

// A Reminder calls a function whenever an interval has passed since the last call, or since the last
// [Reminder.Postpone]. Its methods are safe for concurrent use.
type Reminder struct {
	interval time.Duration
	ticker   *time.Ticker
	stop     func()
}

// Remind starts a reminder. The caller must stop it.
func Remind(interval time.Duration, remind func()) *Reminder {
	r := &Reminder{interval: interval, ticker: time.NewTicker(interval)}
	stopped := make(chan struct{})
	var loop sync.WaitGroup
	r.stop = sync.OnceFunc(func() {
		close(stopped)
		loop.Wait()
	})

	loop.Go(func() {
		for {
			select {
			case <-r.ticker.C:
				remind()
			case <-stopped:
				return
			}
		}
	})
	return r
}

// Postpone starts the interval again.
func (r *Reminder) Postpone() { r.ticker.Reset(r.interval) }

// Stop ends the reminder, and waits until its function has returned.
func (r *Reminder) Stop() { r.stop() }
