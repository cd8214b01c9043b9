package storekit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// hostLog forwards the output of one plugin process to the host's logger and keeps the last lines
// for error messages. Whatever the plugin prints, hostLog never panics or blocks, and its memory is
// bounded. It is safe for concurrent use.
type hostLog struct {
	queue *logQueue
	scrubber

	mu    sync.Mutex
	last  []string // the newest lines, oldest first
	crash []string // the first lines of a Go crash report
}

const (
	keptLines  = 20  // capacity of hostLog.last and hostLog.crash
	keptLength = 400 // bytes kept per line
)

// handleStderr logs a line from the plugin's stderr, which is either JSON with hclog's keys or
// plain text.
func (h *hostLog) handleStderr(line []byte, cut bool) {
	if !h.queue.admits(len(line), time.Now()) {
		h.recordLine(h.scrubLine(string(line), cut), nil, !bytes.HasPrefix(line, []byte("{")))
		return
	}
	level, message, attrs, ok := h.parse(line, cut)
	if cut {
		attrs = append(attrs, slog.Bool("cut", true))
	}
	if crash := h.recordLine(message, attrs, !ok); crash {
		level = slog.LevelError
	}
	h.queue.put(level, message, len(line), attrs...)
}

// plainHandler returns a function that logs lines from the named stream as plain text.
func (h *hostLog) plainHandler(stream string) func([]byte, bool) {
	return func(line []byte, cut bool) {
		message := h.scrubLine(string(line), cut)
		h.recordLine(message, nil, false)
		if !h.queue.admits(len(line), time.Now()) {
			return
		}
		attrs := []slog.Attr{slog.String("stream", stream)}
		if cut {
			attrs = append(attrs, slog.Bool("cut", true))
		}
		h.queue.put(slog.LevelInfo, message, len(line), attrs...)
	}
}

// parse parses a JSON log line. If line is not a JSON object with a message, parse returns the
// whole line as the message and ok is false.
func (h *hostLog) parse(line []byte, cut bool) (level slog.Level, message string, attrs []slog.Attr, ok bool) {
	var fields map[string]any
	if bytes.HasPrefix(line, []byte("{")) && json.Unmarshal(line, &fields) == nil {
		message, ok = fields["@message"].(string)
	}
	if !ok {
		return slog.LevelInfo, h.scrubLine(string(line), cut), nil, false
	}
	level = levelFrom(fields["@level"])
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		switch key {
		case "@message", "@level", "@timestamp":
		case "@module", "@caller":
			attrs = append(attrs, slog.Any(key[1:], h.scrubValue(fields[key])))
		default:
			attrs = append(attrs, slog.Any(h.scrub(key), h.scrubValue(fields[key])))
		}
	}
	return level, h.scrub(message), attrs, true
}

// levelFrom parses an hclog or slog level name. Unknown names mean info.
func levelFrom(v any) slog.Level {
	s, _ := v.(string)
	if strings.EqualFold(s, "trace") {
		return slog.LevelDebug - 4
	}
	var l slog.Level
	if l.UnmarshalText([]byte(s)) != nil {
		return slog.LevelInfo
	}
	return l
}

func (h *hostLog) scrubValue(v any) any {
	switch v := v.(type) {
	case string:
		return h.scrub(v)
	case []any:
		for i := range v {
			v[i] = h.scrubValue(v[i])
		}
	case map[string]any:
		for k := range v {
			v[k] = h.scrubValue(v[k])
		}
	}
	return v
}

// recordLine keeps a line for lastOutput and reports whether it is part of a Go crash report. The
// report begins with "panic:" or "fatal error:" and includes all plain text on stderr after that.
func (h *hostLog) recordLine(message string, attrs []slog.Attr, plain bool) bool {
	var b strings.Builder
	b.WriteString(message)
	for _, a := range attrs {
		if a.Key != "stack" { // the stack is in the log, and is too long for an error message
			fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
		}
	}
	line := wire.Clip(b.String(), keptLength)
	h.mu.Lock()
	defer h.mu.Unlock()
	crashed := plain && (len(h.crash) > 0 || strings.HasPrefix(message, "panic:") || strings.HasPrefix(message, "fatal error:"))
	if crashed && len(h.crash) < keptLines {
		h.crash = append(h.crash, line)
	}
	if len(h.last) == keptLines {
		h.last = slices.Delete(h.last, 0, 1)
	}
	h.last = append(h.last, line)
	return crashed
}

// lastOutput returns the plugin's last lines of output for an error message, or "" if there were
// none. After a crash it returns the beginning of the crash report instead.
func (h *hostLog) lastOutput() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	lines := h.crash
	if len(lines) == 0 {
		lines = h.last[max(0, len(h.last)-5):]
	} else {
		lines = lines[:min(len(lines), 6)]
	}
	return strings.Join(lines, "\n\t")
}
