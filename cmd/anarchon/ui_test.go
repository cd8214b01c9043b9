package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

// uiServer is a running "anarchon ui" on a store from populatedStore.
type uiServer struct {
	t    *testing.T
	link string // as printed
	root string // the link without its path
}

func startUI(t *testing.T, flags ...string) uiServer {
	t.Helper()
	plugin, path := populatedStore(t, time.Minute)
	args := append([]string{"ui", "-port", "0", "-by", "kim", "-plugin", plugin, "-config", "path=" + path}, flags...)

	ctx, cancel := context.WithCancel(t.Context())
	links := make(chan string, 1)
	out := lineWriter{each: func(line string, _ int) { links <- strings.Fields(line)[0] }}
	var errs bytes.Buffer
	exitCodes := make(chan int, 1)
	go func() {
		defer close(links)
		exitCodes <- cli.Run(ctx, rootCommand(), args, &out, &errs)
	}()
	t.Cleanup(func() {
		cancel()
		if code := <-exitCodes; code != cli.ExitOK {
			t.Errorf("exit code %d: %s", code, &errs)
		}
	})

	link := <-links
	u, err := url.Parse(link)
	if err != nil || u.Host == "" {
		t.Fatalf("the command printed %q, want a link", link)
	}
	return uiServer{t: t, link: link, root: "http://" + u.Host + "/"}
}

// request sends the form of a pause, and follows no redirect. An empty host means that of the address.
func (s uiServer) request(method, address, host string) (*http.Response, string) {
	s.t.Helper()
	form := url.Values{"why": {"x"}, "for": {"1h"}}
	r, err := http.NewRequestWithContext(s.t.Context(), method, address, strings.NewReader(form.Encode()))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if host != "" {
		r.Host = host
	}

	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp, string(text)
}

// The page is served only to this machine and is read-only without -change.
func TestUI(t *testing.T) {
	for _, flags := range [][]string{nil, {"-change"}, {"-no-key"}, {"-change", "-no-key"}} {
		ui := startUI(t, flags...)
		change := slices.Contains(flags, "-change")
		if hasKey := ui.link != ui.root; hasKey == slices.Contains(flags, "-no-key") {
			t.Errorf("%s: the link is %s", flags, ui.link)
		}

		resp, text := ui.request("GET", ui.link, "")
		if resp.StatusCode != http.StatusOK || !strings.Contains(text, `href="?job=n"`) {
			t.Errorf("%s: status %d, want 200 and a link to the job n:\n%s", flags, resp.StatusCode, text)
		}
		if got := strings.Contains(text, "Pause all"); got != change {
			t.Errorf("%s: the page offers Pause all: %t, want %t:\n%s", flags, got, change, text)
		}
		if _, text := ui.request("GET", ui.link+"?job=n", ""); !strings.Contains(text, "first line") {
			t.Errorf("%s: the page lacks the error:\n%s", flags, text)
		}

		resp, text = ui.request("GET", ui.link, "rebound.example")
		if resp.StatusCode != http.StatusMisdirectedRequest || strings.Contains(text, "job=n") {
			t.Errorf("%s, for another host: status %d, want 421 and no job:\n%s", flags, resp.StatusCode, text)
		}

		want := http.StatusForbidden
		if change {
			want = http.StatusSeeOther
		}
		resp, text = ui.request("POST", ui.link+"?job=n&do=pause", "")
		if resp.StatusCode != want {
			t.Errorf("%s, pause: status %d, want %d\n%s", flags, resp.StatusCode, want, text)
		}
		if !change && !strings.Contains(text, "-change") {
			t.Errorf("%s: the refusal does not name -change:\n%s", flags, text)
		}
	}
}

func TestUIWithoutItsKeyShowsNoErrorAndChangesNothing(t *testing.T) {
	ui := startUI(t, "-change")
	key := strings.Trim(strings.TrimPrefix(ui.link, ui.root), "/")

	for _, query := range []string{"", "?job=n", "?format=json", "?format=json&job=n", "?q=first", "?q=first&format=json"} {
		ui.request("GET", ui.link+query, "") // fills the caches with the errors
		resp, text := ui.request("GET", ui.root+query, "")
		if resp.StatusCode != http.StatusOK {
			t.Errorf("/%s: status %d, want 200", query, resp.StatusCode)
		}
		for _, hidden := range []string{"first line", "do=", key} {
			if strings.Contains(text, hidden) {
				t.Errorf("/%s shows %q:\n%s", query, hidden, text)
			}
		}
	}

	const search = "?format=json&q=first+line"
	for address, want := range map[string]bool{ui.link: true, ui.root: false} {
		if _, text := ui.request("GET", address+search, ""); strings.Contains(text, `"n"`) != want {
			t.Errorf("%s%s finds the job: %t, want %t:\n%s", address, search, !want, want, text)
		}
	}

	otherKey := startUI(t).link
	otherKey = otherKey[len(otherKey)-len(key)-1:]
	for _, path := range []string{"", otherKey, key[:len(key)-1] + "/"} {
		for _, method := range []string{"GET", "POST"} {
			if resp, _ := ui.request(method, ui.root+path+"?job=n&do=pause", ""); resp.StatusCode != http.StatusForbidden {
				t.Errorf("%s /%s: status %d, want 403", method, path, resp.StatusCode)
			}
		}
	}

	resp, text := ui.request("GET", ui.link+"?job=n", "")
	if strings.Contains(text, "do=resume") {
		t.Errorf("the job was paused:\n%s", text)
	}
	if got := resp.Header.Get("Referrer-Policy"); got != "strict-origin" {
		t.Errorf("Referrer-Policy = %q, want strict-origin, which omits the path", got)
	}
}
