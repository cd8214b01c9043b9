package status

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// By default the page is read-only, and a zero Visitor sees nothing.
func TestDefaultPermissions(t *testing.T) {
	for name, c := range map[string]struct {
		visitor func(*http.Request) Visitor
		status  int
	}{
		"nothing said": {nil, http.StatusOK},
		"nobody":       {func(*http.Request) Visitor { return Visitor{} }, http.StatusForbidden},
		"no name":      {func(*http.Request) Visitor { return Visitor{May: All} }, http.StatusOK},
		"may look":     {func(*http.Request) Visitor { return Visitor{Name: "kim", May: Look} }, http.StatusOK},
		"without look": {func(*http.Request) Visitor { return Visitor{Name: "kim", May: Run | Pause | Stop} }, http.StatusForbidden},
	} {
		t.Run(name, func(t *testing.T) {
			s := coretest.NewStore(store.KindLease)
			a := newService(t, s, Options{Visitor: c.visitor})
			for _, q := range []string{"", "?job=j", "?format=json"} {
				r, text := doRequest(a.page, httptest.NewRequest("GET", "/"+q, nil))
				if r.StatusCode != c.status {
					t.Errorf("GET %s: status = %s, want %d\n%s", q, r.Status, c.status, text)
				}
				wantNoText(t, text, "&amp;do=", "?do=")
				if c.status != http.StatusOK && strings.Contains(text, rarely.String()) {
					t.Errorf("%s reveals jobs", q)
				}
			}

			for do := range actions {
				values := url.Values{"slot": {"1"}, "why": {"x"}}
				if r, _ := post(a.page, "?job=j&do="+do, values); r.StatusCode != http.StatusForbidden {
					t.Errorf("POST %s: status = %s, want 403", do, r.Status)
				}
				if r, _ := doRequest(a.page, httptest.NewRequest("GET", "/?job=j&do="+do, nil)); r.StatusCode != http.StatusForbidden {
					t.Errorf("GET %s: status = %s, want 403", do, r.Status)
				}
			}

			if ans, err := s.Jobs(t.Context(), store.JobsRequest{Limit: 1}); err != nil || len(ans.Jobs) != 0 {
				t.Errorf("something was changed: %+v %v", ans, err)
			}
		})
	}
}

// Neither a cross-site request with the visitor's credentials nor a plain link changes anything.
func TestCrossSiteRequest(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	f := form(t, a.page, "?job=j&do=run")

	for name, header := range map[string][]string{
		"another site":                 {"Sec-Fetch-Site", "cross-site"},
		"a neighbour":                  {"Sec-Fetch-Site", "same-site"},
		"an old browser, another site": {"Sec-Fetch-Site", "", "Origin", "https://evil.example"},
		"an old browser, no site":      {"Sec-Fetch-Site", "", "Origin", "null"},
	} {
		r, text := post(a.page, "?job=j&do=run", f, header...)
		if r.StatusCode != http.StatusForbidden {
			t.Errorf("%s: status = %s, want 403", name, r.Status)
		}
		wantText(t, text, "Host header")
	}

	get(t, a.page, "?job=j&do=run&slot="+f.Get("slot"))
	if n := a.began.Load(); n != 0 {
		t.Errorf("the job ran %d times, want 0", n)
	}

	// The same form is accepted from an old browser on the page's own site.
	r, text := post(a.page, "?job=j&do=run", f, "Sec-Fetch-Site", "", "Origin", "http://shop.example")
	wantRedirect(t, r, text)
}

// No actions are offered for an unknown job, and its JSON view returns an error status.
func TestUnknownJob(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	text := get(t, a.page, "?job=jj")
	wantText(t, pageText(text), "Neither the store nor this instance has a job with this name.")
	if strings.Contains(text, "do=") {
		t.Errorf("the page offers an action, but must not:\n%s", pageText(text))
	}

	for do := range actions {
		if text := get(t, a.page, "?job=jj&do="+do); strings.Contains(text, `<button id="do"`) {
			t.Errorf("%s is offered, but must not be:\n%s", do, pageText(text))
		}
	}

	for job, want := range map[string]int{"jj": http.StatusNotFound, "j": http.StatusOK} {
		if r, text := doRequest(a.page, httptest.NewRequest("GET", "/?format=json&job="+job, nil)); r.StatusCode != want {
			t.Errorf("job %s: status = %s, want %d\n%s", job, r.Status, want, text)
		}
	}

	// While the store is down, the page cannot know that a job does not exist.
	s.SetDown(true)
	text = pageText(get(t, a.page, "?job=jjj"))
	wantText(t, text, "Store unavailable")
	wantNoText(t, text, "has a job with this name")
}

// An invalid form is rejected with the violated rule and changes nothing.
func TestBadForms(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})

	for _, c := range []struct {
		query  string
		values url.Values
		status int
		want   string
	}{
		{"?job=j&do=run", nil, http.StatusBadRequest, "the time at which the page was rendered"},
		{"?job=j&do=run", url.Values{"slot": {"now"}}, http.StatusBadRequest, "now"},
		{"?job=j&do=run", url.Values{"slot": {"1000"}}, http.StatusConflict, ""},
		{"?job=j&do=pause", url.Values{"for": {"soon"}}, http.StatusBadRequest, `the length is "soon"; it must be at least 1s`},
		{"?job=j&do=pause", url.Values{"for": {"-1h"}}, http.StatusBadRequest, "at least 1s"},
		{"?job=j&do=pause", url.Values{"for": {"1h"}, "why": {strings.Repeat("x", 501)}}, http.StatusBadRequest, "500"},
		{"?job=j&do=stop", nil, http.StatusConflict, "the job has no unfinished run"},
		{"?job=none&do=pause", url.Values{"for": {"1h"}}, http.StatusNotFound, ""},
		{"?job=none&do=run", url.Values{"slot": {"1700000000000"}}, http.StatusNotFound, "none"},
		{"?do=run", nil, http.StatusNotFound, ""},
		{"?job=j", nil, http.StatusNotFound, ""},
	} {
		r, text := post(a.page, c.query, c.values)
		if r.StatusCode != c.status || !strings.Contains(pageText(text), c.want) {
			t.Errorf("%s %v: %s, want %d and %q\n%s", c.query, c.values, r.Status, c.status, c.want, pageText(text))
		}
	}

	r, text := post(a.page, "?do=pause&job="+strings.Repeat("x", 300), url.Values{"for": {"1h"}})
	if r.StatusCode != http.StatusNotFound {
		t.Errorf("a name that is too long: status = %s, want 404\n%s", r.Status, pageText(text))
	}
	wantNoText(t, text, "Store unavailable")

	s.SetDown(true)
	r, text = post(a.page, "?job=j&do=pause", url.Values{"for": {"1h"}})
	if r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("while the store is down: status = %s, want 503\n%s", r.Status, pageText(text))
	}
	wantText(t, text, "the store is down")

	if a.began.Load() != 0 {
		t.Error("the job ran")
	}
}
