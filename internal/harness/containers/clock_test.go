package containers

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestRestartWithEngineClockBehind repeats the restart test through a proxy. It needs another
// process, because testcontainers reads DOCKER_HOST only once.
func TestRestartWithEngineClockBehind(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: the test needs a server in a container")
	}
	NeedImage(t, "redis-8.8")
	socket, isUnix := strings.CutPrefix(os.Getenv("DOCKER_HOST"), "unix://")
	if !isUnix {
		t.Skip("the test needs an engine on a Unix socket")
	}

	dir, err := os.MkdirTemp("", "e") // short name, because the length of a socket path is limited
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)

	listener, err := net.Listen("unix", filepath.Join(dir, "engine.sock"))
	if err != nil {
		t.Fatal(err)
	}
	proxy := &httptest.Server{Listener: listener, Config: &http.Server{Handler: laggingEngine(socket, 12*time.Hour)}}
	proxy.Start()
	defer proxy.Close()

	restart := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestServerKeepsItsAddressAndData$")
	restart.Env = append(os.Environ(), "CI=true", "DOCKER_HOST=unix://"+listener.Addr().String())
	if out, err := restart.CombinedOutput(); err != nil {
		t.Errorf("the restart test failed: %v\n%s", err, out)
	}
}

var timestamp = regexp.MustCompile(`2\d{3}-\d\d-\d\dT\d\d:\d\d:\d\d`)

// laggingEngine returns a proxy that makes the clock of the engine at socket seem behind by lag.
func laggingEngine(socket string, lag time.Duration) http.Handler {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}

	shiftRequest := func(r *httputil.ProxyRequest) {
		query := r.Out.URL.Query()
		if since, err := strconv.ParseFloat(query.Get("since"), 64); err == nil {
			query.Set("since", fmt.Sprintf("%.9f", since+lag.Seconds()))
		}
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = "engine"
		r.Out.URL.RawQuery = query.Encode()
	}

	shiftResponse := func(r *http.Response) error {
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}

		body = timestamp.ReplaceAllFunc(body, func(text []byte) []byte {
			const layout = "2006-01-02T15:04:05"
			at, _ := time.Parse(layout, string(text))
			return at.Add(-lag).AppendFormat(nil, layout)
		})
		r.Body = io.NopCloser(bytes.NewReader(body))
		return nil
	}

	return &httputil.ReverseProxy{
		Transport:      &http.Transport{DialContext: dial, DisableKeepAlives: true},
		Rewrite:        shiftRequest,
		ModifyResponse: shiftResponse,
	}
}
