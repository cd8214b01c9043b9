package pluginlog

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestLogBudget(t *testing.T) {
	out := new(strings.Builder)
	var dropped int
	q := NewQueue(slog.New(slog.NewTextHandler(out, nil)), func(n int) { dropped += n })
	now := time.Now()
	admitted := func(n, bytes int, at time.Time) (in int) {
		for range n {
			if q.admits(bytes, at) {
				in++
			}
		}
		return in
	}

	if in := admitted(3*maxLinesPerSecond, 10, now); in != maxLinesPerSecond {
		t.Errorf("%d lines in one second; want %d", in, maxLinesPerSecond)
	}
	if in := admitted(10, 10, now.Add(time.Second)); in != 10 {
		t.Errorf("%d lines in the next second; want all 10", in)
	}
	if in := admitted(100, maxBytesPerSecond/4, now.Add(2*time.Second)); in != 4 {
		t.Errorf("%d lines of a quarter of the budget; want 4", in)
	}
	if in := admitted(1, 10, now.Add(-time.Hour)); in != 1 {
		t.Error("logging stopped after the clock went back")
	}

	q.Flush(time.Now().Add(time.Minute))
	const overLineLimit, overByteLimit = 2 * maxLinesPerSecond, 100 - 4
	if want := overLineLimit + overByteLimit; dropped != want {
		t.Errorf("%d lines were reported as dropped, want %d", dropped, want)
	}
	if !strings.Contains(out.String(), "dropped plugin log lines") {
		t.Errorf("the log has no warning about dropped lines: %s", out)
	}
}

// panickingHandler is a slog.Handler that panics whenever it is used for a line.
type panickingHandler struct {
	slog.Handler
	odd string // the method that panics first
}

func (h panickingHandler) Enabled(context.Context, slog.Level) bool {
	if h.odd == "Enabled" {
		panic("odd handler")
	}
	return true
}

func (h panickingHandler) Handle(context.Context, slog.Record) error { panic("odd handler") }

func (h panickingHandler) WithAttrs([]slog.Attr) slog.Handler { return h }

// A panicking logger only loses lines. It does not crash the service, whether it is called for
// plugin output, the host's own messages or the warning about dropped lines.
func TestPanickingLogger(t *testing.T) {
	for _, odd := range []string{"Handle", "Enabled"} {
		t.Run(odd, func(t *testing.T) {
			dropped := 0
			q := NewQueue(slog.New(panickingHandler{odd: odd}), func(n int) { dropped += n })
			o := NewOutput(q)

			o.HandleStderr([]byte("words"), false)
			q.LogHost(slog.LevelInfo, "words of the host")
			q.box.drop()
			q.Flush(time.Now().Add(time.Minute))
			if dropped != 1 {
				t.Errorf("%d lines dropped; want 1", dropped)
			}
		})
	}
}
