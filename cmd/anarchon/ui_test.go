package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
)

// The page is served only to this machine and is read-only without -change.
func TestUI(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	for _, change := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		at, ended := make(chan string, 1), make(chan int, 1)
		out := lineWriter{each: func(line string, _ int) { at <- strings.Fields(line)[0] }}
		var errs bytes.Buffer
		args := []string{"ui", "-port", "0", "-by", "kim", "-plugin", plugin, "-config", "path=" + path}
		if change {
			args = append(args, "-change")
		}
		go func() { ended <- cli.Run(ctx, rootCommand(), args, &out, &errs) }()
		var page string
		select {
		case page = <-at:
		case code := <-ended:
			t.Fatalf("exit code %d: %s", code, &errs)
		}
		request := func(method, query, host string) (int, string) {
			t.Helper()
			r, err := http.NewRequestWithContext(ctx, method, page+query, strings.NewReader(url.Values{"why": {"x"}, "for": {"1h"}}.Encode()))
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if host != "" {
				r.Host = host
			}
			client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
			resp, err := client.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			if err != nil {
				t.Fatal(err)
			}
			return resp.StatusCode, string(text)
		}
		if code, text := request("GET", "", ""); code != http.StatusOK || !strings.Contains(text, `href="?job=n"`) || strings.Contains(text, "Pause all") != change {
			t.Errorf("%d\n%s", code, text)
		}
		if code, text := request("GET", "", "rebound.example"); code != http.StatusMisdirectedRequest || strings.Contains(text, "job=n") {
			t.Errorf("%d\n%s", code, text)
		}
		want := map[bool]int{false: http.StatusForbidden, true: http.StatusSeeOther}[change]
		if code, text := request("POST", "?job=n&do=pause", ""); code != want {
			t.Errorf("%d, want %d\n%s", code, want, text)
		}
		cancel()
		if code := <-ended; code != cli.ExitOK {
			t.Errorf("exit code %d: %s", code, &errs)
		}
	}
}
