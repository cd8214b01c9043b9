package status

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestDeniedChangeIsLogged(t *testing.T) {
	for name, c := range map[string]struct {
		may   Rights
		query string
		want  string
	}{
		"no access":      {0, "?job=j&do=pause", "action=pause job=j visitor=lee status=403"},
		"read-only":      {Look, "?job=j&do=stop", "action=stop job=j visitor=lee status=403"},
		"all jobs":       {Look, "?do=pause", `action=pause job="" visitor=lee status=403`},
		"skipped slot":   {All &^ Pause, "?job=j&do=run", "action=run job=j visitor=lee status=403"},
		"unknown action": {All, "?job=j&do=erase", "action=erase job=j visitor=lee status=404"},
		"long name":      {Look, "?do=pause&job=" + strings.Repeat("j", 5000), "j… visitor=lee status=404"},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			page := pageOf(t, newHistory(t).Store, Options{
				Visitor: func(*http.Request) Visitor { return Visitor{Name: "lee", May: c.may} },
				Logger:  slog.New(slog.NewTextHandler(&log, nil)),
			})

			doRequest(page, httptest.NewRequest("GET", "/"+c.query, nil))
			if log.Len() > 0 {
				t.Errorf("opening the form logged %q, want nothing", log.String())
			}

			post(page, c.query, url.Values{"skip": {"1"}})
			wantText(t, log.String(), c.want)
			if lines := strings.Count(log.String(), "\n"); lines != 1 {
				t.Errorf("the log has %d lines, want 1", lines)
			}
		})
	}
}
