package overview

import (
	"runtime/debug"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestShortenErrorKeepsCause(t *testing.T) {
	const exit = "exit status 1; stderr: "
	panicked := "handler panicked: assignment to entry in nil map\n" + string(debug.Stack())
	for name, c := range map[string]struct{ text, start, end string }{
		"short":   {"no space left", "no space left", "no space left"},
		"wrapped": {"export: " + strings.Repeat("größe: ", 50) + "connection refused", "export: ", ": connection refused"},
		"Python": {
			exit + "/app/report.py:2: DeprecationWarning: datetime.datetime.utcnow() is deprecated\n  now = datetime.utcnow()\n" +
				"Traceback (most recent call last):\n" +
				strings.Repeat("  File \"/app/report.py\", line 5, in main\n    total(row)\n", 5) + "KeyError: 'amount'",
			exit, "total(row) | KeyError: 'amount'",
		},
		"pg_dump": {
			exit + strings.Repeat("pg_dump: warning: there are circular foreign-key constraints on this table\n", 3) +
				"pg_dump: error: connection to server at \"db\", port 5432 failed: Connection refused\n" +
				"\tIs the server running on that host and accepting TCP/IP connections?",
			exit, "Connection refused | Is the server running on that host and accepting TCP/IP connections?",
		},
		"panic":                 {panicked, "handler panicked: ", "nil map"},
		"panic, truncated":      {panicked[:strings.Index(panicked, "TestShorten")], "handler panicked: ", "nil map"},
		"error after the stack": {panicked + "upload: access denied", "handler panicked: ", "nil map | upload: access denied"},
		"Java": {
			exit + "java.lang.RuntimeException: load\n\tat A.main(A.java:3)\nCaused by: java.io.IOException: disk full\n\tat A.load(A.java:9)\n\t... 1 more",
			exit, "load | Caused by: java.io.IOException: disk full",
		},
		"Node.js":        {exit + "Error: no token\n    at run (/app/a.js:1:7)\n    at node:internal/main:28:49", exit, "Error: no token"},
		"Ruby":           {exit + "a.rb:2:in 'run': no token (RuntimeError)\n\tfrom a.rb:5:in '<main>'", exit, "no token (RuntimeError)"},
		"indented cause": {"invalid order:\n  at least one item is required", "invalid order", "at least one item is required"},
	} {
		got := ShortenError(c.text, 200)
		if !strings.HasPrefix(got, c.start) || !strings.HasSuffix(got, c.end) {
			t.Errorf("%s: got %q, want a text from %q to %q", name, got, c.start, c.end)
		}
		if n := utf8.RuneCountInString(got); n > 200 {
			t.Errorf("%s: got %d characters, want at most 200", name, n)
		}
		if strings.ContainsAny(got, "\n\t\uFFFD") {
			t.Errorf("%s: got %q, want one line without tabs or broken characters", name, got)
		}
	}
}
