package browsertest

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// TestCloseSlot closes a failed slot with its button, and returns to the form with Back.
func TestCloseSlot(t *testing.T) {
	address, host := startChromium(t)
	f := newFixture(t, openTab(t, address), host)
	f.addRun("mail", "one address bounced")

	const hasForm = `document.querySelector("#why") && document.readyState === "complete"`
	submit := chromedp.Steps(
		until(hasForm),
		script(`document.querySelector("#why").value = "corrected the address"`),
		leave(`document.querySelector("#do").click()`),
		shows("Closed.", "kim: corrected the address", "one address bounced"),
	)

	f.do(chromedp.Navigate(f.url+"?job=mail"), shows("Needs attention"), leave(`document.querySelector("#do-close").click()`), submit)
	expect(f, `document.querySelector("#problem-card, #do-close") === null`, true)

	f.do(leave("history.back()"), until(`location.search.includes("do=close")`), leave("location.reload()"),
		shows("already closed by kim: corrected the address"))
}

func testCloseOfWaitingRetry(_ *testing.T, s *site) {
	s.kim.openForm(closeForm, "Retry 1")
	s.lee.openForm(closeForm, "Retry 1")
	s.kim.submit("Closed.", "kim: maintenance", "the relay is down")
	s.lee.submit(refused, "already closed by kim")
}

func testCloseOfFrequentFailures(t *testing.T, s *site) {
	s.kim.openForm(closeForm, "failed slot")
	shown := s.runs.Load()
	await.Until(t, "failures that the form has not shown", func() bool { return s.runs.Load() > shown+1 })

	s.kim.submit("Later slots need attention too", "kim: maintenance")
}
