package natsstore

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/internal/wait"
)

// trimmer trims job histories to their size in the background, so that a grant does not wait for
// it. History truncates its result regardless.
type trimmer struct {
	trim func(ctx context.Context, job string, size int) error
	log  *slog.Logger

	life context.Context
	stop context.CancelFunc
	busy sync.Mutex // held during a trim and the delay after it
}

const trimTimeout = 10 * time.Second

// trimDelayFactor is the delay after a trim, as a multiple of the trim's duration. A trim costs the
// server more than a claim, because it counts the job's messages, so trims must not crowd out
// claims under load. Histories then grow only temporarily, because each trim removes the whole
// excess.
const trimDelayFactor = 9

func newTrimmer(log *slog.Logger, trim func(ctx context.Context, job string, size int) error) *trimmer {
	ctx, stop := context.WithCancel(context.Background())
	return &trimmer{trim: trim, log: log, life: ctx, stop: stop}
}

// trimSlack returns the average number of grants between two trims, and thus how far a history
// exceeds its size. Trimming after every grant would double the cost of a grant.
func trimSlack(size int) int { return max(10, size/10) }

// onGrant starts a trim of the job with a probability of 1/trimSlack(size). The random choice needs
// no coordination between instances. If the trimmer is busy, the trim is dropped instead of queued,
// so that a frequent job cannot starve the others.
func (t *trimmer) onGrant(job string, size int) {
	isChosen := rand.IntN(trimSlack(size)) == 0
	if !isChosen || t.life.Err() != nil {
		return
	}

	if t.busy.TryLock() {
		go t.run(job, size)
	}
}

func (t *trimmer) run(job string, size int) {
	defer t.busy.Unlock()

	start := time.Now()
	ctx, cancel := context.WithTimeout(t.life, trimTimeout)
	defer cancel()
	if err := t.trim(ctx, job, size); err != nil && t.life.Err() == nil {
		t.log.Info("the history of a job was not trimmed; a later run will retry", "job", job, "error", err)
	}

	_ = wait.For(t.life, min(trimDelayFactor*time.Since(start), trimTimeout))
}

func (t *trimmer) close() {
	t.stop()
	t.busy.Lock() // wait for a running trim
	defer t.busy.Unlock()
}
