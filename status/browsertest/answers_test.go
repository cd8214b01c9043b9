package browsertest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

func testLongError(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.addRun("mail", "exit status 1; stderr: "+strings.Repeat("sent\n", 300)+`\x1b[31mthe relay is down\x1b[0m`)
	f.open("?job=mail")
	f.do(shows("the relay is down", "Last succeeded at"))
	if height := eval[int](f, `document.querySelector("#problem-card").offsetHeight`); height > 450 {
		t.Errorf("the card is %d pixels high, want at most half of the window", height)
	}

	picture(t, f.tab, "long-error")

	// An update leaves the error unfolded.
	f.do(click("#problem-card summary"))
	f.pause("mail", "waiting for the provider")
	f.do(shows("waiting for the provider"))
	expect(f, `document.querySelector("#problem-card details").open`, true)
}

func testReasonOfSpaces(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.do(chromedp.Navigate(f.url+"?job=mail&do=pause"), write("#why", "  "))
	expect(f, `document.querySelector("#ask").checkValidity()`, false)

	f.do(write("#why", "moving"), click("#do"), shows("Paused.", "indefinitely: moving"))
	expect(f, `document.querySelector(".said.success time") !== null`, true)
	expect(f, "location.search", "?job=mail")
}

// The first click takes effect, but the second one replaces it before its response arrives.
func testDoubleClick(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.pause("mail", "moving")

	var posts atomic.Int64
	f.setProxy(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && posts.Add(1) == 1 {
			f.page.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusNoContent) // the browser keeps showing the form
			return
		}
		f.page.ServeHTTP(w, r)
	})

	f.do(chromedp.Navigate(f.url+"?job=mail&do=resume"), click("#do"))
	f.do(until(`fetch("?job=mail&format=json").then((r) => r.json()).then((page) => { window.resumed = !page.job.pause }) && window.resumed`))
	f.do(click("#do"), shows("Resumed."))
}
