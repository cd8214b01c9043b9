package checks

import (
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// historyChecks tests the order, paging and trimming of a job's history.
var historyChecks = []kit.Check{{
	ID:       "history/order",
	Promises: []string{"R-HISTORY-1"},
	Says: "history lists every attempt of every run, newest first by slot and then by attempt, " +
		"with holder, reason, status, token, times and error text, whatever order the runs ended in",
	Causes: "the history is sorted by start or end time; " +
		"it has one entry per run instead of per attempt; numbers are sorted as text",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		reasons := []store.Reason{store.ReasonScheduled, store.ReasonCatchUp, store.ReasonTakeover}

		// Each run gets two attempts. All runs stay held until the last is granted, because a newer
		// grant would close a run without a live lease.
		var firsts, lasts []kit.Grant
		for slot := range 12 { // enough for text and number order to differ
			req := overlappingClaim(r, job, slot)
			req.Reason = reasons[slot%3]
			g := procs[slot%2].Win(req)
			procs[0].Record(g, store.OutcomeReleased, "stopping")
			firsts = append(firsts, g)
			lasts = append(lasts, procs[1].Win(g.Next(fmt.Sprintf("backup%d", slot))))
		}

		ended := map[int]store.Outcome{}
		for _, i := range []int{7, 2, 11, 0, 5, 9} {
			ended[i] = endings[i%3]
			procs[i%2].Record(lasts[i], ended[i], "of "+lasts[i].Req.Instance)
		}

		got := procs[1].History(job)
		if len(got) != 24 {
			r.Fatalf("history of 12 runs with 2 attempts each: want 24 attempts, got %d", len(got))
		}

		wantDetails := func(got store.Attempt, g kit.Grant, status store.Status, handed bool, text string) {
			wantEntry(r, got, g, status, handed)

			hasEnd := got.EndedAt != 0
			wantsEnd := status != store.StatusRunning
			endsBeforeStart := hasEnd && got.EndedAt < got.StartedAt
			hasWrongTimes := !near(got.StartedAt, g.Now) || hasEnd != wantsEnd || endsBeforeStart
			if got.Error != text || hasWrongTimes {
				r.Fatalf("history entry: want error %q, start time %d, "+
					"and a later end time unless the attempt is running; got %+v",
					text, g.Now, got)
			}
		}
		for i := range 12 {
			status, text := store.StatusRunning, ""
			if o, hasEnded := ended[i]; hasEnded {
				status = o.Status()
				text = "of " + lasts[i].Req.Instance
			}

			newest := 2 * (11 - i) // index of the run's second attempt; the history is newest first
			wantDetails(got[newest+1], firsts[i], store.StatusInterrupted, wasHandedOver, "stopping")
			wantDetails(got[newest], lasts[i], status, notHandedOver, text)
		}
	},
}, {
	ID:       "history/pages",
	Promises: []string{"R-HISTORY-1"},
	Says: "pages of 1, 2, 3, 7 and 10,000 attempts yield the same list, and the last page has no next page; " +
		"paging while runs are added, finished and trimmed skips no attempt, repeats none, and returns current outcomes",
	Causes: "the offset is off by one, or is a count that shifts when runs are added; " +
		"a page that ends inside a run drops its other attempts; " +
		"later pages come from a snapshot taken for the first; the last page still sets Next",
	Needs: kit.NeedHistory,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")

		// Runs with one attempt and, on lease backends, with up to four.
		for slot := range 15 {
			g := procs[0].Win(r.Ask(job, slot, "a"))
			if r.Leases() {
				for range slot % 4 {
					procs[0].Record(g, store.OutcomeReleased, "")
					g = procs[0].Win(g.Next("b"))
				}
			}
			procs[0].Record(g, store.OutcomeSuccess, "")
		}

		all := procs[0].History(job)
		if len(all) < 15 {
			r.Fatalf("history of 15 runs: want at least 15 attempts, got %d", len(all))
		}

		for _, limit := range []int{1, 2, 3, 7, len(all), len(all) - 1, store.MaxHistory} {
			slices.Reverse(procs) // alternate the process that reads the first page
			if got := readAllPages(r, procs, job, limit, len(all)); !slices.Equal(got, all) {
				r.Fatalf("paging must not change the history: pages of %d returned %d attempts, pages of %d returned %d\n"+
					"  got  %+v\n  want %+v",
					limit, len(got), store.MaxHistory, len(all), got, all)
			}
		}

		checkPagingWhileRunsStart(r, procs)
		checkPagingWhileRunsEnd(r, procs)
	},
}, {
	ID:       "history/trimmed",
	Promises: []string{"R-HISTORY-2"},
	Says: "ended runs are trimmed to the HistorySize of the last claim, oldest slot first, " +
		"with all attempts of a run together; a size of 1 keeps the newest run, and a size of 120 keeps 120 runs",
	Causes: "the size from the first claim is used; runs are trimmed by end time instead of slot; " +
		"attempts are counted instead of runs; nothing is trimmed",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")

		wantKept := func(when string, want ...int64) {
			var got []int64
			attempts := map[int64]int{}
			for _, a := range procs[1].History(job) {
				got = append(got, a.Slot)
				attempts[a.Slot]++
			}
			got = slices.Compact(got)

			if !slices.Equal(got, want) {
				r.Fatalf("%s the history must have the slots %d; got %d", when, want, got)
			}
			for slot, n := range attempts {
				if n != 2 {
					r.Fatalf("%s the history has %d attempts of slot %d; want 2", when, n, slot)
				}
			}
		}

		// start begins a run with two attempts, and returns the grant of the second.
		start := func(slot int, historySize claimOption) kit.Grant {
			g := handOver(procs[0], with(overlappingClaim(r, job, slot), historySize))
			return procs[0].Win(g.Next("b"))
		}
		finish := func(g kit.Grant) { procs[1].Record(g, store.OutcomeSuccess, "") }

		for slot := range 6 {
			finish(start(slot, keeping(5)))
		}
		wantKept("with a size of 5, after 6 runs,", r.Slot(5), r.Slot(4), r.Slot(3), r.Slot(2), r.Slot(1))

		// The older slot ends last, but still counts as older for trimming.
		older := start(6, keeping(3))
		newer := start(7, keeping(3))
		finish(newer)
		r.Sleep(kit.Slack) // the end times must differ
		finish(older)
		wantKept("with a size of 3, after 8 runs that ended out of slot order,", r.Slot(7), r.Slot(6), r.Slot(5))

		finish(start(8, keeping(2)))
		wantKept("after one more run with a size of 2,", r.Slot(8), r.Slot(7))
		finish(start(9, keeping(4)))
		wantKept("after one more run with a size of 4,", r.Slot(9), r.Slot(8), r.Slot(7))
		finish(start(10, keeping(1)))
		wantKept("with a size of 1,", r.Slot(10))

		const size = 120 // more than the default of 100
		job = r.Job("many")
		for slot := range size + 5 {
			complete(procs[0], with(overlappingClaim(r, job, slot), keeping(size)))
		}
		all := procs[1].History(job)
		if len(all) != size || all[size-1].Slot != r.Slot(5) {
			r.Fatalf("history with a size of %d after %d runs: "+
				"want exactly the newest runs up to that size, got %d attempts",
				size, size+5, len(all))
		}
	},
}, {
	ID:       "history/read-at-once",
	Promises: []string{"R-HISTORY-3"},
	Says:     "a claim or finish through one process is visible to the very next call of another process, twenty times in a row",
	Causes:   "history is read from a replica or a cache; the write is acknowledged before it is done",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		procs := r.Open(4)
		job := r.Job("j")
		for slot := range 20 {
			writer, reader := procs[slot%4], procs[(slot+1)%4]
			g := writer.Win(r.Ask(job, slot, "a"))
			wantNewest(r, reader, g, store.StatusRunning)
			if r.Leases() {
				wantSlots(r, reader, job, "after a claim through "+writer.Name(), g)
			}

			writer.Record(g, store.OutcomeSuccess, "")
			wantNewest(r, reader, g, store.StatusSuccess)
			if r.Leases() {
				wantSlots(r, reader, job, "after a finish through "+writer.Name())
			}
		}
	},
}, {
	ID:       "history/unknown-job",
	Promises: []string{"R-HISTORY-1"},
	Says:     "the history of a job that never ran is empty, without an error",
	Causes:   "a missing job is reported as an error",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		a := c.HistoryPage(store.HistoryRequest{Job: r.Job("never"), Limit: 10})
		if len(a.Attempts) != 0 || a.Next != "" {
			r.Fatalf("history of a job that never ran: want an empty last page, got %d attempts and next page %q",
				len(a.Attempts), a.Next)
		}
	},
}, {
	ID:       "history/strange-page",
	Promises: []string{"R-ERROR-1", "R-HISTORY-1"},
	Says: "a malformed page token fails as invalid, and a plausible one either fails as invalid or returns a page; " +
		"the next read works in both cases",
	Causes: "the page token is inserted into a query unescaped; parsing the token panics",
	Needs:  kit.NeedHistory,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		job := r.Job("j")
		for slot := range 3 {
			complete(c, r.Ask(job, slot, "a"))
		}
		before := c.History(job)

		for _, page := range []string{" ", "next page", "' OR 1=1 --", "\x00", "{}", "%00", "😀", "\xff"} {
			_, err := c.TryHistory(store.HistoryRequest{Job: job, Limit: 2, Page: page})
			wantInvalid(r, fmt.Sprintf("page %q", page), "page", err)
		}

		for _, page := range []string{"0", "-1", "99999999999999999999", "1/2", "1:2"} {
			a, err := c.TryHistory(store.HistoryRequest{Job: job, Limit: 2, Page: page})
			if err != nil && !errors.Is(err, store.ErrInvalid) {
				r.Unexpected(err, "page token %q: want a response or store.ErrInvalid; got %d attempts, error %v",
					page, len(a.Attempts), err)
			}
		}

		wantUntouched(r, c, job, before, "a read with a made-up page token")
	},
}}

// checkPagingWhileRunsEnd verifies that each page shows the outcome of a run that ended after the
// first page was read.
func checkPagingWhileRunsEnd(r *kit.Run, procs []*kit.Client) {
	job := r.Job("ended meanwhile")
	var grants []kit.Grant
	for slot := range 4 {
		grants = append(grants, procs[slot%2].Win(with(r.Ask(job, slot, "a"), allow)))
	}

	var got []store.Attempt
	req := store.HistoryRequest{Job: job, Limit: 1}
	for i, grant := range slices.Backward(grants) {
		procs[0].Record(grant, store.OutcomeSuccess, "")
		a := procs[1].HistoryPage(req)
		got = append(got, a.Attempts...)

		last := len(got) - 1
		showsSuccess := len(got) == len(grants)-i && got[last].Slot == r.Slot(i) && got[last].Status == store.StatusSuccess
		endsEarly := a.Next == "" && i > 0
		if !showsSuccess || endsEarly {
			r.Fatalf("a page must show current outcomes: four running runs each ended just before their page was read; "+
				"want page %d to show slot %d as success; got pages %+v, next page %q",
				len(grants)-i, r.Slot(i), got, a.Next)
		}
		req.Page = a.Next
	}
}

// checkPagingWhileRunsStart verifies paging while newer runs are added and, on a lease store, older
// runs are trimmed.
func checkPagingWhileRunsStart(r *kit.Run, procs []*kit.Client) {
	job := r.Job("meanwhile")
	for slot := range 6 {
		complete(procs[0], r.Ask(job, slot, "a"))
	}

	req := store.HistoryRequest{Job: job, Limit: 2}
	for i, want := range [][]int64{{r.Slot(5), r.Slot(4)}, {r.Slot(3), r.Slot(2)}} {
		a := procs[i%2].HistoryPage(req)
		if len(a.Attempts) == 1 && a.Next != "" { // a page may be shorter than its limit
			rest := procs[i%2].HistoryPage(store.HistoryRequest{Job: job, Limit: 1, Page: a.Next})
			a.Attempts = append(a.Attempts, rest.Attempts...)
			a.Next = rest.Next
		}

		hasWantedSlots := len(a.Attempts) == 2 && a.Attempts[0].Slot == want[0] && a.Attempts[1].Slot == want[1]
		if !hasWantedSlots || a.Next == "" {
			r.Fatalf("new runs must not shift later pages: %d runs were added to six after the first page was read; "+
				"want page %d to have slots %d and a next page; got %+v, next page %q",
				i, i+1, want, a.Attempts, a.Next)
		}

		complete(procs[0], r.Ask(job, 6+i, "a"))
		req.Page = a.Next
	}

	if !r.Leases() { // a claim-only store chooses how much history it keeps
		return
	}
	complete(procs[0], with(r.Ask(job, 8, "a"), keeping(1)))
	if a := procs[1].HistoryPage(req); len(a.Attempts) != 0 || a.Next != "" {
		r.Fatalf("a page whose runs were all trimmed: want an empty last page, got %+v, next page %q", a.Attempts, a.Next)
	}
}

// readAllPages reads a history of at most maxAttempts attempts. It rotates through the processes,
// because a page token must be valid in any process.
func readAllPages(r *kit.Run, procs []*kit.Client, job string, limit, maxAttempts int) (all []store.Attempt) {
	req := store.HistoryRequest{Job: job, Limit: limit}
	for page := 1; ; page++ {
		a := procs[page%len(procs)].HistoryPage(req)
		all = append(all, a.Attempts...)
		req.Page = a.Next
		if a.Next == "" {
			return all
		}
		if len(a.Attempts) == 0 || page > maxAttempts {
			r.Fatalf("paging with a limit of %d does not terminate: page %d has %d attempts and still sets Next",
				limit, page, len(a.Attempts))
		}
	}
}
