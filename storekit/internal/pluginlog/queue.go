package pluginlog

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// Queue delivers a plugin's log lines to the host's logger in order, asynchronously and with a
// rate limit. A blocked logger must not block the plugin, and a plugin that floods the log must not
// exhaust the host's memory, CPU or disk.
type Queue struct {
	logger *slog.Logger
	box    Mailbox[slog.Record]

	mu     sync.Mutex
	second time.Time // start of the current one-second window
	lines  int       // lines admitted in that window
	bytes  int
}

const (
	maxLinesPerSecond = 2000    // lines of plugin output forwarded per second
	maxBytesPerSecond = 2 << 20 // bytes of plugin output forwarded per second
	MaxQueuedBytes    = 8 << 20 // bytes queued for a slow logger, counting lineOverhead per line
	lineOverhead      = 512
)

// NewQueue returns a queue that calls dropped with the number of lines that it had to drop.
func NewQueue(logger *slog.Logger, dropped func(lines int)) *Queue {
	q := &Queue{logger: logger}
	q.box.MaxSize = MaxQueuedBytes
	q.box.Deliver = func(r slog.Record) {
		defer ignorePanic()
		logger.Handler().Handle(context.Background(), r)
	}
	q.box.ReportDropped = func(n int) {
		defer dropped(n)
		defer ignorePanic()
		logger.Warn("dropped plugin log lines: rate limit exceeded or logger too slow", "lines", n)
	}
	return q
}

// Logger returns the logger that the queue delivers to.
func (q *Queue) Logger() *slog.Logger { return q.logger }

// ignorePanic recovers from a panic in the user-supplied logger, so that it costs a log line
// instead of the service.
func ignorePanic() { _ = recover() }

// admits reports whether a line of plugin output is within the rate limit. If not, the line is
// counted as dropped.
func (q *Queue) admits(bytes int, now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	if age := now.Sub(q.second); age < 0 || age >= time.Second {
		q.second = now
		q.lines = 0
		q.bytes = 0
	}

	if q.lines >= maxLinesPerSecond || q.bytes+bytes > maxBytesPerSecond {
		q.box.drop()
		return false
	}

	q.lines++
	q.bytes += bytes
	return true
}

// put queues a log line whose approximate size is bytes.
func (q *Queue) put(level slog.Level, message string, bytes int, attrs ...slog.Attr) {
	defer ignorePanic()
	if q.logger.Enabled(context.Background(), level) {
		r := slog.NewRecord(time.Now(), level, message, 0)
		r.AddAttrs(attrs...)
		q.box.Put(r, bytes+lineOverhead)
	}
}

// LogHost logs one of the host's own messages about the plugin. These are not rate limited.
func (q *Queue) LogHost(level slog.Level, message string, args ...any) {
	q.put(level, message, 0, slog.Group("", args...).Value.Group()...)
}

// Flush waits until all lines are delivered, or until the deadline.
func (q *Queue) Flush(deadline time.Time) { q.box.Flush(deadline) }
