package browsertest

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

var shots = flag.String("shots", "", "write pictures of the pages into this `directory`")

// A user triggers a job, sees its runner die and another instance take over without reloading the
// page, and then stops, pauses and resumes the job.
func TestInABrowser(t *testing.T) {
	tab, host := browser(t)
	db := filepath.Join(t.TempDir(), "jobs.db")
	a := start(t, "shop-a", db, host)

	do(t, tab,
		chromedp.Navigate(a.page), shows("reports/yearly", "never ran", "clocks in sync", "Live"),
		click(`a[href="?job=reports%2fyearly"]`), shows("Not running."),
		click("#do-run"), shows("Run reports/yearly now?", "An instance that has the job starts the run"),
		write("#why", "the board asks"+kb.Enter), // by keyboard alone
		shows("The run was requested", "started on shop-a", "running",
			"shop-a holds the run scheduled for", "shop-a was granted the run, triggered by kim: the board asks"),
	)

	// From the other instance's page: the same run, then its takeover. It starts only now,
	// because any instance may serve a request.
	b := start(t, "shop-b", db, host)
	do(t, tab,
		chromedp.Navigate(b.page+"?job=reports/yearly"),
		shows("shop-a holds the run scheduled for", "shop-a was granted the run, triggered by kim: the board asks"),
		chromedp.Evaluate[chromedp.Void](`window.same = "page"`),
		click("#do-run"), shows("The job is already running on shop-a"),
		click(".acts .plain"), shows("shop-a holds the run scheduled for"),
		chromedp.Evaluate[chromedp.Void](`window.same = "page"`), // a reload would lose this marker
	)

	if err := a.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	do(t, tab, shows("shop-b took the run over, as attempt 2", "The store rejects any further writes from this attempt"))
	if same, err := chromedp.Run(tab, chromedp.Evaluate[string](`window.same`)); err != nil || same != "page" {
		t.Errorf("the page was reloaded: %q, %v", same, err)
	}
	picture(t, tab, "takeover")

	do(t, tab,
		click("#do-stop"), shows("cancels the handler's context"),
		click("#do"), shows("Stopped.", "Not running.", "stopped by kim", "Run this slot again"),
		click("#do-pause"), shows("Pause reports/yearly?"),
		write("#why", "the books are open"), click("#do"), shows("paused by kim", "the books are open"),
		click("#do-resume"), shows("Resume reports/yearly?"),
		click("#do"), shows("Resumed."), chromedp.WaitVisible(chromedp.CSS("#do-pause")),
	)

	do(t, tab, chromedp.Navigate(b.page), shows("mail/send", "cat.png: unexpected end of file"))
	if text, err := chromedp.Run(tab, chromedp.Evaluate[string](`document.querySelector("time").textContent`)); err != nil || !strings.Contains(text, "UTC") {
		t.Errorf("the time %q does not name the browser's zone, %v", text, err)
	}
	picture(t, tab, "list")
}

// The page and its actions work without JavaScript.
func TestWithoutScript(t *testing.T) {
	tab, host := browser(t)
	a := start(t, "shop-a", filepath.Join(t.TempDir(), "jobs.db"), host)
	do(t, tab,
		func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
			_, err := cdp.Call(ctx, tab, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
			return chromedp.Void{}, err
		},
		chromedp.Navigate(a.page), shows("reports/yearly", "UTC", "Refresh"),
		click(`a[href="?job=reports%2fyearly"]`), shows("Not running."),
		click("#do-run"), shows("Run reports/yearly now?"),
		click("#do"), shows("The run was requested", "Requested by kim"),
	)
}

// Nothing is wider than a phone's screen, in light or dark mode, and dates leave room for the names.
func TestOnAPhone(t *testing.T) {
	const screenWidth = 360
	tab, host := browser(t)
	a := start(t, "shop-a", filepath.Join(t.TempDir(), "jobs.db"), host)
	for _, scheme := range []string{"light", "dark"} {
		do(t, tab, chromedp.EmulateViewport(screenWidth, 740, chromedp.EmulateMobile), colorScheme(scheme))

		do(t, tab, chromedp.Navigate(a.page+"?show=look"), shows("cannot export"))
		for _, q := range []string{"", "?show=look", "?job=" + longName, "?job=" + longName + "&do=pause", "?job=" + longName + "&do=run"} {
			do(t, tab, chromedp.Navigate(a.page+q), shows(longName))
			// Compare with the screen, because a phone's browser widens innerWidth to fit the page.
			if width, err := chromedp.Run(tab, chromedp.Evaluate[int](`document.documentElement.scrollWidth`)); err != nil || width > screenWidth {
				t.Errorf("%s %q is %d pixels wide on a screen of %d, %v", scheme, q, width, screenWidth, err)
			}
		}

		do(t, tab, chromedp.Navigate(a.page), shows("mail/send"))
		const narrowestName = `Math.min(...[...document.querySelectorAll("tbody th")].map((e) => e.offsetWidth))`
		if width, err := chromedp.Run(tab, chromedp.Evaluate[int](narrowestName)); err != nil || width < screenWidth*3/4 {
			t.Errorf("%s: a job's name has only %d of %d pixels, %v", scheme, width, screenWidth, err)
		}
		picture(t, tab, "phone-"+scheme)
	}
}

func picture(t *testing.T, tab context.Context, name string) {
	t.Helper()
	if *shots == "" {
		return
	}

	png, err := chromedp.Run(tab, chromedp.FullScreenshot(100))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*shots, name+".png"), png, 0o644); err != nil {
		t.Fatal(err)
	}
}
