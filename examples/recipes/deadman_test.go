package recipes

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// fakeMonitor is an HTTP transport that records the path of each request. The path /down returns 502,
// and /refused returns an error.
type fakeMonitor chan string

func (m fakeMonitor) RoundTrip(req *http.Request) (*http.Response, error) {
	m <- req.URL.Path
	if req.URL.Path == "/refused" {
		return nil, errors.New("connection refused")
	}

	resp := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(""))}
	if req.URL.Path == "/down" {
		resp.StatusCode, resp.Status = http.StatusBadGateway, "502 Bad Gateway"
	}
	return resp, nil
}

func TestDeadMansSwitch(t *testing.T) {
	succeed := func(context.Context, core.Run) error { return nil }
	fail := func(context.Context, core.Run) error { return errors.New("no space left") }
	hang := func(ctx context.Context, _ core.Run) error {
		<-ctx.Done()
		return nil
	}

	for name, c := range map[string]struct {
		handler          core.Handler
		url, log         string
		pings, succeeded int
	}{
		"success":      {handler: succeed, url: "http://monitor.test/up", pings: 1, succeeded: 1},
		"no URL":       {handler: succeed, pings: 0, succeeded: 1},
		"monitor down": {handler: succeed, url: "http://monitor.test/down", log: "502 Bad Gateway", pings: 1, succeeded: 1},
		"refused":      {handler: succeed, url: "http://monitor.test/refused?secret", log: "connection refused", pings: 1, succeeded: 1},
		"invalid URL":  {handler: succeed, url: "http://monitor.test/secret\n", log: "invalid control character", pings: 0, succeeded: 1},
		"failure":      {handler: fail, url: "http://monitor.test/up", pings: 0, succeeded: 0},
		"timeout":      {handler: hang, url: "http://monitor.test/up", pings: 0, succeeded: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				monitor := make(fakeMonitor, 10)
				var log strings.Builder
				succeeded := 0
				logger := slog.New(slog.NewTextHandler(&log, nil))
				middleware := deadMansSwitch(&http.Client{Transport: monitor}, map[string]string{"backup": c.url}, logger)
				s, err := core.New(coretest.NewStore(store.KindLease), core.Options{
					Logger:     slog.New(slog.DiscardHandler),
					Middleware: []func(core.Handler) core.Handler{middleware},
					OnEvent: func(e core.Event) {
						if _, ok := e.(core.Succeeded); ok {
							succeeded++
						}
					},
				})
				if err != nil {
					t.Fatal(err)
				}

				time.Sleep(30 * time.Minute) // virtual time starts at midnight; make that slot too old for catch-up
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				must(t, s.Add(core.Job{Name: "backup", Schedule: core.Every(time.Hour), Timeout: time.Minute, Handler: c.handler}))
				must(t, s.Run(ctx))

				if len(monitor) != c.pings || succeeded != c.succeeded {
					t.Errorf("%d pings and %d successful runs, want %d and %d", len(monitor), succeeded, c.pings, c.succeeded)
				}
				if got := log.String(); !strings.Contains(got, c.log) || (c.log == "" && got != "") {
					t.Errorf("log = %q, want %q", got, c.log)
				}
				if strings.Contains(log.String(), "secret") {
					t.Errorf("log = %q, want it without the URL's token", &log)
				}
			})
		})
	}
}
