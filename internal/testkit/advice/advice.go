// Package advice is test support. It copies an advised command from a log line, as an operator does.
package advice

import (
	"log/slog"
	"strings"
	"testing"
)

// Copy logs err with slog's text handler, and calls [CopyFromLog] for that line.
func Copy(t testing.TB, err error, start string) string {
	t.Helper()
	var line strings.Builder
	slog.New(slog.NewTextHandler(&line, nil)).Error("failed", "error", err)
	return CopyFromLog(t, line.String(), start)
}

// CopyFromLog returns the text from start to the end of the quoted value that contains it, without
// removing any escapes. It ends the test if the log lacks start.
func CopyFromLog(t testing.TB, log, start string) string {
	t.Helper()
	i := strings.Index(log, start)
	if i < 0 {
		t.Fatalf("no advice starts with %q in: %s", start, log)
	}

	end := i
	for ; end < len(log) && log[end] != '"'; end++ {
		if log[end] == '\\' {
			end++
		}
	}
	return log[i:end]
}
