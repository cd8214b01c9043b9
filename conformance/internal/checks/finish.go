package checks

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// finishChecks tests how attempts end and what the store records about them.
var finishChecks = []kit.Check{{
	ID:       "finish/recorded",
	Promises: []string{"R-FINISH-1", "R-HISTORY-1", "R-HISTORY-3"},
	Says: "the outcomes success, failed and interrupted are recorded with their error text and end time, " +
		"and are immediately visible to other processes",
	Causes: "the error text is stored only for failed runs; the end time is not written",
	Needs:  kit.NeedHistory,
	Basic:  true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		for _, outcome := range endings {
			job := r.Job(outcome.String())
			g := procs[0].Win(r.Ask(job, 0, "a"))
			r.Sleep(time.Duration(100+r.IntN(100)) * time.Millisecond)
			text := "why it ended as " + outcome.String() + ": \"ünïcödé\"\n\tsecond line"
			end := procs[0].Record(g, outcome, text)

			a := wantAttempt(r, procs[1], g, outcome.Status(), notHandedOver)
			if a.Error != text {
				r.Fatalf("error text of an attempt that ended as %v: got %q, want %q", outcome, a.Error, text)
			}
			hasStoreTimes := near(a.StartedAt, g.Now) && near(a.EndedAt, end.Now)
			if r.Description().Clock == store.ClockStore && !hasStoreTimes {
				r.Fatalf("the history must use the store's time: want start %d and end %d, got %d and %d",
					g.Now, end.Now, a.StartedAt, a.EndedAt)
			}
		}
	},
}, {
	ID:       "finish/repeated",
	Promises: []string{"R-FINISH-2"},
	Says: "a finish that is repeated with the same outcome returns recorded and changes nothing, not even the error text; " +
		"with another outcome it returns lost",
	Causes:  "the retry after a lost response is refused; the last finish overwrites the first",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		for _, outcome := range allOutcomes {
			job := r.Job(outcome.String())
			g := procs[0].Win(r.Ask(job, 0, "a"))
			procs[0].Record(g, outcome, "first")
			before := procs[1].History(job)

			finishAgain := func(when string) {
				r.Sleep(kit.Slack / 2)
				procs[1].Record(g, outcome, "second")
				wantUntouched(r, procs[0], job, before, "a repeated finish "+when)

				for _, other := range allOutcomes {
					if other != outcome {
						procs[0].FinishLost(g.End(other, "third"), when)
					}
				}
				wantUntouched(r, procs[1], job, before, "a finish with another outcome "+when)
			}

			finishAgain("after " + outcome.String())
			if outcome == store.OutcomeReleased {
				next := procs[1].Win(g.Next("b"))
				before = procs[1].History(job)
				finishAgain("after the next attempt was granted")
				procs[0].Record(next, store.OutcomeSuccess, "")
				before = procs[1].History(job)
				finishAgain("after the next attempt succeeded")
			}
		}
	},
}, {
	ID:       "finish/failed-is-over",
	Promises: []string{"R-FINISH-5", "R-CLAIM-4"},
	Says:     "a failed run has ended: every claim returns finished with status failed, even though attempts remain",
	Causes:   "failed runs are retried like crashed runs",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(r.Ask(r.Job("j"), 0, "a"))
		procs[0].Record(g, store.OutcomeFailed, "no luck")
		for c, req := range competingClaims(procs, g) {
			wantFinished(r, c, with(req, maxAttempts(100)), store.StatusFailed)
		}
	},
}, {
	ID:       "finish/error-text",
	Promises: []string{"R-FINISH-6", "R-FINISH-1"},
	Says: "error texts of up to 2000 characters are stored in full, " +
		"and longer texts are truncated to 2000 whole characters; NUL and invalid UTF-8 are read back as U+FFFD",
	Causes: "the limit counts bytes instead of characters; " +
		"truncation splits a character; a column or a message rejects NUL or invalid UTF-8",
	Needs: kit.NeedHistory,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		for slot, text := range errorTexts() {
			g := procs[0].Win(r.Ask(job, slot, "a"))
			procs[0].Record(g, store.OutcomeFailed, text)

			got := wantNewest(r, procs[1], g, store.StatusFailed).Error
			if want := store.CutError(text); got != want {
				r.Fatalf("an error text of %d bytes and %d characters, %.40q…, "+
					"reads back as %d bytes and %d characters, %.40q…; want %d bytes and %d characters",
					len(text), len([]rune(text)), text, len(got), len([]rune(got)), got, len(want), len([]rune(want)))
			}
		}
	},
}}

// errorTexts returns texts near the length limit and texts that are difficult to store.
func errorTexts() []string {
	const maxLength = store.MaxErrorLength
	texts := []string{
		"", " ", "x", "NUL \x00 inside", "\x00", "not UTF-8: \xff\xfe", "cut character: \xe2\x82",
		"'; DROP TABLE runs; --", "{\"json\":\"\\u0000\"}",
		"line\r\nline\u2028line", "\ufeffbom", "\ufffd", strings.Repeat("x", 100_000),
	}
	for _, char := range []string{"x", "é", "€", "😀", "\x00", "\xff"} {
		for _, n := range []int{maxLength - 1, maxLength, maxLength + 1} {
			texts = append(texts, strings.Repeat(char, n))
		}
		// The byte count and the character count differ by one exactly at the limit.
		texts = append(texts, "é"+strings.Repeat("x", maxLength-2)+char+"tail", "x"+strings.Repeat(char, maxLength+5))
	}
	return texts
}
