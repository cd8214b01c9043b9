package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// pruned is the result for a job that was deleted, or that the store did not know.
const pruned store.KeepReason = 0

// openPrune opens n processes, and skips the check if the subject cannot delete jobs.
func openPrune(r *kit.Run, n int) []*kit.Client {
	p := r.Open(n)
	p[0].RequirePrune()
	return p
}

// pruneTime returns the earliest Before that is above the slots and tokens of the grants. It waits
// until that time has passed on the store's clock.
func pruneTime(r *kit.Run, c *kit.Client, grants ...kit.Grant) (before int64) {
	for _, g := range grants {
		before = max(before, g.Req.Slot+1, int64(g.Token)+1)
	}
	if ahead := msSpan(before - storeNow(r, c)); ahead > time.Minute {
		r.Fatalf("a job can be pruned only after the store's clock has passed its tokens: "+
			"want tokens close to the store's time, got one that is %v ahead",
			kit.Wait(ahead))
	}

	awaitStoreTime(r, c, before)
	return before
}

// awaitStoreTime waits until the store's clock is [kit.Slack] past the time t.
func awaitStoreTime(r *kit.Run, c *kit.Client, t int64) {
	for {
		left := msSpan(t-storeNow(r, c)) + kit.Slack
		if left <= 0 {
			return
		}
		r.Sleep(left)
	}
}

// pruneOf returns a request for jobs without control records.
func pruneOf(before int64, jobs ...string) store.PruneRequest {
	req := store.PruneRequest{Before: before}
	for _, job := range jobs {
		req.Jobs = append(req.Jobs, store.PruneJob{Job: job})
	}
	return req
}

// withRecords writes a new control record for each job of req, and adds the records to req. It
// does nothing if the subject keeps no control records.
func withRecords(r *kit.Run, c *kit.Client, req store.PruneRequest) store.PruneRequest {
	if !supportsControl(r, c) {
		return req
	}

	var keys []string
	for _, j := range req.Jobs {
		keys = append(keys, "job/"+j.Job)
	}
	for i, record := range mustWrite(r, c, newRecords(keys...)...) {
		req.Jobs[i].Record = record
	}
	return req
}

// wantPrune sends req, and fails unless the results are want. Jobs beyond want must be pruned.
func wantPrune(r *kit.Run, c *kit.Client, req store.PruneRequest, want ...store.KeepReason) {
	want = append(want, make([]store.KeepReason, len(req.Jobs)-len(want))...)
	for i, got := range c.Prune(req).Kept {
		if got != want[i] {
			r.Fatalf("prune of job %+q before %d through %s: want the result %q, got %q",
				req.Jobs[i].Job, req.Before, c.Name(), want[i], got)
		}
	}
}

// wantNoTrace fails unless the job has neither a history nor a control record.
func wantNoTrace(r *kit.Run, c *kit.Client, j store.PruneJob) {
	if got := c.History(j.Job); len(got) > 0 {
		r.Fatalf("history of the pruned job %+q through %s: want no attempts, got %+v", j.Job, c.Name(), got)
	}
	if j.Record.Key != "" {
		wantSameRecords(r, "after its job was pruned", c.GetControl(readOf(j.Record.Key)).Records, nil)
	}
}

// wantIntact fails unless the finished run of g and the control record of j are still stored.
func wantIntact(r *kit.Run, c *kit.Client, g kit.Grant, j store.PruneJob) {
	wantFinished(r, c, g.Next("b"), store.StatusSuccess)
	wantOnlyAttempt(r, c, g)
	wantRecordKept(r, c, j)
}

// wantRecordKept fails unless the control record of j, if it has one, is stored.
func wantRecordKept(r *kit.Run, c *kit.Client, j store.PruneJob) {
	if j.Record.Key != "" {
		wantRecords(r, c, "after a prune that must not delete it", []store.ControlRecord{j.Record})
	}
}
