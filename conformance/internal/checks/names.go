package checks

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// nameChecks tests that distinct job names, namespaces and slots never collide.
var nameChecks = []kit.Check{{
	ID:       "names/jobs",
	Promises: []string{"R-NAME-1"},
	Says: "jobs with similar names or special characters are each granted the same slot, " +
		"and each job has its own separate history",
	Causes: "a name contains the separator of a composite key; wildcards in a topic; " +
		"a collation that ignores case or accents; Unicode normalisation; a truncated name; NUL terminates the string",
	Do: func(r *kit.Run) {
		c, jobName := openIsolated(r)
		var names []string
		for _, name := range nastyNames() {
			name = jobName(name)
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}

		grants := claimEach(r, []*kit.Client{c}, names)
		if r.Leases() {
			if u := c.Unfinished().Runs; len(u) < len(grants) {
				r.Fatalf("recall of all jobs, which have unusual names: want at least %d runs, got %d", len(grants), len(u))
			}
		}

		wantSeparateJobs(r, []*kit.Client{c}, grants)
		r.Figure("distinct names tested", "%d", len(names))
	},
}, {
	ID:       "names/instances",
	Promises: []string{"R-NAME-1", "R-CLAIM-5"},
	Says:     "instance names with special characters are returned unchanged, as the holder and in the history",
	Causes:   "a name contains the separator of a composite value; a column is too short",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		for slot, name := range nastyNames() {
			g := procs[0].Win(r.Ask(job, slot, name))
			if r.Leases() {
				wantRunning(r, procs[1], g.Next("asker"), g)
				wantListed(r, procs[1].Unfinished(job), g)
				wantSameGrant(r, g, procs[1].Claim(g.Req))
			}
			wantAttempt(r, procs[1], g, store.StatusRunning, notHandedOver)
			procs[0].Record(g, store.OutcomeSuccess, "")
		}
	},
}, {
	ID:       "names/namespaces",
	Promises: []string{"R-NAME-2", "R-RECALL-2"},
	Says: "the same job and slot is granted once in each namespace, even if one namespace is a prefix of another; " +
		"history and recall return only the runs of their own namespace",
	Causes: "a table, stream or script without the namespace; namespaces matched by prefix",
	Do: func(r *kit.Run) {
		job := "the same job"
		var clients []*kit.Client
		for _, name := range []string{"a", "a2", "b"} {
			clients = append(clients, mustOpenNamespace(r, r.Namespace(name)))
		}

		var grants []kit.Grant
		for _, c := range clients {
			g := c.Win(r.Ask(job, 0, "holder of "+c.Name()))
			c.Refused(rivalClaim(r, g, "another"), takenVerdict(r))
			grants = append(grants, g)
		}

		for i, c := range clients {
			if r.Leases() {
				wantListed(r, c.Unfinished(), grants[i])
			}
			wantOnlyAttempt(r, c, grants[i])
			c.Record(grants[i], store.OutcomeSuccess, "")
		}

		// A newer slot in one namespace must not supersede slots in another.
		clients[0].Win(r.Ask(job, 9, "holder"))
		clients[1].Win(r.Ask(job, 1, "holder"))
	},
}, {
	ID:       "names/namespace-job",
	Promises: []string{"R-NAME-2"},
	Says: "job a:b in namespace n and job b in namespace n:a are different jobs, " +
		"for each of six separators that the backend allows in a namespace",
	Causes: "the namespace and the job are joined with a separator that both may contain",
	Do: func(r *kit.Run) {
		short := r.Namespace("j")
		c := mustOpenNamespace(r, short)

		tried := 0
		for _, sep := range []string{":", "/", ".", "|", "_", "-"} {
			long, err := r.TryOpenNamespace(short + sep + "a")
			if err != nil {
				continue // namespaces cannot contain this separator, so it is unambiguous
			}

			tried++
			c.Win(r.Ask("a"+sep+"b", 0, "holder"))
			long.Win(r.Ask("b", 0, "holder"))
			long.Win(r.Ask("a"+sep+"b", 0, "holder"))
			c.Win(r.Ask("b"+sep, 0, "holder"))
		}
		r.Figure("separators tried", "%d", tried)
	},
}, {
	ID:       "names/near-slots",
	Promises: []string{"R-NAME-3"},
	Says:     "slots one millisecond apart are different runs, and are returned with millisecond precision",
	Causes:   "slots are stored in whole seconds, as numbers or as text; slots are stored as floating-point numbers",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		base := r.Slot(0) + 123
		var want []int64
		for i := range int64(25) {
			req := with(r.Ask(job, 0, "a"), at(base+i))
			g := procs[i%2].Win(req)
			procs[i%2].Refused(rivalClaim(r, g, "b"), takenVerdict(r))
			procs[1].Record(g, store.OutcomeSuccess, "")
			want = append([]int64{req.Slot}, want...)
		}

		if !r.Description().History {
			return
		}
		h := procs[0].History(job)
		if len(h) != len(want) {
			r.Fatalf("history of slots one millisecond apart: want %d attempts, got %d", len(want), len(h))
		}
		for i, a := range h {
			if a.Slot != want[i] {
				r.Fatalf("slots must keep millisecond precision in the history: want %d, got %d", want[i], a.Slot)
			}
		}
	},
}, {
	ID:       "names/far-slots",
	Promises: []string{"R-NAME-3", "R-LATE-1", "R-LATE-2"},
	Says: "slots of one job that are a minute, hours, days or months apart are different runs; " +
		"slots from 1970 to 9999 are late or early by exactly their distance from the store's time, " +
		"as far as a duration can express it; a claim-only store may instead grant each of them",
	Causes: "arithmetic overflows; 0 is treated as absent; seconds are stored in 32 bits; " + causePartialTime,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		claimSlotsApart(r, c)

		slots := []int64{
			0,
			1,
			999,
			1000,
			math.MaxInt32,
			math.MaxInt32 + 1,
			store.MaxSlot,
			store.MaxSlot - 1,
			store.MaxSlot - 999,
		}
		for i, slot := range slots {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, "a")
			req.Slot = slot
			req.MaxEarly = store.MaxBound
			req.MaxLate = store.MaxBound

			if !r.Leases() {
				a := c.Refused(req, store.VerdictLate, store.VerdictEarly, store.VerdictWon)
				if a.Verdict == store.VerdictWon {
					g := kit.Grant{Claimed: a, Req: req}
					c.Refused(rivalClaim(r, g, "b"), store.VerdictFinished)
					wantAttempt(r, c, g, store.StatusRunning, notHandedOver)
					continue
				}
			}

			a := c.Refused(req, store.VerdictLate, store.VerdictEarly)
			if a.Now == 0 { // the backend declares no clock
				continue
			}

			by := a.Now - slot
			want := store.VerdictLate
			if by < 0 {
				by = -by
				want = store.VerdictEarly
			}
			if a.Verdict != want {
				r.Fatalf("claim of slot %d (%v) at the store's time %d: want %v, got %v",
					slot, store.Time(slot).Format(time.DateOnly), a.Now, want, a.Verdict)
			}

			// time.Duration overflows at 292 years. Beyond that, the maximum is accepted.
			const maxMillis = math.MaxInt64 / int64(time.Millisecond)
			isInexact := by <= maxMillis && a.By != msSpan(by)
			isTooSmall := a.By < msSpan(min(by, maxMillis))
			if isInexact || isTooSmall {
				r.Fatalf("slot %d (%v) is %v: want By %d ms, got %v",
					slot, store.Time(slot).Format(time.DateOnly), a.Verdict, by, a.By)
			}
		}
	},
}}

const causePartialTime = "the key of a slot has a 12-hour clock (03 instead of 15 in a Go layout), or omits a part of the date or time"

// claimSlotsApart claims slots of one job that differ in a single part of their date or time, oldest
// first, and fails if the store takes one for another.
func claimSlotsApart(r *kit.Run, c *kit.Client) {
	last := store.Time(r.Slot(0))
	times := []time.Time{
		last.AddDate(0, -2, 0), // in case the previous month lacks this day
		last.AddDate(0, -1, 0),
		last.AddDate(0, 0, -7),
		last.Add(-24 * time.Hour), // in every time zone, either this slot or the last has the date of the next
		last.Add(-12 * time.Hour),
		last.Add(-time.Hour),
		last.Add(-time.Minute),
		last,
	}

	var granted []string
	for _, t := range times {
		req := with(r.Ask(r.Job("apart"), 0, "a"), at(t.UnixMilli()), allow)
		req.MaxLate = store.MaxBound
		slot := t.UTC().Format(time.RFC3339)

		a := c.Claim(req)
		if a.Verdict == store.VerdictLate && !r.Leases() { // the store may refuse slots that it could have forgotten
			continue
		}
		if a.Verdict == takenVerdict(r) && len(granted) > 0 {
			r.Blame(causePartialTime)
			r.Fatalf("first claim of the slot %s: want won, got %v; the job's only other slots are %s", slot, a.Verdict, granted)
		}
		c.Want(req, a, store.VerdictWon)
		granted = append(granted, slot)
	}
}

// nastyNames returns valid names that some stores may confuse with each other.
func nastyNames() []string {
	long := strings.Repeat("x", store.MaxNameBytes-1)
	return []string{
		"a", "A", "b", " ", "a ", " a", "  a", "a:b", "a/b", "a.b", "a|b", "a-b", "a_b", "a,b", "a;b",
		"a=b", "a b", "a\tb", "a\nb", "a\r\nb", "a\\b", "a\\\\b",
		"a:", ":a", "a::b", "a:b:c", "a.", ".a", "a..b", ".", "..", "/", "//", "a/", "/a", "*", "a*",
		"a.*", ">", "a.>", "#", "a.#", "$", "$a", "%", "a%", "a%b", "%61", "_", "a?", "[a]", "{a}",
		"{a", "a}",
		"'", "a'", "a''", "\"", "\"a\"", "`a`", "a--", "a/*", "(a)", "a&b", "a+b", "~", "!", "@", "^",
		"é", "e\u0301", "É", "ß", "ss", "SS", "\u017f", "s", "S", "\u0131", "i", "I", "\u0130",
		"\ufb01", "fi", "\u00c5", "\u212b", "A\u030a", "\u00b5", "\u03bc", "\u03a9", "\u2126",
		"😀", "😀\u200d", "a\u200bb", "ab", "\ufeffa", "a\u0000", "\u0000a", "a\u0000b", "\u0000",
		"\u00a0", "\u2028", "日本", "ﾆ", "ニ",
		"null", "NULL", "nil", "0", "00", "1", "01", "-1", "1e3", "1000", "true", "newest", "all",
		long + "a", long + "b", long, strings.Repeat("é", store.MaxNameBytes/2), strings.Repeat("😀", store.MaxNameBytes/4),
	}
}

// openIsolated opens a process in a namespace private to the check, so that job names can be used
// unchanged. If the subject has no namespaces, the returned function adds a random prefix to each
// name instead.
func openIsolated(r *kit.Run) (c *kit.Client, name func(string) string) {
	c, err := r.OpenNamespace(r.Namespace("names"))
	if errors.Is(err, kit.ErrNoNamespace) {
		prefix := fmt.Sprintf("%d ", r.IntN(1_000_000_000))
		addPrefix := func(s string) string {
			length := min(len(s), store.MaxNameBytes-len(prefix))
			return strings.ToValidUTF8(prefix+s[:length], "")
		}
		return r.Open(1)[0], addPrefix
	}
	return c, func(s string) string { return s }
}

// claimEach claims a run of each job and fails unless every claim is granted.
func claimEach(r *kit.Run, procs []*kit.Client, names []string) []kit.Grant {
	grants := make([]kit.Grant, len(names))
	for i, name := range names {
		req := r.Ask(name, 0, fmt.Sprintf("i%d", i))
		a := procs[i%len(procs)].Claim(req)
		if a.Verdict != store.VerdictWon {
			r.Fatalf("first claim of job %+q (%d bytes): want won, got %v with holder %q; "+
				"the name collides with an earlier one, such as %+q",
				name, len(name), a.Verdict, a.Holder, names[max(0, i-5):i])
		}
		grants[i] = kit.Grant{Claimed: a, Req: req}
	}
	return grants
}

// wantSeparateJobs finishes each run and fails unless it is the only run of its job.
func wantSeparateJobs(r *kit.Run, procs []*kit.Client, grants []kit.Grant) {
	for i, g := range grants {
		c := procs[(i+1)%len(procs)]
		if r.Leases() {
			wantListed(r, c.Unfinished(g.Req.Job), g)
			g = c.Renew(g, kit.Long)
		}
		c.Record(g, store.OutcomeSuccess, "")
		wantOnlyAttempt(r, c, g)
	}
}
