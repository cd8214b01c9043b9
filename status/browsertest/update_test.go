package browsertest

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// This file tests that an update shows the new data, and disturbs nothing that the visitor is doing.

const (
	selectedText = `getSelection().toString()`
	listedJobs   = `[...document.querySelectorAll("tbody a")].map((link) => link.textContent).join(" ")`
)

// A selected name stays selected while its row moves up and down.
func testSelectedName(t *testing.T, f *fixture) {
	for _, job := range []string{"a", "b", "c"} {
		f.addRun(job, "")
	}
	f.open("")
	f.do(focus(`tbody a[href="?job=c"]`), selectText(`tbody a[href="?job=c"]`))

	f.addRun("c", "no route")
	f.do(until(listedJobs + ` === "c a b"`))
	expect(f, selectedText, "c")

	f.addRun("c", "")
	f.do(until(listedJobs + ` === "a b c"`))
	expect(f, selectedText, "c")
	expect(f, `document.activeElement.getAttribute("href")`, "?job=c")
}

func testSelectedHeading(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.open("?job=mail")
	f.do(selectText("h1"))

	f.pause("mail", "the relay is down")
	f.do(shows("the relay is down"))
	expect(f, `document.querySelector("#head .chip").textContent`, "paused")
	expect(f, selectedText, "mail")
}

// The window does not follow rows that move to another part of the list.
func testReorderedList(t *testing.T, f *fixture) {
	for i := range 50 {
		f.addRun(fmt.Sprint("job-", i), "")
	}
	f.open("?order=last")
	f.do(script("scrollTo(0, 600)"))

	for i := range 20 {
		f.addRun(fmt.Sprint("job-", i), "")
	}
	f.do(until(listedJobs + `.startsWith("job-19 ")`))
	expect(f, "scrollY", 600)
}

// An older run keeps its position, focus and expansion, and its error stays scrolled.
func testOlderRun(t *testing.T, f *fixture) {
	for range 40 {
		f.addRun("mail", "")
	}
	longError := strings.Repeat("a line\n", 100) + "the cause"
	f.addRun("mail", longError)
	f.addRun("mail", "")
	f.open("?job=mail")

	const run = ".slots > .failed:has(pre)"
	const errorText = "window.errorText"
	f.do(write(run+" summary", kb.Enter), shows("a line"))
	f.do(script(errorText+` = document.querySelector("pre")`), script(errorText+".scrollTop = 200"))

	checkAfterNewRun := func(situation, newError string) {
		const entries = `document.querySelectorAll(".slots > li").length`
		const position = errorText + ".getBoundingClientRect().top"
		count := eval[int](f, entries)
		before := eval[float64](f, position)

		f.addRun("mail", newError)
		f.do(until(fmt.Sprint(entries, " > ", count)))

		if after := eval[float64](f, position); math.Abs(after-before) > 1 {
			t.Errorf("%s: the run moved from %v to %v, want at most a pixel", situation, before, after)
		}
		expect(f, errorText+".parentNode.open", true)
		expect(f, errorText+".scrollTop", 200)
	}

	checkAfterNewRun("focused, with the newest run in view", "")
	expect(f, `document.activeElement.matches("`+run+` summary")`, true)

	// A click on text takes the focus from the run, and selects nothing.
	f.do(click(run + " .story span"))
	checkAfterNewRun("clicked, with the newest run in view", "")

	f.do(script("getSelection().empty()"), script(errorText+".scrollIntoView()"))
	checkAfterNewRun("scrolled to, without the focus", "")
	checkAfterNewRun("the new run has the same error", longError)

	// The new run is collapsed, because another one is expanded.
	expect(f, `document.querySelectorAll(".slots [open]").length`, 1)
}

// The keyboard can reach a long text that an update has added, and the next update keeps the focus.
func testScrollingText(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.open("?job=mail")
	f.addRun("mail", strings.Repeat("a line\n", 100))
	f.do(until(`document.querySelector("[open] pre") !== null`))

	// Chromium can focus a scrolling element that has no tabindex, but not every browser can.
	const unreachable = `[...document.querySelectorAll("main *")]
		.filter((element) => getComputedStyle(element).overflowY === "auto" && element.tabIndex < 0)
		.map((element) => element.tagName).join(" ")`
	expect(f, unreachable, "")

	f.do(write(".slots [open] summary", kb.Tab))
	expect(f, "document.activeElement.tagName", "PRE")

	f.addRun("mail", "")
	f.pause("mail", "the relay is down")
	f.do(shows("the relay is down"), until(`document.querySelectorAll(".slots details").length === 3`))
	expect(f, "document.activeElement.tagName", "PRE")
	expect(f, unreachable, "")
}

func testOpenedWarning(t *testing.T, f *fixture) {
	f.open("")
	f.do(click("#store summary"), shows("the disk is nearly full"))

	f.store.SetDown(true)
	f.do(shows("Store unavailable"))
	expect(f, `document.querySelector("#store details").open`, true)
}

// "Resume" takes the place of "Pause", but not its focus.
func testFocusedButton(t *testing.T, f *fixture) {
	f.addRun("mail", "")
	f.open("?job=mail")
	f.do(focus("#do-pause"))

	f.startRun("mail")
	f.do(shows("Stop…"))
	expect(f, "document.activeElement.id", "do-pause")

	f.pause("mail", "the relay is down")
	f.do(shows("Resume…"))
	expect(f, "document.activeElement.tagName", "BODY")
}

// A form is updated until its action becomes possible, and never after that.
func testForm(t *testing.T, f *fixture) {
	f.open("?job=mail&do=pause")
	f.addRun("mail", "")
	f.do(shows("Reason"), write("#why", "half a sent"))
	const form = `document.querySelector("form").outerHTML`
	before := eval[string](f, form)

	f.store.SetDown(true)
	f.do(shows("Store unavailable"))
	expect(f, form, before)
	expect(f, "document.activeElement.value", "half a sent")
}

// A job that appears on an open page gets its buttons, and its name and error stay text.
func testNewJob(t *testing.T, f *fixture) {
	f.open("?job=mail")
	f.addRun("mail", "")
	f.do(shows("Pause…"))

	const markup = `"><img src=x> <b id="live">`
	f.open("?order=name")
	f.addRun(markup, "error "+markup)
	f.do(shows("error " + markup))
	expect(f, listedJobs, markup+" mail")
	expect(f, `document.querySelectorAll("main img, main #live").length`, 0)
}
