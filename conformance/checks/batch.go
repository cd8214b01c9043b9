package checks

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// batchChecks: many calls of one process at once, which a host sends together.
var batchChecks = []kit.Check{{
	ID:       "batch/many-at-once",
	Promises: []string{"R-BATCH-1", "R-CLAIM-1"},
	Says:     "two hundred claims of forty runs by five instances go through one process at once, each of them twice: each run is granted to one instance, and every caller gets the answer to its own claim, both times",
	Causes:   "answers of a batch in another order than its items; one answer for all claims of a run; a statement that can't hold the same record twice",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const runs, askers = 40, 5
		var ready sync.WaitGroup
		ready.Add(runs * askers)
		r.Parallel(runs, func(run int) {
			var claims [askers]kit.Grant // if they win
			defer wantAtMostOneWinner(r, claims[:])
			r.Parallel(askers, func(i int) {
				req := r.Ask(r.Job(fmt.Sprintf("j%d", run)), run, fmt.Sprintf("i%d-%d", run, i))
				ready.Done()
				ready.Wait()
				var a, b kit.Claimed
				sideBySide(r, func() {
					a = c.Claim(req)
					claims[i] = kit.Grant{Claimed: a, Req: req}
				}, func() { b = c.Claim(req) })
				if a.Verdict != b.Verdict || a.Attempt != b.Attempt || a.Token != b.Token {
					r.Fatalf("one claim was sent twice at once: the answers are %v, attempt %d, token %d, and %v, attempt %d, token %d", a.Verdict, a.Attempt, a.Token, b.Verdict, b.Attempt, b.Token)
				}
				c.Want(req, a, store.VerdictWon, takenAs(r))
			})
			g := winner(r, claims[:])
			for _, a := range claims {
				if a.Verdict == store.VerdictRunning && a.Holder != g.Req.Instance {
					r.Fatalf("a run was granted to %s; another asker was told that %s holds it", g.Req.Instance, a.Holder)
				}
			}
			same(r, g, c.Claim(g.Req))
		})
	},
}, {
	ID:       "batch/bad-neighbour",
	Promises: []string{"R-BATCH-1"},
	Says:     "among sixty claims at once through one process, every third with the claim id of another run: those are invalid, and the others are granted",
	Causes:   "one transaction for a batch; the first error ends the batch",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		g := c.Win(r.Ask(r.Job("held"), 0, "a"))
		r.Parallel(60, func(i int) {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, fmt.Sprintf("i%d", i))
			if i%3 == 0 {
				req.ID = g.Req.ID
			}
			a, err := c.TryClaim(req)
			fail := r.Fatalf // a batch that its bad item spoils is often reported as not applied
			if transient.Unavailable(err) {
				fail = r.Overdue
			}
			switch bad := i%3 == 0; {
			case bad && !errors.Is(err, store.ErrInvalid):
				fail("a claim with the claim id of another job, among others at once: want the error invalid, got %v, error %v", a.Verdict, err)
			case !bad && (err != nil || a.Verdict != store.VerdictWon):
				fail("a good claim among bad ones at once: want won, got %v, error %v", a.Verdict, err)
			}
		})
		same(r, g, c.Claim(g.Req))
	},
}, {
	ID:       "batch/finishes",
	Promises: []string{"R-BATCH-1", "R-FINISH-1"},
	Says:     "sixty runs are renewed and then finished at once through one process, each twice, some with a wrong token: those are lost, and every other one has its own lease, and is recorded with its own outcome",
	Causes:   "answers of a batch in another order than its items; the lease or the outcome of one item is written to all; a statement that can't hold the same record twice",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const n = 60
		grants := make([]kit.Grant, n)
		r.Parallel(n, func(i int) {
			grants[i] = c.Win(r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, fmt.Sprintf("i%d", i)))
		})
		wrong := func(i int) bool { return i%5 == 2 }
		beats := make([]kit.Renewal, 2*n)
		length := func(i int) time.Duration { return kit.Long + time.Duration(i)*time.Minute }
		r.Parallel(2*n, func(twice int) {
			i := twice / 2
			beat := grants[i].Beat(length(i))
			if wrong(i) {
				beat.Token++
			}
			if beats[twice] = c.Heartbeat(beat); beats[twice].Renewed == wrong(i) {
				r.Fatalf("heartbeat %d of %d at once, wrong token %v: renewed is %v", i, n, wrong(i), !wrong(i))
			}
		})
		for i, g := range grants {
			if !wrong(i) {
				g.Req.Lease = length(i)
				g.Called, g.Returned = beats[2*i].Called, beats[2*i].Returned
				if other := beats[2*i+1]; other.Returned.After(g.Returned) {
					g.Returned = other.Returned
				}
			}
			wantListed(r, c.Unfinished(g.Req.Job), g)
		}
		r.Parallel(2*n, func(twice int) {
			i := twice / 2
			end := grants[i].End(endings[i%3], fmt.Sprintf("text %d", i))
			if wrong(i) {
				end.Token++
			}
			if a := c.Finish(end); a.Recorded == wrong(i) {
				r.Fatalf("finish %d of %d at once, wrong token %v: recorded is %v", i, n, wrong(i), a.Recorded)
			}
		})
		for i, g := range grants {
			if wrong(i) {
				wantAttempt(r, c, g, store.StatusRunning, false)
				continue
			}
			a := wantAttempt(r, c, g, endings[i%3].Status(), false)
			if a.Error != fmt.Sprintf("text %d", i) {
				r.Fatalf("run %d was finished with \"text %d\"; its record says %q", i, i, a.Error)
			}
		}
	},
}}
