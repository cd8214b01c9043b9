package browsertest

import (
	"testing"

	"github.com/chromedp/chromedp"
)

// TestCloseSlot closes a failed slot with its button, and submits the form again after Back.
func TestCloseSlot(t *testing.T) {
	address, host := startChromium(t)
	f := newFixture(t, openTab(t, address), host)
	f.addRun("mail", "one address bounced")

	// A form that is submitted before its page has loaded replaces that page in the history.
	const hasForm = `document.querySelector("#why") && document.readyState === "complete"`
	submit := chromedp.Steps(
		until(hasForm),
		script(`document.querySelector("#why").value = "corrected the address"`),
		leave(`document.querySelector("#do").click()`),
		shows("Closed.", "kim: corrected the address", "one address bounced"),
	)

	f.do(chromedp.Navigate(f.url+"?job=mail"), shows("Needs attention"), leave(`document.querySelector("#do-close").click()`), submit)
	expect(f, `document.querySelector("#problem-card, #do-close") === null`, true)

	f.do(leave("history.back()"), submit)
}
