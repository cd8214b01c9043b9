package natsstore

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"
)

// trimmer cuts histories to their size, in the background: a grant must not wait
// for it, and the answer to History is cut in any case.
type trimmer struct {
	trim func(ctx context.Context, job string, size int) error
	log  *slog.Logger

	life context.Context
	stop context.CancelFunc
	busy sync.Mutex // held during a trim and the rest after it
}

const trimTimeout = 10 * time.Second

// trimRest is how many times as long as a trim took the trimmer rests after it. The
// server counts a job's messages for it, which costs more than a claim does: under
// load trims must not take the place of claims. Each drops whatever is too much, so
// histories get a little longer then, and short again.
const trimRest = 9

func newTrimmer(log *slog.Logger, trim func(ctx context.Context, job string, size int) error) *trimmer {
	ctx, stop := context.WithCancel(context.Background())
	return &trimmer{trim: trim, log: log, life: ctx, stop: stop}
}

// slack is how much longer than its size a history becomes on average: to trim after
// every grant would double the cost of one.
func slack(size int) int { return max(10, size/10) }

// granted notes a grant. One in so many has the job trimmed, drawn by lot: whichever
// instances are granted its runs, they need not know of each other. While the trimmer is
// busy none waits for it, or a busy job would take the places of the others.
func (t *trimmer) granted(job string, size int) {
	if rand.IntN(slack(size)) == 0 && t.life.Err() == nil && t.busy.TryLock() {
		go t.run(job, size)
	}
}

func (t *trimmer) run(job string, size int) {
	defer t.busy.Unlock()
	start := time.Now()
	ctx, cancel := context.WithTimeout(t.life, trimTimeout)
	defer cancel()
	if err := t.trim(ctx, job, size); err != nil && t.life.Err() == nil {
		t.log.Info("the history of a job was not trimmed; it is tried again after later runs", "job", job, "error", err)
	}
	sleep(t.life, min(trimRest*time.Since(start), trimTimeout))
}

func (t *trimmer) close() {
	t.stop()
	t.busy.Lock() // the last one is over
	defer t.busy.Unlock()
}
