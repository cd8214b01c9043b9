package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// recallChecks: the runs that began and did not end, and what a store that keeps it tells of jobs.
var recallChecks = []kit.Check{{
	ID:       "recall/fields",
	Promises: []string{"R-RECALL-1"},
	Says:     "an unfinished run is recalled with slot, attempt, holder, token, lease left, counted attempts and the job's newest granted slot: while it is held, after its lease ran out, and after a hand-over",
	Causes:   "the first attempt's holder; runs without a lease are left out; hand-overs counted; newest is the run's own slot",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		g := p[0].Win(with(r.Ask(job, 0, "a"), allow, maxAttempts(10)))
		u := wantRecalled(r, p[1], "while it is held", g, true, 1, r.Slot(0))
		leftWithin(r, g, u.Runs[0].Left, u.Span)

		// A newer slot, done already, is the newest granted one from now on.
		complete(p[1], with(r.Ask(job, 3, "b"), allow))
		wantRecalled(r, p[0], "after a newer slot ran", g, true, 1, r.Slot(3))

		// The attempts of the newest slot.
		job = r.Job("attempts")
		g = handOver(p[0], with(r.Ask(job, 0, "a"), maxAttempts(10)))
		wantRecalled(r, p[1], "after a hand-over", g, false, 0, r.Slot(0))
		g = p[1].Win(with(g.Next("b"), leaseOf(r.Lease()/2)))
		wantRecalled(r, p[0], "as second attempt", g, true, 1, r.Slot(0))
		r.SleepUntil(g.OverBy())
		u = wantRecalled(r, p[0], "after its lease ran out", g, true, 1, r.Slot(0))
		if u.Runs[0].Left != 0 {
			r.Fatalf("the lease is over, and %v of it is said to be left", u.Runs[0].Left)
		}
		g = p[0].Win(with(g.Next("c"), leaseOf(kit.Long)))
		wantRecalled(r, p[1], "after a takeover", g, true, 2, r.Slot(0))
		p[0].Record(g, store.OutcomeSuccess, "")
		wantSlots(r, p[1], job, "after the run ended")
	},
}, {
	ID:       "recall/by-name",
	Promises: []string{"R-RECALL-1"},
	Says:     "recall of some jobs lists their runs only, by job and slot, each once however often it is named; ended runs and unknown jobs add nothing",
	Causes:   "the names are not looked at; only the first name is; a join repeats rows",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := func(i int) string { return r.Job(fmt.Sprintf("j%d", i)) }
		var want []store.ClaimRequest
		for i := range 5 {
			first, second := p[i%2].Win(beside(r, job(i), 0)), p[i%2].Win(beside(r, job(i), 1))
			complete(p[i%2], beside(r, job(i), 2))
			if i == 1 || i == 3 {
				want = append(want, first.Req, second.Req)
			}
		}
		got := p[1].Unfinished(job(3), r.Job("unknown"), job(1), job(3)).Runs
		if !slices.EqualFunc(got, want, func(u store.UnfinishedRun, q store.ClaimRequest) bool { return u.Job == q.Job && u.Slot == q.Slot }) {
			r.Fatalf("recall of the jobs %q and %q must list the slots %d and %d of each; got %+v", job(1), job(3), r.Slot(0), r.Slot(1), got)
		}
	},
}, {
	ID:       "recall/all-jobs",
	Promises: []string{"R-RECALL-2"},
	Says:     "recall without names lists the unfinished runs of all jobs, each as recall by name does",
	Causes:   "no names means no jobs; only jobs that this process has seen",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		want := map[string]store.UnfinishedRun{}
		for i := range 6 {
			job := r.Job(fmt.Sprintf("j%d", i))
			g := p[i%2].Win(r.Ask(job, i, "a"))
			if i == 5 {
				p[0].Record(g, store.OutcomeSuccess, "")
				continue
			}
			if i%2 == 1 {
				p[i%2].Record(g, store.OutcomeReleased, "")
			}
			u := p[0].Unfinished(job).Runs
			if len(u) != 1 {
				r.Fatalf("recall of a job with one unfinished run lists %d", len(u))
			}
			u[0].Left = 0
			want[job] = u[0]
		}
		ended := r.Job("j5")
		for _, c := range p {
			found := 0
			for _, u := range c.Unfinished().Runs { // of other checks too
				u.Left = 0
				switch w, mine := want[u.Job]; {
				case u.Job == ended:
					r.Fatalf("recall without names lists a run that ended: %+v", u)
				case mine && w != u:
					r.Fatalf("recall without names lists\n  %+v\nrecall by name\n  %+v", u, w)
				case mine:
					found++
				}
			}
			if found != len(want) {
				r.Fatalf("recall without names through %s lists %d of this check's %d unfinished runs", c.Name(), found, len(want))
			}
		}
	},
}, {
	ID:       "recall/many",
	Promises: []string{"R-RECALL-1", "R-RECALL-2", "R-MEMORY-3"},
	Says:     "eleven hundred jobs run at once: recall without names lists all of them, and so does recall by their names among ten thousand others; a run that ended before them is still known to be over",
	Causes:   "a limit of the query, of its parameters or of a script's arguments; the first page of a scan is taken for all; a bound on the number of jobs",
	Applies:  promise.Lease,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		const running, others = 1100, 10_000
		c, as := own(r)                 // or every other check would be told of them
		jobs := make([]string, running) // in order
		grants := make([]kit.Grant, running)
		for i := range jobs {
			jobs[i] = as(fmt.Sprintf("running %04d", i))
		}
		before := complete(c, r.Ask(as("before"), 0, "a"))
		r.Parallel(running, func(i int) { grants[i] = c.Win(r.Ask(jobs[i], 0, "a")) })
		c.Refused(before.Next("b"), store.VerdictFinished)
		all := func(how string, got kit.Listed) {
			var names []string
			for _, u := range got.Runs {
				if _, ours := slices.BinarySearch(jobs, u.Job); ours {
					names = append(names, u.Job)
				}
			}
			if !slices.Equal(names, jobs) {
				r.Fatalf("%d jobs run, and recall %s lists %d of them", running, how, len(names))
			}
		}
		all("without names", c.Unfinished())
		asked := slices.Clone(jobs)
		for i := range others {
			asked = append(asked, as(fmt.Sprintf("idle %05d", i)))
		}
		slices.Reverse(asked) // those that run are the last
		all(fmt.Sprintf("by %d names", len(asked)), c.Unfinished(asked...))
		r.Parallel(running, func(i int) { c.Record(grants[i], store.OutcomeSuccess, "") })
		if left := c.Unfinished(jobs...).Runs; len(left) > 0 {
			r.Fatalf("%d runs have ended, and recall still lists %d of them", running, len(left))
		}
	},
}, {
	ID:       "recall/jobs",
	Promises: []string{"R-RECALL-3"},
	Says:     "a job is recalled with its newest granted slot, the last attempt of that as the history has it, and what its claim said, the schedule as text too: while it runs and after it ended; unknown names are left out, and pages of all jobs give each once",
	Causes:   "the schedule or the settings of an earlier grant; the last attempt by time instead of by slot; a page that begins with the last job of the one before",
	Needs:    kit.NeedJobs | kit.NeedHistory,
	Do: func(r *kit.Run) {
		c, as := own(r)
		var names []string
		for i := range 7 {
			job := as(fmt.Sprintf("job %d", i))
			names = append(names, job)
			ask := func(slot int, schedule string) store.ClaimRequest {
				req := r.Ask(job, slot, fmt.Sprintf("i%d", slot))
				req.Schedule, req.Fingerprint, req.MaxAttempts, req.HistorySize = schedule, "f "+schedule, 2+slot, 10+slot
				return req
			}
			complete(c, ask(0, "every 1m"))
			g := c.Win(ask(1, "30 2 * * * Europe/Athens"))
			wantState(r, c, g, true)
			c.Record(g, store.OutcomeFailed, "no luck")
			wantState(r, c, g, false)
		}
		if a := c.Jobs(store.JobsRequest{Jobs: []string{names[3], as("nobody's"), names[1], names[3]}}); len(a.Jobs) != 2 {
			r.Fatalf("of two jobs that the store knows, one asked for twice, and one that it does not, recall tells of %d", len(a.Jobs))
		}
		var paged []string
		for page := ""; ; {
			a := c.Jobs(store.JobsRequest{Limit: 3, Page: page})
			if len(a.Jobs) > 3 {
				r.Fatalf("a page of 3 jobs was asked for; it has %d", len(a.Jobs))
			}
			for _, j := range a.Jobs {
				if slices.Contains(names, j.Job) {
					paged = append(paged, j.Job)
				}
			}
			if page = a.Next; page == "" {
				break
			}
		}
		if !slices.Equal(paged, names) {
			r.Fatalf("pages of 3 jobs tell of %q; want %q", paged, names)
		}
	},
}, {
	ID:       "recall/lease-ends",
	Promises: []string{"R-RECALL-1", "R-RECALL-3"},
	Says:     "recall says when a lease ends, after a renewal too, when it ended, and when it was given back",
	Causes:   "the end as it was asked for, though the lease was given back before; the end of the claim, though it was renewed",
	Applies:  promise.Lease,
	Needs:    kit.NeedJobs,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		ends := func(g kit.Grant, when string, want int64) {
			u := p[1].Unfinished(g.Req.Job).Runs
			if len(u) != 1 || !near(u[0].End, want) {
				r.Fatalf("%s, the end of the lease is %d; recall says %+v", when, want, u)
			}
			if state := p[0].Job(g.Req.Job); !near(state.End, want) {
				r.Fatalf("%s, the end of the lease is %d; recall of the job says %d", when, want, state.End)
			}
		}
		g := p[0].Win(r.Ask(r.Job("given"), 0, "a"))
		ends(g, "after a grant", g.Now+g.Req.Lease.Milliseconds())
		g = p[0].Renew(g, 2*kit.Long)
		ends(g, "after a heartbeat", g.Now+g.Req.Lease.Milliseconds())
		back := p[0].Record(g, store.OutcomeReleased, "")
		ends(g, "after the run was handed over", back.Now)

		left := crash(r, p[0], r.Ask(r.Job("left"), 0, "a"), 1)
		ends(left, "after the lease ran out", left.Now+left.Req.Lease.Milliseconds())
	},
}}

// wantState fails unless the job is recalled as its last grant says. A claim-only store may
// leave out what it does not keep.
func wantState(r *kit.Run, c *kit.Client, g kit.Grant, runs bool) {
	got := c.Job(g.Req.Job)
	last := c.HistoryPage(store.HistoryRequest{Job: g.Req.Job, Limit: 1}).Attempts
	if !r.Leases() && got.Last == (store.Attempt{}) && len(last) == 1 {
		got.Last = last[0]
	}
	if !got.Granted || got.Newest != g.Req.Slot || len(last) != 1 || got.Last != last[0] {
		r.Fatalf("slot %d of a job is its newest, and its last attempt %+v; recall of the job says slot %d, %+v", g.Req.Slot, last, got.Newest, got.Last)
	}
	if got.Schedule != g.Req.Schedule && (r.Leases() || got.Schedule != "") {
		r.Fatalf("the newest slot of a job was planned by %q; recall of the job says %q", g.Req.Schedule, got.Schedule)
	}
	if !r.Leases() {
		return
	}
	if got.Unfinished != runs || got.Lease != g.Req.Lease || got.Overlap != g.Req.Overlap || got.MaxAttempts != g.Req.MaxAttempts || got.HistorySize != g.Req.HistorySize {
		r.Fatalf("a job's last claim asked for lease %v, overlap %v, %d attempts, a history of %d, and its run is unfinished: %v; recall of the job says %v, %v, %d, %d, %v",
			g.Req.Lease, g.Req.Overlap, g.Req.MaxAttempts, g.Req.HistorySize, runs, got.Lease, got.Overlap, got.MaxAttempts, got.HistorySize, got.Unfinished)
	}
}
