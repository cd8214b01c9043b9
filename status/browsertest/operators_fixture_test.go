package browsertest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/status"
	"github.com/anarchon-go/anarchon/storekit"
)

// rarely has no slot during a test.
var rarely = core.Every(50 * 365 * 24 * time.Hour)

// site is a service with two instances behind a proxy, which has a login and balances the load.
// The service has one job, named "report".
type site struct {
	t        *testing.T
	store    store.Store
	runs     atomic.Int64 // how many have started
	kim, lee *fixture     // logged in
	public   *fixture     // a page without Visitor, in kim's tab
}

func hang(ctx context.Context, _ core.Run) error {
	<-ctx.Done()
	return ctx.Err()
}

func fail(context.Context, core.Run) error { return errors.New("the relay is down") }

func newSite(t *testing.T, browserAddress, host string, plugin storekit.Plugin, job core.Job) *site {
	s := &site{t: t}
	handler := job.Handler
	job.Name = "report"
	job.Handler = func(ctx context.Context, r core.Run) error {
		s.runs.Add(1)
		return handler(ctx, r)
	}

	instances := []*core.Scheduler{s.startInstance("web-1", plugin, job), s.startInstance("web-2", plugin, job)}
	s.store = instances[0].Store()
	awaitRegistration(t.Context(), s.store, job.Name)

	proxy := s.newProxy(instances)
	logIn := func(user string) *fixture {
		f := &fixture{t: t, tab: openTab(t, browserAddress, "status of 409", "status of 403", "status of 401"), host: host}
		f.url = f.listen(proxy) + user + "/"
		f.do(chromedp.Navigate(f.url), shows("Log in first"), chromedp.Navigate(f.url+"login"), shows("Welcome"))
		return f
	}
	s.kim = logIn("kim")
	s.lee = logIn("lee")

	s.public = &fixture{t: t, tab: s.kim.tab, host: host}
	s.public.url = s.public.listen(status.New(instances[0], status.Options{Logger: slog.New(slog.DiscardHandler)}).ServeHTTP)
	return s
}

func (s *site) startInstance(name string, plugin storekit.Plugin, job core.Job) *core.Scheduler {
	plugin.Logger = slog.New(slog.DiscardHandler)
	opened, err := storekit.Open(s.t.Context(), plugin)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { opened.Close() })

	instance, err := core.New(opened, core.Options{Logger: plugin.Logger, Instance: name})
	if err == nil {
		err = instance.Add(job)
	}
	if err != nil {
		s.t.Fatal(err)
	}

	var wg sync.WaitGroup
	wg.Go(func() { instance.Run(s.t.Context()) })
	s.t.Cleanup(wg.Wait)
	return instance
}

// newProxy returns a proxy that sends a submission to another instance than the previous form or
// submission. Each user has a path, because the tabs of a browser share their cookies.
func (s *site) newProxy(instances []*core.Scheduler) http.HandlerFunc {
	var backends []string
	for _, instance := range instances {
		server := httptest.NewServer(status.New(instance, status.Options{
			Logger: slog.New(slog.DiscardHandler),
			Visitor: func(r *http.Request) status.Visitor {
				return status.Visitor{Name: r.Header.Get("X-User"), May: status.All}
			},
		}))
		s.t.Cleanup(server.Close)
		backends = append(backends, server.Listener.Addr().String())
	}

	var turn atomic.Int64
	balancer := &httputil.ReverseProxy{
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		Rewrite: func(r *httputil.ProxyRequest) {
			if r.In.Method == http.MethodPost {
				turn.Add(1)
			}
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = backends[int(turn.Load())%len(backends)]
		},
	}

	cookie := rand.Text() // a cookie applies to all ports of a host
	return func(w http.ResponseWriter, r *http.Request) {
		user, rest, _ := strings.Cut(r.URL.Path[1:], "/")
		session, err := r.Cookie(cookie)
		switch {
		case rest == "login":
			http.SetCookie(w, &http.Cookie{Name: cookie, Value: user, Path: "/" + user + "/"})
			fmt.Fprint(w, "Welcome")
		case err != nil || session.Value != user:
			http.Error(w, "Log in first", http.StatusUnauthorized)
		default:
			r.Header.Set("X-User", user)
			http.StripPrefix("/"+user, balancer).ServeHTTP(w, r)
		}
	}
}

func (s *site) inventory() operator.Inventory {
	s.t.Helper()
	inv, err := operator.ReadInventory(s.t.Context(), s.store, "report")
	if err != nil {
		s.t.Fatal(err)
	}
	return inv
}

// wantRuns waits until want runs have started, no request is open, and the job is running or not.
func (s *site) wantRuns(want int64, isRunning bool) {
	s.t.Helper()
	await.Until(s.t, "the job's state settles", func() bool {
		inv := s.inventory()
		isOpen := inv.Records.Namespace.Value.OpenRequest("report", inv.Now) != nil
		return !isOpen && inv.States["report"].Unfinished == isRunning && s.runs.Load() >= want
	})
	if got := s.runs.Load(); got != want {
		s.t.Fatalf("%d runs have started, want %d", got, want)
	}
}

// openForm loads a form until it can be submitted and has the texts, because each instance caches the store.
func (f *fixture) openForm(query string, texts ...string) {
	f.t.Helper()
	await.Until(f.t, fmt.Sprintf("the form %s has %q", query, texts), func() bool {
		f.do(chromedp.Navigate(f.url + query))
		text := eval[string](f, `document.querySelector("#do") ? document.body.innerText : ""`)
		for _, want := range texts {
			if !strings.Contains(text, want) {
				return false
			}
		}
		return text != ""
	})
}

// submit gives a reason if the form has the field, clicks the button, and waits for the texts on the next page.
func (f *fixture) submit(texts ...string) {
	f.t.Helper()
	f.do(
		script(`for (const why of document.querySelectorAll("#why")) why.value = "maintenance"; document.body.id = "submitted"`),
		leave(`document.querySelector("#do").click()`),
		until(`document.body && document.body.id != "submitted"`),
		shows(texts...),
	)
}

// goBack returns to the form that the browser has cached.
func (f *fixture) goBack() {
	f.t.Helper()
	f.do(leave("history.back()"), until(`document.querySelector("#do")`))
}
