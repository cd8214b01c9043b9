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

// TestNobodyMay: a service that says nothing lets nobody change anything, and one that knows
// a request for nobody's shows nothing at all.
func TestNobodyMay(t *testing.T) {
	for name, c := range map[string]struct {
		visitor func(*http.Request) Visitor
		look    int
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
				r, text := ask(a.page, httptest.NewRequest("GET", "/"+q, nil))
				if r.StatusCode != c.look || strings.Contains(text, "&amp;do=") || strings.Contains(text, "?do=") {
					t.Errorf("%s: %s\n%s", q, r.Status, text)
				}
				if c.look != http.StatusOK && strings.Contains(text, rarely.String()) {
					t.Errorf("%s tells of jobs", q)
				}
			}
			for do := range actions {
				values := url.Values{"slot": {"1"}, "why": {"x"}}
				if r, _ := post(a.page, "?job=j&do="+do, values); r.StatusCode != http.StatusForbidden {
					t.Errorf("%s: %s", do, r.Status)
				}
				if r, _ := ask(a.page, httptest.NewRequest("GET", "/?job=j&do="+do, nil)); r.StatusCode != http.StatusForbidden {
					t.Errorf("%s: %s", do, r.Status)
				}
			}
			if ans, err := s.Jobs(t.Context(), store.JobsRequest{Limit: 1}); err != nil || len(ans.Jobs) != 0 {
				t.Errorf("something was changed: %+v %v", ans, err)
			}
		})
	}
}

// TestForged: what another site sends, with the visitor's own login, does nothing; nor does a
// link.
func TestForged(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	f := form(t, a.page, "?job=j&do=run")
	for name, header := range map[string][]string{
		"another site":                 {"Sec-Fetch-Site", "cross-site"},
		"a neighbour":                  {"Sec-Fetch-Site", "same-site"},
		"an old browser, another site": {"Sec-Fetch-Site", "", "Origin", "https://evil.example"},
		"an old browser, no site":      {"Sec-Fetch-Site", "", "Origin", "null"},
	} {
		if r, text := post(a.page, "?job=j&do=run", f, header...); r.StatusCode != http.StatusForbidden || !strings.Contains(text, "header Host") {
			t.Errorf("%s: %s\n%s", name, r.Status, plain(text))
		}
	}
	get(t, a.page, "?job=j&do=run&slot="+f.Get("slot"))
	if n := a.began.Load(); n != 0 {
		t.Errorf("it ran %d times", n)
	}
	r, text := post(a.page, "?job=j&do=run", f, "Sec-Fetch-Site", "", "Origin", "http://shop.example")
	clicked(t, r, text)
}

// TestStranger: nothing is offered for a job that nobody knows, and a program hears of its slip.
func TestStranger(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	text := get(t, a.page, "?job=jj")
	wants(t, plain(text), "Neither the store nor this instance knows a job of this name.")
	if strings.Contains(text, "do=") {
		t.Errorf("there is something to click:\n%s", plain(text))
	}
	for do := range actions {
		if text := get(t, a.page, "?job=jj&do="+do); strings.Contains(text, `<button id="do"`) {
			t.Errorf("%s can be clicked:\n%s", do, plain(text))
		}
	}
	for job, want := range map[string]int{"jj": http.StatusNotFound, "j": http.StatusOK} {
		if r, text := ask(a.page, httptest.NewRequest("GET", "/?format=json&job="+job, nil)); r.StatusCode != want {
			t.Errorf("%s: %s\n%s", job, r.Status, text)
		}
	}
	s.SetDown(true)
	if text := plain(get(t, a.page, "?job=jjj")); strings.Contains(text, "knows a job") || !strings.Contains(text, "The store does not answer") {
		t.Errorf("while the store is down:\n%s", text)
	}
}

// TestBadForms: what can't be meant is refused with the rule, and changes nothing.
func TestBadForms(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	for _, c := range []struct {
		query  string
		values url.Values
		status int
		want   string
	}{
		{"?job=j&do=run", nil, http.StatusBadRequest, "the time at which the page was made"},
		{"?job=j&do=run", url.Values{"slot": {"now"}}, http.StatusBadRequest, "now"},
		{"?job=j&do=run", url.Values{"slot": {"1000"}}, http.StatusConflict, ""},
		{"?job=j&do=pause", url.Values{"for": {"soon"}}, http.StatusBadRequest, `the length is "soon"; it must be at least 1s`},
		{"?job=j&do=pause", url.Values{"for": {"-1h"}}, http.StatusBadRequest, "at least 1s"},
		{"?job=j&do=pause", url.Values{"for": {"1h"}, "why": {strings.Repeat("x", 501)}}, http.StatusBadRequest, "500"},
		{"?job=j&do=stop", nil, http.StatusConflict, "no run of it is under way"},
		{"?job=none&do=pause", url.Values{"for": {"1h"}}, http.StatusNotFound, ""},
		{"?job=none&do=run", url.Values{"slot": {"1700000000000"}}, http.StatusNotFound, "none"},
		{"?do=run", nil, http.StatusNotFound, ""},
		{"?job=j", nil, http.StatusNotFound, ""},
	} {
		r, text := post(a.page, c.query, c.values)
		if r.StatusCode != c.status || !strings.Contains(plain(text), c.want) {
			t.Errorf("%s %v: %s, want %d and %q\n%s", c.query, c.values, r.Status, c.status, c.want, plain(text))
		}
	}
	if r, text := post(a.page, "?do=pause&job="+strings.Repeat("x", 300), url.Values{"for": {"1h"}}); r.StatusCode != http.StatusNotFound || strings.Contains(text, "does not answer") {
		t.Errorf("a name that is too long: %s\n%s", r.Status, plain(text))
	}
	s.SetDown(true)
	if r, text := post(a.page, "?job=j&do=pause", url.Values{"for": {"1h"}}); r.StatusCode != http.StatusServiceUnavailable || !strings.Contains(text, "the store is down") {
		t.Errorf("%s\n%s", r.Status, plain(text))
	}
	if a.began.Load() != 0 {
		t.Error("it ran")
	}
}
