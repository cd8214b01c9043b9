package subject

import (
	"strings"
	"testing"
)

func TestServerAddress(t *testing.T) {
	for _, tc := range []struct{ text, want string }{
		{"redis://127.0.0.1:6379/0", "127.0.0.1:6379"},
		{"postgres://me:se%40cret@db.internal:5432/jobs?sslmode=disable", "db.internal:5432"},
		{"amqp://me:secret@[::1]:5672", "[::1]:5672"},
		{"a:pw@tcp(127.0.0.1:3306)/anarchon", "127.0.0.1:3306"},
		{"localhost:4222", "localhost:4222"},
		{"redis://localhost/0", ""},
		{"/var/lib/jobs.db", ""},
		{"file:jobs.db?cache=shared", ""},
		{"conf_12:30 o'clock", ""},
	} {
		if got, none := serverAddress(map[string]any{"url": tc.text, "n": 3}, ""); got != tc.want || none != "" {
			t.Errorf("%s: got %q, %q; want %q", tc.text, got, none, tc.want)
		}
	}
	several := map[string]any{"url": "nats://a:1,b:2", "metrics": "c:3"}
	if got, none := serverAddress(several, ""); got != "" || !strings.Contains(none, "several") {
		t.Errorf("with several servers: address %q, reason %q", got, none)
	}
	if got, _ := serverAddress(several, "metrics"); got != "c:3" {
		t.Errorf("with a named option: address %q", got)
	}
	if got, none := serverAddress(map[string]any{"url": "redis://localhost/0"}, "url"); got != "" || !strings.Contains(none, "port") {
		t.Errorf("without a port: address %q, reason %q", got, none)
	}
}
