package rabbitmqstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// link keeps one session after the other with the log, and the book that they
// fill. It is safe for concurrent use.
type link struct {
	set  settings
	log  *slog.Logger
	name string // of the log's queue
	now  func() time.Duration

	kept        time.Duration // how far back the log is kept and read at a start; of the keeper
	node        int           // the one that is tried next, of the keeper
	patience    time.Duration // with a node that opens the log, of the keeper; see connect
	last        position      // of the reading goroutine, or of the keeper between sessions
	foreignOnce sync.Once

	// writes: a program that only looks (create=false) writes nothing to the log, no marks
	// either, until it claims or finishes a run.
	writes atomic.Bool

	mu       sync.Mutex
	book     *book
	session  *session      // nil while there is none
	changed  chan struct{} // closed when session changes
	why      error         // why there is none
	warnings []string

	about store.Description // fixed at the start

	stop context.CancelCauseFunc
	wg   sync.WaitGroup
}

var errClosed = errors.New("the backend is closed")

// openLink connects, and goes on connecting until it is closed.
func openLink(ctx context.Context, set settings, log *slog.Logger) (*link, error) {
	start := time.Now()
	l := &link{
		set: set, log: log, name: LogName(set.namespace), kept: set.keep(),
		now:  func() time.Duration { return time.Since(start) },
		book: newBook(set.slotTTL, set.keep()), changed: make(chan struct{}),
		node:     rand.IntN(len(set.nodes)), // so that instances spread over a cluster
		patience: startPatience,
	}
	l.writes.Store(set.create)
	s, err := l.connect(ctx)
	// A log that another instance makes at this moment is there before it runs, and so is
	// each log after the broker's own start.
	for mayNotRunYet(err) && ctx.Err() == nil && l.now() < l.setUpTimeout() {
		time.Sleep(firstPause)
		s, err = l.connect(ctx)
	}
	if err != nil {
		return nil, startError(err)
	}
	life, stop := context.WithCancelCause(context.Background())
	l.stop = stop
	l.use(s, nil)
	l.about = describe(set, s.product, l.name, l.kept, l.warnings)
	l.wg.Go(func() { l.keep(life, s) })
	return l, nil
}

// use changes the session that calls use.
func (l *link) use(s *session, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.session, l.why = s, why
	close(l.changed)
	l.changed = make(chan struct{})
}

// Pauses between attempts to connect.
const (
	firstPause = 100 * time.Millisecond
	mostPause  = 2 * time.Second
)

// keep tends sessions until the link is closed.
func (l *link) keep(life context.Context, s *session) {
	pause := firstPause
	for {
		if s != nil {
			began := l.now()
			l.tend(life, s)
			why := context.Cause(s.life)
			l.use(nil, why)
			s.end(why)
			if life.Err() != nil || l.over(why) {
				return
			}
			l.log.Warn("the connection to RabbitMQ ended; claims in flight are unknown, and it is made again", "queue", l.name, "error", why)
			if l.now()-began > 2*mostPause {
				pause = firstPause
			}
		}
		if !sleep(life, pause/2+rand.N(pause/2)) {
			return
		}
		pause = min(2*pause, mostPause)
		var err error
		if s, err = l.connect(life); err != nil {
			l.use(nil, err)
			if life.Err() != nil || l.over(err) {
				return
			}
			l.log.Warn("can't connect to RabbitMQ; trying again", "error", err)
			continue
		}
		l.use(s, nil)
		l.log.Info("connected to RabbitMQ again", "queue", l.name)
	}
}

// over reports whether there must be no other session: whoever connects writes a
// mark, and nothing may be written to a log of a newer format.
func (l *link) over(err error) bool {
	if !errors.Is(err, store.ErrStoreFormat) {
		return false
	}
	l.log.Error("the log is of a newer format; this plugin answers nothing more", "error", err)
	return true
}

// markEvery is how often an idle link reads and forgets up to a mark of its
// own.
func (l *link) markEvery() time.Duration {
	return min(max(l.set.slotTTL/2, 250*time.Millisecond), 5*time.Minute)
}

// tend lets the book forget from time to time, until the session or the link
// ends.
func (l *link) tend(life context.Context, s *session) {
	s.wg.Go(func() { l.watchReach(s) })
	defer context.AfterFunc(life, func() { s.fail(errClosed) })()
	for sleep(s.life, l.markEvery()) {
		l.mu.Lock()
		idle := l.now()-l.book.horizon >= l.markEvery()
		l.mu.Unlock()
		if idle && l.writes.Load() {
			// The error concerns the session, which says so itself.
			_, _ = l.ask(life, nil)
		}
		l.withBook((*book).forget)
	}
}

// sleep reports whether so much time passed before ctx was over.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// ask sends entries to the log and returns their answers, within callTimeout.
func (l *link) ask(ctx context.Context, entries []entry) ([]answer, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, l.set.callTimeout, errTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return nil, overdue(ctx)
	}
	s, err := l.await(ctx)
	if err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		l.writes.Store(true)
	} else if !l.writes.Load() {
		return nil, nil // what others wrote is read as it comes
	}
	return l.send(ctx, s, entries)
}

func (l *link) await(ctx context.Context) (*session, error) {
	for {
		l.mu.Lock()
		s, changed, why := l.session, l.changed, l.why
		l.mu.Unlock()
		switch {
		case s != nil:
			return s, nil
		case errors.Is(why, store.ErrStoreFormat): // for good
			return nil, why
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if context.Cause(ctx) == errTimeout {
				return nil, fmt.Errorf("%w: rabbitmq: there is no connection to the broker: %w", store.ErrNotApplied, why)
			}
			return nil, overdue(ctx)
		}
	}
}

// withBook reads the book.
func (l *link) withBook(f func(*book)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.book)
}

// warn keeps a warning for Describe and says it, once.
func (l *link) warn(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.warnings, text) {
		l.warnings = append(l.warnings, text)
		l.log.Warn(text)
	}
}

// close ends the link.
func (l *link) close() {
	l.stop(errClosed)
	l.wg.Wait()
}
