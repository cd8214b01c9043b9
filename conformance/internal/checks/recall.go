package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// recallChecks tests the recall of unfinished runs and the optional recall of jobs.
var recallChecks = []kit.Check{{
	ID:       "recall/fields",
	Promises: []string{"R-RECALL-1"},
	Says: "an unfinished run is recalled with its slot, attempt, holder, token, " +
		"remaining lease, the lease's end, counted attempts and the job's newest granted slot: " +
		"while it is held, after its lease expired, and after a handover",
	Causes: "the holder of the first attempt is returned; runs without a lease are omitted; " +
		"handovers are counted; Newest is the run's own slot; End is left at 0",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		g := procs[0].Win(with(r.Ask(job, 0, "a"), allow, maxAttempts(10)))
		u := wantRecalled(r, procs[1], "while it is held", g, recalled{open: true, counted: 1, newest: r.Slot(0)})
		wantRemainingLease(r, g, u.Runs[0].Left, u.Span)
		wantRunEnd(r, u, "while it is held", leaseEnd(g))

		// A newer slot remains the newest granted slot after it has finished.
		complete(procs[1], with(r.Ask(job, 3, "b"), allow))
		wantRecalled(r, procs[0], "after a newer slot ran", g, recalled{open: true, counted: 1, newest: r.Slot(3)})

		// Test several attempts of one slot.
		job = r.Job("attempts")
		g = procs[0].Win(with(r.Ask(job, 0, "a"), maxAttempts(10)))
		release := procs[0].Record(g, store.OutcomeReleased, "")
		u = wantRecalled(r, procs[1], "after a handover", g, recalled{open: false, counted: 0, newest: r.Slot(0)})
		wantRunEnd(r, u, "after a handover", release.Now)
		g = procs[1].Win(with(g.Next("b"), leaseOf(r.Lease()/2)))
		wantRecalled(r, procs[0], "as second attempt", g, recalled{open: true, counted: 1, newest: r.Slot(0)})

		r.SleepUntil(g.OverBy())
		u = wantRecalled(r, procs[0], "after its lease ran out", g, recalled{open: true, counted: 1, newest: r.Slot(0)})
		if u.Runs[0].Left != 0 {
			r.Fatalf("remaining lease of a recalled run whose lease expired: got %v, want 0", u.Runs[0].Left)
		}
		wantRunEnd(r, u, "after its lease ran out", leaseEnd(g))

		g = procs[0].Win(with(g.Next("c"), leaseOf(kit.Long)))
		wantRecalled(r, procs[1], "after a takeover", g, recalled{open: true, counted: 2, newest: r.Slot(0)})
		procs[0].Record(g, store.OutcomeSuccess, "")
		wantSlots(r, procs[1], job, "after the run ended")
	},
}, {
	ID:       "recall/all-jobs",
	Promises: []string{"R-RECALL-2"},
	Says:     "recall without names lists the unfinished runs of all jobs, with the same fields as recall by name",
	Causes:   "an empty list of names matches no job; only the jobs that this process has seen are listed",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)

		// The runs of j0, j2 and j4 stay held, those of j1 and j3 are handed over, and that of j5 ends.
		want := map[string]store.UnfinishedRun{}
		for i := range 6 {
			job := r.Job(fmt.Sprintf("j%d", i))
			g := procs[i%2].Win(r.Ask(job, i, "a"))
			if i == 5 {
				procs[0].Record(g, store.OutcomeSuccess, "")
				continue
			}
			if i%2 == 1 {
				procs[i%2].Record(g, store.OutcomeReleased, "")
			}

			u := procs[0].Unfinished(job).Runs
			if len(u) != 1 {
				r.Fatalf("recall of a job: want 1 unfinished run, got %d", len(u))
			}
			u[0].Left = 0 // changes between calls
			want[job] = u[0]
		}

		ended := r.Job("j5")
		for _, c := range procs {
			found := 0
			for _, u := range c.Unfinished().Runs { // includes the runs of other checks
				u.Left = 0
				byName, isOwnJob := want[u.Job]
				switch {
				case u.Job == ended:
					r.Fatalf("recall without names must not list a run that ended; got %+v", u)
				case isOwnJob && byName != u:
					r.Fatalf("recall without names must agree with recall by name\n  got  %+v\n  want %+v", u, byName)
				case isOwnJob:
					found++
				}
			}

			if found != len(want) {
				r.Fatalf("recall without names through %s: got %d of this check's unfinished runs, want %d",
					c.Name(), found, len(want))
			}
		}
	},
}, {
	ID:       "recall/many",
	Promises: []string{"R-RECALL-1", "R-RECALL-2", "R-MEMORY-3"},
	Says: "1100 jobs run concurrently: " +
		"recall without names lists all of them, and so does recall with their names and 10,000 others; " +
		"a run that ended earlier is still remembered as finished",
	Causes: "a limit on query results, query parameters or script arguments; " +
		"only the first page of a scan is read; a limit on the number of jobs",
	Applies: promise.Lease,
	Limit:   2 * time.Minute,
	Do: func(r *kit.Run) {
		const running, others = 1100, 10_000
		c, jobName := openIsolated(r)   // keeps these runs out of the recalls of other checks
		jobs := make([]string, running) // sorted
		grants := make([]kit.Grant, running)
		for i := range jobs {
			jobs[i] = jobName(fmt.Sprintf("running %04d", i))
		}

		before := complete(c, r.Ask(jobName("before"), 0, "a"))
		inWaves(r, "grants", running, func(i int) { grants[i] = c.Win(r.Ask(jobs[i], 0, "a")) })
		c.Refused(before.Next("b"), store.VerdictFinished)

		wantAllRunning := func(how string, got kit.Listed) {
			var names []string
			for _, u := range got.Runs {
				if _, ours := slices.BinarySearch(jobs, u.Job); ours {
					names = append(names, u.Job)
				}
			}
			if !slices.Equal(names, jobs) {
				r.Fatalf("want all %d running jobs from recall %s, got %d", running, how, len(names))
			}
		}
		wantAllRunning("without names", c.Unfinished())

		queried := slices.Clone(jobs)
		for i := range others {
			queried = append(queried, jobName(fmt.Sprintf("idle %05d", i)))
		}
		slices.Reverse(queried) // put the running jobs last
		wantAllRunning(fmt.Sprintf("by %d names", len(queried)), c.Unfinished(queried...))

		inWaves(r, "finishes", running, func(i int) { c.Record(grants[i], store.OutcomeSuccess, "") })
		if left := c.Unfinished(jobs...).Runs; len(left) > 0 {
			r.Fatalf("recall after all %d runs ended: want no runs, got %d", running, len(left))
		}
	},
}, {
	ID:       "recall/jobs",
	Promises: []string{"R-RECALL-3"},
	Says: "a job is recalled with its newest granted slot, that slot's last attempt as in the history, " +
		"and the settings and schedule of its claim, both while it runs and after it ended; " +
		"unknown names are omitted, and paging lists each job once",
	Causes: "the schedule or settings come from an earlier grant; " +
		"the last attempt is chosen by time instead of by slot; a page repeats the last job of the previous page",
	Needs: kit.NeedJobs | kit.NeedHistory,
	Do: func(r *kit.Run) {
		c, jobName := openIsolated(r)
		var names []string
		for i := range 7 {
			job := jobName(fmt.Sprintf("job %d", i))
			names = append(names, job)
			newClaim := func(slot int, schedule string) store.ClaimRequest {
				req := r.Ask(job, slot, fmt.Sprintf("i%d", slot))
				req.Schedule = schedule
				req.Fingerprint = "f " + schedule
				req.MaxAttempts = 2 + slot
				req.HistorySize = 10 + slot
				return req
			}

			const unfinished, finished = true, false
			complete(c, newClaim(0, "every 1m"))
			g := c.Win(newClaim(1, "30 2 * * * Europe/Athens"))
			wantJobState(r, c, g, unfinished)
			c.Record(g, store.OutcomeFailed, "no luck")
			wantJobState(r, c, g, finished)
		}

		if a := c.Jobs(store.JobsRequest{Jobs: []string{names[3], jobName("nobody's"), names[1], names[3]}}); len(a.Jobs) != 2 {
			r.Fatalf("recall of two known jobs, one of them named twice, and an unknown job: want 2 jobs, got %d", len(a.Jobs))
		}

		var paged []string
		for _, j := range listJobs(r, c, 3) {
			if slices.Contains(names, j.Job) {
				paged = append(paged, j.Job)
			}
		}
		if !slices.Equal(paged, names) {
			r.Fatalf("recall of jobs in pages of 3: got %q, want %q", paged, names)
		}
	},
}, {
	ID:       "recall/lease-ends",
	Promises: []string{"R-RECALL-1", "R-RECALL-3", "R-HISTORY-1"},
	Says: "recall returns the end of a lease after a grant, a renewal, a handover, an expiry and a finish; " +
		"the history has the expiry only of attempts that ended after their lease; " +
		"the expiry may be 0, and so may the end after the run has ended",
	Causes: "the end is not updated on a handover, a renewal or a finish; " +
		"the expiry is computed from the start of the attempt, or is not compared with its end",
	Applies: promise.Lease,
	Needs:   kit.NeedJobs,
	Do:      checkLeaseEnds,
}}

// wantJobState fails unless the recalled state of the job matches its last grant g. A claim-only
// store may omit the fields that it does not store.
func wantJobState(r *kit.Run, c *kit.Client, g kit.Grant, unfinished bool) {
	got := c.Job(g.Req.Job)
	last := c.HistoryPage(store.HistoryRequest{Job: g.Req.Job, Limit: 1}).Attempts
	if !r.Leases() && got.Last == (store.Attempt{}) && len(last) == 1 {
		got.Last = last[0]
	}

	hasLastAttempt := len(last) == 1 && got.Last == last[0]
	if !got.Granted || got.Newest != g.Req.Slot || !hasLastAttempt {
		r.Fatalf("recall of the job: want newest slot %d and last attempt %+v; got slot %d, %+v",
			g.Req.Slot, last, got.Newest, got.Last)
	}
	omitsSchedule := !r.Leases() && got.Schedule == ""
	if got.Schedule != g.Req.Schedule && !omitsSchedule {
		r.Fatalf("recall of the job: want schedule %q, got %q", g.Req.Schedule, got.Schedule)
	}

	if !r.Leases() {
		return
	}
	hasSameSettings := got.Lease == g.Req.Lease &&
		got.Overlap == g.Req.Overlap &&
		got.MaxAttempts == g.Req.MaxAttempts &&
		got.HistorySize == g.Req.HistorySize
	if got.Unfinished != unfinished || !hasSameSettings {
		r.Fatalf("recall of the job: want Lease %v, Overlap %v, MaxAttempts %d, HistorySize %d, Unfinished %v; got %v, %v, %d, %d, %v",
			g.Req.Lease, g.Req.Overlap, g.Req.MaxAttempts, g.Req.HistorySize, unfinished,
			got.Lease, got.Overlap, got.MaxAttempts, got.HistorySize, got.Unfinished)
	}
}
