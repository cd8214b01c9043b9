package checks

import (
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// historyChecks: the attempts of a job, newest first.
var historyChecks = []kit.Check{{
	ID:       "history/order",
	Promises: []string{"R-HISTORY-1"},
	Says:     "history lists every attempt of every run, newest first by slot and then by attempt, with holder, reason, status, token, times and error text, whatever order the runs ended in",
	Causes:   "sorted by start or by end; one line per run; text order of numbers",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		reasons := []store.Reason{store.ReasonScheduled, store.ReasonCatchUp, store.ReasonTakeover}
		// Two attempts each; held until all are there, or a newer grant closes them.
		var firsts, lasts []kit.Grant
		for slot := range 12 { // enough for text and number order to differ
			req := beside(r, job, slot)
			req.Reason = reasons[slot%3]
			g := p[slot%2].Win(req)
			p[0].Record(g, store.OutcomeReleased, "stopping")
			firsts = append(firsts, g)
			lasts = append(lasts, p[1].Win(g.Next(fmt.Sprintf("backup%d", slot))))
		}
		ended := map[int]store.Outcome{}
		for _, i := range []int{7, 2, 11, 0, 5, 9} {
			ended[i] = endings[i%3]
			p[i%2].Record(lasts[i], ended[i], "of "+lasts[i].Req.Instance)
		}

		got := p[1].History(job)
		if len(got) != 24 {
			r.Fatalf("12 runs had 2 attempts each; the history has %d attempts", len(got))
		}
		reads := func(got store.Attempt, g kit.Grant, status store.Status, handed bool, text string) {
			wantEntry(r, got, g, status, handed)
			ended := got.EndedAt != 0
			if got.Error != text || !near(got.StartedAt, g.Now) || ended == (status == store.StatusRunning) || ended && got.EndedAt < got.StartedAt {
				r.Fatalf("an attempt must read error %q, its start at %d, and a later end unless it runs; there is %+v", text, g.Now, got)
			}
		}
		for i := range 12 {
			status, text := store.StatusRunning, ""
			if o, over := ended[i]; over {
				status, text = o.Status(), "of "+lasts[i].Req.Instance
			}
			reads(got[2*(11-i)+1], firsts[i], store.StatusInterrupted, true, "stopping")
			reads(got[2*(11-i)], lasts[i], status, false, text)
		}
	},
}, {
	ID:       "history/pages",
	Promises: []string{"R-HISTORY-1"},
	Says:     "pages of 1, 2, 3, 7 and 10 000 attempts, put together, give the same list, and the last of them says that there is no more; pages that are read while runs come, end and go miss none, have none twice, and say how each ended by then",
	Causes:   "an offset that is off by one, or that is a count of what is there now; a page that ends inside a run loses the rest; later pages of a copy that was made for the first; next is set on the last page for ever",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		// Runs with one attempt and, on lease backends, with up to four.
		for slot := range 15 {
			g := p[0].Win(r.Ask(job, slot, "a"))
			if r.Leases() {
				for range slot % 4 {
					p[0].Record(g, store.OutcomeReleased, "")
					g = p[0].Win(g.Next("b"))
				}
			}
			p[0].Record(g, store.OutcomeSuccess, "")
		}
		whole := p[0].History(job)
		if len(whole) < 15 {
			r.Fatalf("15 runs were granted; the history has %d attempts", len(whole))
		}
		for _, limit := range []int{1, 2, 3, 7, len(whole), len(whole) - 1, store.MaxHistory} {
			slices.Reverse(p) // each process begins in turn
			if got := inPages(r, p, job, limit, len(whole)); !slices.Equal(got, whole) {
				r.Fatalf("in pages of %d the history has %d attempts, read at once %d, and they must be the same\n  pages   %+v\n  at once %+v", limit, len(got), len(whole), got, whole)
			}
		}
		pagesMeanwhile(r, p)
		endedMeanwhile(r, p)
	},
}, {
	ID:       "history/trimmed",
	Promises: []string{"R-HISTORY-2"},
	Says:     "ended runs are kept to the size that the last claim asked for, the oldest slots go first, all attempts of a run together, a size of 1 keeps the newest, and one of 120 as many",
	Causes:   "the first claim's size; oldest by end instead of slot; attempts counted instead of runs; nothing trimmed",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		kept := func(when string, want ...int64) {
			var got []int64
			attempts := map[int64]int{}
			for _, a := range p[1].History(job) {
				got = append(got, a.Slot)
				attempts[a.Slot]++
			}
			if got = slices.Compact(got); !slices.Equal(got, want) {
				r.Fatalf("%s the history must have the slots %d; it has %d", when, want, got)
			}
			for slot, n := range attempts {
				if n != 2 {
					r.Fatalf("%s the history has %d attempts of slot %d, which had 2", when, n, slot)
				}
			}
		}
		run := func(slot, size int) (end func()) {
			g := handOver(p[0], with(beside(r, job, slot), keeping(size)))
			g = p[0].Win(g.Next("b"))
			return func() { p[1].Record(g, store.OutcomeSuccess, "") }
		}
		s := r.Slot
		for slot := range 6 {
			run(slot, 5)()
		}
		kept("with a size of 5, after 6 runs,", s(5), s(4), s(3), s(2), s(1))
		// The older slot ends last, and is the oldest all the same.
		older, newer := run(6, 3), run(7, 3)
		newer()
		r.Sleep(kit.Slack) // the moments of their ends must differ
		older()
		kept("with a size of 3, after 8 runs of which an older ended last,", s(7), s(6), s(5))
		run(8, 2)()
		kept("after one more run with a size of 2,", s(8), s(7))
		run(9, 4)()
		kept("after one more run with a size of 4,", s(9), s(8), s(7))
		run(10, 1)()
		kept("with a size of 1,", s(10))

		const size = 120 // more than the 100 that are the default
		job = r.Job("many")
		for slot := range size + 5 {
			complete(p[0], with(beside(r, job, slot), keeping(size)))
		}
		all := inPages(r, p[1:], job, store.MaxHistory, size) // a page may be shorter than asked for
		if len(all) != size || all[size-1].Slot != s(5) {
			r.Fatalf("with a size of %d, after %d runs, the history has %d attempts", size, size+5, len(all))
		}
	},
}, {
	ID:       "history/read-at-once",
	Promises: []string{"R-HISTORY-3"},
	Says:     "what one process wrote, a claim or a finish, every other process reads in its very next call, twenty times in a row",
	Causes:   "history is read from a replica or a cache; the write is acknowledged before it is done",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		p := r.Open(4)
		job := r.Job("j")
		for slot := range 20 {
			w, reader := p[slot%4], p[(slot+1)%4]
			g := w.Win(r.Ask(job, slot, "a"))
			wantNewest(r, reader, g, store.StatusRunning)
			if r.Leases() {
				wantSlots(r, reader, job, "after a claim through "+w.Name(), g)
			}
			w.Record(g, store.OutcomeSuccess, "")
			wantNewest(r, reader, g, store.StatusSuccess)
			if r.Leases() {
				wantSlots(r, reader, job, "after a finish through "+w.Name())
			}
		}
	},
}, {
	ID:       "history/unknown-job",
	Promises: []string{"R-HISTORY-1"},
	Says:     "the history of a job that never ran is empty, without an error",
	Causes:   "not found is an error",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		a := c.HistoryPage(store.HistoryRequest{Job: r.Job("never"), Limit: 10})
		if len(a.Attempts) != 0 || a.Next != "" {
			r.Fatalf("the history of a job that never ran has %d attempts, next page %q", len(a.Attempts), a.Next)
		}
	},
}, {
	ID:       "history/strange-page",
	Promises: []string{"R-ERROR-1", "R-HISTORY-1"},
	Says:     "a page that no answer can have named is invalid, one that it might have is that or answered; neither breaks anything: the next read works",
	Causes:   "the page is put into a query as it is; parsing it panics",
	Needs:    kit.NeedHistory,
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
			if a, err := c.TryHistory(store.HistoryRequest{Job: job, Limit: 2, Page: page}); err != nil && !errors.Is(err, store.ErrInvalid) {
				r.Unexpected(err, "page %q: want an answer or the error invalid; got %d attempts, error %v", page, len(a.Attempts), err)
			}
		}
		wantUntouched(r, c, job, before, "reading a strange page")
	},
}}

// endedMeanwhile reads pages of a history of which a run ends before its page is read.
func endedMeanwhile(r *kit.Run, p []*kit.Client) {
	job := r.Job("ended meanwhile")
	var grants []kit.Grant
	for slot := range 4 {
		grants = append(grants, p[slot%2].Win(with(r.Ask(job, slot, "a"), allow)))
	}
	var got []store.Attempt
	req := store.HistoryRequest{Job: job, Limit: 1}
	for i := len(grants) - 1; i >= 0; i-- {
		p[0].Record(grants[i], store.OutcomeSuccess, "")
		a := p[1].HistoryPage(req)
		got = append(got, a.Attempts...)
		if len(got) != len(grants)-i || got[len(got)-1].Slot != r.Slot(i) || got[len(got)-1].Status != store.StatusSuccess || a.Next == "" && i > 0 {
			r.Fatalf("four runs were going on when the first page was read, and each ended before its own page of one attempt was; page %d must have slot %d as success; the pages so far are %+v, next page %q", len(grants)-i, r.Slot(i), got, a.Next)
		}
		req.Page = a.Next
	}
}

// pagesMeanwhile reads pages of a history while newer runs come, and while a lease
// store trims the older ones.
func pagesMeanwhile(r *kit.Run, p []*kit.Client) {
	job := r.Job("meanwhile")
	for slot := range 6 {
		complete(p[0], r.Ask(job, slot, "a"))
	}
	req := store.HistoryRequest{Job: job, Limit: 2}
	for i, want := range [][]int64{{r.Slot(5), r.Slot(4)}, {r.Slot(3), r.Slot(2)}} {
		a := p[i%2].HistoryPage(req)
		if len(a.Attempts) != 2 || a.Attempts[0].Slot != want[0] || a.Attempts[1].Slot != want[1] || a.Next == "" {
			r.Fatalf("six runs were there when the first page was read, and %d came since; page %d must have the slots %d and name a next one; it has %+v, next page %q", i, i+1, want, a.Attempts, a.Next)
		}
		complete(p[0], r.Ask(job, 6+i, "a"))
		req.Page = a.Next
	}
	if !r.Leases() { // how much is kept is its own affair
		return
	}
	complete(p[0], with(r.Ask(job, 8, "a"), keeping(1)))
	if a := p[1].HistoryPage(req); len(a.Attempts) != 0 || a.Next != "" {
		r.Fatalf("a page of a history of which only newer runs are left must be empty; it has %+v, next page %q", a.Attempts, a.Next)
	}
}

// inPages reads a history of at most so many attempts, each page through the next process:
// another one knows a page too.
func inPages(r *kit.Run, p []*kit.Client, job string, limit, most int) (all []store.Attempt) {
	req := store.HistoryRequest{Job: job, Limit: limit}
	for page := 1; ; page++ {
		a := p[page%len(p)].HistoryPage(req)
		all = append(all, a.Attempts...)
		if req.Page = a.Next; a.Next == "" {
			return all
		}
		if len(a.Attempts) == 0 || page > most {
			r.Fatalf("in pages of %d, page %d has %d attempts and names a next one", limit, page, len(a.Attempts))
		}
	}
}
