package croncmd

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// logStallTimeout is how long a write to the log may take before its reader counts as stalled. It
	// is also the least time that a slow reader gets at the exit.
	logStallTimeout = 5 * time.Second
	// logRefillDelay is how long a flush waits for more lines, because one large read can empty the queue
	// while a command's output is still being logged.
	logRefillDelay = 200 * time.Millisecond
	// maxLogQueue is the number of queued bytes at which the next line waits or is dropped.
	maxLogQueue = 16 << 10
	// maxLogWrite limits a write of several lines. Linux does not interleave a write of this size with
	// those of a pipe's other writers. It frees a pipe in steps of this size, so smaller writes
	// would not reveal the progress of a slower reader.
	maxLogWrite = 4 << 10
)

// logWriter queues log lines and writes them in the background. A slow reader slows the callers down,
// but for a stalled reader lines are dropped. Otherwise each command that prints would block while
// this host renews its lease, and no host would run the job.
type logWriter struct {
	to      io.Writer
	notices *slog.Logger // appends to queue, so mu must be held

	mu        sync.Mutex
	changed   sync.Cond    // broadcast when the queue shrinks or isStalled is set
	queue     bytes.Buffer // whole lines, including those that are being written
	isStalled bool         // the current write has exceeded logStallTimeout
	dropped   int          // lines dropped during the current write
}

// newLogWriter returns a writer that reports dropped lines in the format of newLogger.
func newLogWriter(to io.Writer, newLogger func(io.Writer) *slog.Logger) *logWriter {
	w := &logWriter{to: pollIfSocket(to)}
	w.notices = newLogger(&w.queue)
	w.changed.L = &w.mu
	return w
}

// Write queues or drops one line, which must end in a newline. It never fails.
func (w *logWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for w.queue.Len() >= maxLogQueue {
		if w.isStalled {
			w.dropped++
			return len(line), nil
		}
		w.changed.Wait()
	}

	if w.queue.Len() == 0 {
		go w.drain()
	}
	return w.queue.Write(line)
}

// logWithoutWaiting logs a line even if the queue is full.
func (w *logWriter) logWithoutWaiting(msg string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.queue.Len() == 0 {
		go w.drain()
	}
	w.notices.Info(msg, args...)
}

// drain writes the queue until it is empty. It runs whenever the queue is not empty.
func (w *logWriter) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()

	for w.queue.Len() > 0 {
		lines := bytes.Clone(leadingLines(w.queue.Bytes(), maxLogWrite))
		w.writeUnlocked(lines)
		w.queue.Next(len(lines))

		if w.dropped > 0 {
			w.notices.Warn("log lines were dropped: the reader of the log stalled", "lines", w.dropped)
		}
		w.isStalled = false
		w.dropped = 0
		w.changed.Broadcast()
	}
}

// writeUnlocked releases mu while it writes lines, and sets isStalled if that takes too long.
func (w *logWriter) writeUnlocked(lines []byte) {
	isWriting := true
	stallTimer := time.AfterFunc(logStallTimeout, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if isWriting {
			w.isStalled = true
			w.changed.Broadcast()
		}
	})
	defer stallTimer.Stop()

	w.mu.Unlock()
	_, _ = w.to.Write(lines) // after an error the lines are lost uncounted, but a later write may succeed
	w.mu.Lock()
	isWriting = false
}

// flush waits until the queue is empty, the reader stalls or a write ends after the deadline. It reports
// whether the queue is empty.
func (w *logWriter) flush(deadline time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	for w.queue.Len() > 0 && !w.isStalled && time.Now().Before(deadline) {
		w.changed.Wait()
		if w.queue.Len() == 0 {
			w.mu.Unlock()
			time.Sleep(logRefillDelay)
			w.mu.Lock()
		}
	}
	return w.queue.Len() == 0
}

// leadingLines returns as many whole lines from the start of text as fit in limit bytes. If the first
// line is longer, it returns that line's first limit bytes.
func leadingLines(text []byte, limit int) []byte {
	text = text[:min(len(text), limit)]
	if end := bytes.LastIndexByte(text, '\n'); end >= 0 {
		return text[:end+1]
	}
	return text
}
