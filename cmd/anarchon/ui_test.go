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

	"github.com/anarchon-go/anarchon/internal/cli"
)

// The page is served only to this machine and is read-only without -change.
func TestUI(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	for _, change := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		urls := make(chan string, 1)
		exitCodes := make(chan int, 1)
		out := lineWriter{each: func(line string, _ int) { urls <- strings.Fields(line)[0] }}
		var errs bytes.Buffer
		args := []string{"ui", "-port", "0", "-by", "kim", "-plugin", plugin, "-config", "path=" + path}
		if change {
			args = append(args, "-change")
		}
		go func() { exitCodes <- cli.Run(ctx, rootCommand(), args, &out, &errs) }()

		var pageURL string
		select {
		case pageURL = <-urls:
		case code := <-exitCodes:
			t.Fatalf("exit code %d: %s", code, &errs)
		}

		request := func(method, query, host string) (int, string) {
			t.Helper()
			form := url.Values{"why": {"x"}, "for": {"1h"}}
			r, err := http.NewRequestWithContext(ctx, method, pageURL+query, strings.NewReader(form.Encode()))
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

		code, text := request("GET", "", "")
		if code != http.StatusOK || !strings.Contains(text, `href="?job=n"`) {
			t.Errorf("status %d, want 200 and a link to the job n:\n%s", code, text)
		}
		if got := strings.Contains(text, "Pause all"); got != change {
			t.Errorf("the page offers Pause all: %t, want %t:\n%s", got, change, text)
		}

		code, text = request("GET", "", "rebound.example")
		if code != http.StatusMisdirectedRequest || strings.Contains(text, "job=n") {
			t.Errorf("for another host: status %d, want 421 and no job:\n%s", code, text)
		}

		want := http.StatusForbidden
		if change {
			want = http.StatusSeeOther
		}
		code, text = request("POST", "?job=n&do=pause", "")
		if code != want {
			t.Errorf("pause: status %d, want %d\n%s", code, want, text)
		}
		if !change && !strings.Contains(text, "-change") {
			t.Errorf("the refusal does not name -change:\n%s", text)
		}

		cancel()
		if code := <-exitCodes; code != cli.ExitOK {
			t.Errorf("exit code %d: %s", code, &errs)
		}
	}
}
