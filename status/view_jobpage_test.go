package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// hourlyRuns returns a store in which j has run every hour until noon, with the given outcomes.
func hourlyRuns(t *testing.T, outcomes ...store.Outcome) history {
	h := newHistory(t)
	noon := time.Now().Truncate(time.Hour)
	for i, outcome := range outcomes {
		r := run{job: "j", schedule: hourly, on: "a", took: time.Second, outcome: outcome}
		r.slot = noon.Add(time.Duration(i+1-len(outcomes)) * time.Hour)
		if outcome == store.OutcomeFailed {
			r.text = "bad token t0ken"
		}
		h.run(r)
	}
	h.advance(0)
	return h
}

func TestFailingJobShowsLastSuccess(t *testing.T) {
	const succeeded, failed = store.OutcomeSuccess, store.OutcomeFailed
	for _, c := range []struct {
		outcomes   []store.Outcome
		text, json string
	}{
		{
			[]store.Outcome{succeeded, succeeded, failed, failed},
			"Last succeeded at 2000-01-05 10:00:01 UTC", `"lastSuccess": "2000-01-05T10:00:01Z"`,
		},
		{
			[]store.Outcome{failed, failed, failed},
			"No success in the last 3 runs, since 2000-01-05 10:00:00 UTC", `"noSuccess": { "runs": 3, "since": "2000-01-05T10:00:00Z" }`,
		},
	} {
		atNoon(t, func(t *testing.T) {
			anonymous := pageOf(t, hourlyRuns(t, c.outcomes...).Store, Options{})
			for query, want := range map[string]string{"?show=look": c.text, "?job=j": c.text, "?format=json": c.json, "?format=json&job=j": c.json} {
				text := pageText(get(t, anonymous, query))
				wantText(t, text, want)
				wantNoText(t, text, "t0ken")
			}
			if n := strings.Count(pageText(get(t, anonymous, "")), c.text); n != 2 {
				t.Errorf("the front page has %q %d times, want it in the panel and in the table", c.text, n)
			}
		})
	}
}

func TestOlderSlotsAreOfferedOnlyIfTheyExist(t *testing.T) {
	for _, c := range []struct {
		slots, attempts int // attempts per slot
		want            bool
	}{
		{slotsPerPage, 1, false}, {slotsPerPage + 1, 1, true},
		{slotsPerPage, 2, false}, {slotsPerPage + 1, 2, true},
	} {
		atNoon(t, func(t *testing.T) {
			h := newHistory(t)
			for i := range c.slots {
				slot := time.Now().Add(time.Duration(i-c.slots) * 10 * time.Minute)
				if c.attempts == 2 {
					h.run(run{job: "j", slot: slot, on: "a"}) // crashes
				}
				h.run(run{job: "j", slot: slot, on: "b", after: c.attempts - 1, late: time.Minute, took: time.Second, outcome: store.OutcomeSuccess})
			}
			h.advance(0)

			if got := strings.Contains(get(t, pageOf(t, h.Store, asKim), "?job=j"), "Show older slots"); got != c.want {
				t.Errorf("%d slots of %d attempts: older slots are offered: %t, want %t", c.slots, c.attempts, got, c.want)
			}
		})
	}
}

func TestLongErrorIsFoldedWithoutColors(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		var stderr strings.Builder
		for i := range 50 {
			fmt.Fprintf(&stderr, "copied table %d.\n", i)
		}
		stderr.WriteString(`\x1b[1;31mdisk\x1b[0m ` + "\x1b[31mfull\x1b[m")

		h := newHistory(t)
		h.run(run{job: "j", slot: time.Now().Add(-time.Minute), on: "a", took: time.Second, outcome: store.OutcomeFailed, text: stderr.String()})
		h.advance(0)
		page := pageOf(t, h.Store, asKim)

		visible, folded, _ := strings.Cut(pageText(get(t, page, "?job=j")), "Show the whole error")
		wantText(t, visible, "copied table 49. disk full")
		wantNoText(t, visible, "copied table 0.")
		wantText(t, folded, "copied table 0.")
		for _, query := range []string{"", "?job=j"} {
			wantNoText(t, get(t, page, query), "31m")
		}
	})
}

func TestFoldedErrorKeepsTheMessageAboveAStack(t *testing.T) {
	text := "java.io.IOException: disk full\n" + strings.Repeat("\tat com.example.Export.write(Export.java:42)\n", 30)
	wantText(t, foldError(text).End, "disk full")
}
