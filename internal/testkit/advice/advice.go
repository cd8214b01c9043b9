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

// CopyFromLog returns the command that begins with start, without removing any escapes. It ends the
// test unless the log has such a command on a line of its own, after a tab.
func CopyFromLog(t testing.TB, log, start string) string {
	t.Helper()
	const mark = `\n\t`
	i := strings.Index(log, mark+start)
	if i < 0 {
		t.Fatalf("no command starts with %q in: %s", start, log)
	}
	i += len(mark)

	end := i
	for ; end < len(log) && log[end] != '"' && !strings.HasPrefix(log[end:], `\n`); end++ {
		if log[end] == '\\' {
			end++
		}
	}
	return log[i:end]
}
