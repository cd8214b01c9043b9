package storekit

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

// A plugin that floods its log neither blocks nor exhausts the host's memory, whether the logger is
// fast or blocks forever.
func TestFloodOfLogLines(t *testing.T) {
	for _, blocked := range []bool{false, true} {
		t.Run(fmt.Sprintf("blocked %v", blocked), func(t *testing.T) {
			out := &floodCounter{release: make(chan struct{})}
			if !blocked {
				close(out.release)
			}
			log := newEventLog()
			p := testPlugin(t, "plugin", nil)
			p.Logger = slog.New(slog.NewTextHandler(out, nil))
			p.OnEvent = log.add
			c := open(t, p)

			before := heap()
			// 40 000 lines of 1 000 bytes, then the answer.
			if a, err := c.Claim(t.Context(), claim("flood:40000")); err != nil || a.Verdict != store.VerdictWon {
				t.Fatalf("Claim = %+v, %v; want a grant", a, err)
			}
			if grown := heap() - before; grown > 4*pluginlog.MaxQueuedBytes {
				t.Errorf("the heap grew by %d bytes; at most %d bytes may be buffered for the logger", grown, pluginlog.MaxQueuedBytes)
			}

			if blocked {
				close(out.release)
			}
			c.Close()
			// Close waits a second for a logger, which may not be enough on a busy machine.
			c.log.Flush(time.Now().Add(waitTimeout))
			c.events.Flush(time.Now().Add(waitTimeout))

			lines := int(out.lines.Load())
			dropped := 0
			for _, e := range log.await(t, "end", isClosedEvent) {
				if d, ok := e.(LinesDropped); ok {
					dropped += d.Lines
				}
			}
			if lines+dropped != 40_000 {
				t.Errorf("%d lines were logged and %d reported as dropped, together %d of 40000", lines, dropped, lines+dropped)
			}
			if dropped == 0 || !out.sawDropWarning.Load() {
				t.Errorf("%d lines were dropped, but the log does not report the drop", dropped)
			}
		})
	}
}

func heap() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// The last output is kept for the error message even if its lines are dropped from the log.
func TestPanicAfterAFlood(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", nil))
	_, err := c.Claim(t.Context(), claim("flood and panic:20000"))
	if err == nil || !strings.Contains(err.Error(), "panic: I am drowning") {
		t.Errorf("%v; want the plugin's panic", err)
	}
}

// Message sizes are limited in both directions, and the error reports the limit.
func TestMessageSizeLimits(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", nil))
	_, err := c.Claim(t.Context(), claim("huge error"))
	if err == nil || !strings.Contains(err.Error(), "(1000000 bytes)") || len(err.Error()) > 10_000 {
		t.Errorf("an error of a million bytes was returned with %d bytes: %.100s", len(err.Error()), err)
	}

	_, err = c.History(t.Context(), store.HistoryRequest{Job: "huge answer", Limit: 1})
	if !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "plugin fake: recall") || !strings.Contains(err.Error(), "larger than max") {
		t.Errorf("oversized response: %.300v", err)
	}

	_, err = c.History(t.Context(), store.HistoryRequest{Job: "a", Limit: 1, Page: strings.Repeat("p", maxMessage)})
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "plugin fake: recall") || !strings.Contains(err.Error(), "larger than max") {
		t.Errorf("oversized request: %.300v", err)
	}

	if pid := c.PID(); pid == 0 {
		t.Error("the plugin did not survive")
	}
	if a, err := c.Claim(t.Context(), claim("a")); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("afterwards: %+v, %v", a, err)
	}
}

// The host must keep reading output, because a full pipe would block the plugin.
func TestOutputIsAlwaysRead(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", nil))
	begin := time.Now()
	for range 3 {
		if _, err := c.Claim(t.Context(), claim("flood stdout:5000")); err != nil {
			t.Fatalf("after %v: %v", time.Since(begin), err)
		}
	}
}

// floodCounter is a log's output that counts the lines of a flood. It keeps no text, which would count as
// growth of the heap: the longer a flood takes, the more lines pass the rate limit.
type floodCounter struct {
	release        chan struct{} // every write blocks until this is closed
	lines          atomic.Int64
	sawDropWarning atomic.Bool
}

// Write receives one whole log record from the handler.
func (c *floodCounter) Write(record []byte) (int, error) {
	<-c.release

	c.lines.Add(int64(bytes.Count(record, []byte("flooding "))))
	if bytes.Contains(record, []byte("dropped plugin log lines")) {
		c.sawDropWarning.Store(true)
	}
	return len(record), nil
}
