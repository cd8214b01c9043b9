package browsertest

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/status"
)

// TestOpenPage changes the store or the network under an open page. Its cases share one browser.
func TestOpenPage(t *testing.T) {
	address, host := startChromium(t)
	for _, c := range []struct {
		name          string
		test          func(*testing.T, *fixture)
		consoleErrors []string
	}{
		{name: "selected name", test: testSelectedName},
		{name: "selected heading", test: testSelectedHeading},
		{name: "reordered list", test: testReorderedList},
		{name: "older run", test: testOlderRun},
		{name: "scrolling text", test: testScrollingText},
		{name: "opened warning", test: testOpenedWarning},
		{name: "focused button", test: testFocusedButton},
		{name: "form", test: testForm},
		{name: "long error", test: testLongError},
		{name: "reason of spaces", test: testReasonOfSpaces},
		{name: "double click", test: testDoubleClick},
		{name: "new job", test: testNewJob},

		{name: "truncated response", test: testTruncatedResponse, consoleErrors: []string{"ERR_CONTENT_LENGTH_MISMATCH"}},
		{name: "outage", test: testOutage, consoleErrors: []string{"status of 502"}},
		{name: "store outage", test: testStoreOutage},
		{name: "hanging service", test: testHangingService},
		{name: "logged out", test: testLoggedOut, consoleErrors: []string{"/other-login"}},
		{name: "renewed session", test: testRenewedSession},
		{name: "error page", test: testErrorPage, consoleErrors: []string{"status of 404"}},

		{name: "cached script", test: testCachedScript},
		{name: "contrast", test: testContrast},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			tab := openTab(t, address, c.consoleErrors...)
			c.test(t, newFixture(t, tab, host))
		})
	}
}

// fixture is a tab, and a status page whose store changes only when the test changes it.
type fixture struct {
	t        *testing.T
	tab      context.Context
	host     string
	url      string
	store    *coretest.Store
	page     http.Handler
	proxy    atomic.Value // the http.HandlerFunc that receives the browser's requests
	lastSlot time.Time
}

// storeWithWarning adds a warning to a store's description.
type storeWithWarning struct{ *coretest.Store }

func (s storeWithWarning) Describe(ctx context.Context) (store.Description, error) {
	d, err := s.Store.Describe(ctx)
	d.Warnings = []string{"the disk is nearly full"}
	return d, err
}

func newFixture(t *testing.T, tab context.Context, host string) *fixture {
	f := &fixture{t: t, tab: tab, host: host, store: coretest.NewStore(store.KindLease), lastSlot: time.Now().Add(-10 * time.Minute)}
	scheduler, err := core.New(storeWithWarning{f.store}, core.Options{})
	if err != nil {
		t.Fatal(err)
	}
	f.page = status.New(scheduler, status.Options{
		Visitor: func(*http.Request) status.Visitor { return status.Visitor{Name: "kim", May: status.All} },
	})

	f.restoreProxy()
	f.url = f.listen(func(w http.ResponseWriter, r *http.Request) { f.proxy.Load().(http.HandlerFunc)(w, r) })
	return f
}

// listen starts a server that the browser can reach, and returns its URL.
func (f *fixture) listen(handler http.HandlerFunc) string {
	l, err := net.Listen("tcp", net.JoinHostPort(f.host, "0"))
	if err != nil {
		f.t.Fatal(err)
	}

	server := &http.Server{Handler: handler}
	go server.Serve(l)
	f.t.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String() + "/"
}

func (f *fixture) setProxy(handler http.HandlerFunc) { f.proxy.Store(handler) }

func (f *fixture) restoreProxy() { f.setProxy(f.page.ServeHTTP) }

// pollFrequently shortens a test. It relies on the page polling whenever its tab becomes visible.
func pollFrequently() step {
	return script(`setInterval(() => document.dispatchEvent(new Event("visibilitychange")), 250)`)
}

// open loads a view, makes it poll frequently, and waits for the first poll.
func (f *fixture) open(query string) {
	f.t.Helper()
	f.do(chromedp.Navigate(f.url+query), pollFrequently(), shows("Live"))
}

// openAtNormalSpeed is like open, but leaves polling to the page's own timers.
func (f *fixture) openAtNormalSpeed(query string) {
	f.t.Helper()
	f.do(chromedp.Navigate(f.url+query), shows("Live"))
}

func (f *fixture) do(steps ...step) {
	f.t.Helper()
	do(f.t, f.tab, steps...)
}

// eval returns the value of a JavaScript expression.
func eval[T any](f *fixture, expression string) T {
	f.t.Helper()
	value, err := chromedp.Run(f.tab, chromedp.Evaluate[T](expression))
	if err != nil {
		f.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

// expect checks the value of a JavaScript expression.
func expect[T comparable](f *fixture, expression string, want T) {
	f.t.Helper()
	if got := eval[T](f, expression); got != want {
		f.t.Errorf("%s = %#v, want %#v", expression, got, want)
	}
}

// startRun starts a run whose slot is newer than all others, and returns the request that finishes it.
func (f *fixture) startRun(job string) store.FinishRequest {
	f.t.Helper()
	f.lastSlot = f.lastSlot.Add(time.Second)
	claim := store.ClaimRequest{
		Job: job, Slot: f.lastSlot.UnixMilli(), ID: store.NewClaimID(), Instance: "web-1", Reason: store.ReasonScheduled,
		Lease: 10 * time.Minute, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1000,
	}

	answer, err := f.store.Claim(f.t.Context(), claim)
	if err != nil || answer.Verdict != store.VerdictWon {
		f.t.Fatalf("claim of %s = %v, %v; want a grant", job, answer, err)
	}
	return store.FinishRequest{Job: job, Slot: claim.Slot, Token: answer.Token, Outcome: store.OutcomeSuccess}
}

// addRun adds a finished run, which has failed unless errorText is empty.
func (f *fixture) addRun(job, errorText string) {
	f.t.Helper()
	finish := f.startRun(job)
	if errorText != "" {
		finish.Outcome = store.OutcomeFailed
		finish.Error = errorText
	}

	if _, err := f.store.Finish(f.t.Context(), finish); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) pause(job, why string) {
	f.t.Helper()
	request := store.PauseRequest{Job: job, Until: store.Forever, By: "lee", Why: why}
	if _, err := f.store.Pause(f.t.Context(), request); err != nil {
		f.t.Fatal(err)
	}
}
