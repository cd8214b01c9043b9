package operatortest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// failedTriggerKeepsCatchUp checks that a request that expires while no instance runs does not displace
// the slot that is waiting to be caught up.
func failedTriggerKeepsCatchUp(f *fixture) {
	f.start("old", core.Job{Name: report, Schedule: nightly()}).stop()
	slot := f.passSlot()
	triggered := f.request("too early", operator.TriggerRequest{Job: report, Expiry: time.Second})
	if _, err := triggered.Await(f.ctx, f.op, func(string) {}); !errors.Is(err, core.ErrRefused) {
		f.Fatalf("trigger without instances: %v, want ErrRefused", err)
	}

	f.start("a", core.Job{Name: report, Schedule: nightly(slot)})
	f.trigger("check")
	f.wantRuns("catch-up #1", "kim: check #1")
}

func waitingTriggerFollowsCatchUp(f *fixture) {
	f.start("old", core.Job{Name: report, Schedule: nightly()}).stop()
	slot := f.passSlot()
	triggered := f.request("waiting", operator.TriggerRequest{Job: report})

	job := core.Job{Name: report, Schedule: nightly(slot), Timing: core.Timing{Jitter: 3 * time.Second}}
	f.start("a", job)
	f.start("b", job)
	f.awaitStart(triggered)
	f.wantRuns("catch-up #1", "kim: waiting #1")
}

func triggerOfFrequentJob(f *fixture) {
	job := core.Job{Name: report, Schedule: core.Every(5 * time.Second), Timing: core.Timing{Jitter: time.Second}}
	a := f.start("a", job, frequentSweeps)
	b := f.start("b", job)

	var want []string
	for _, why := range []string{"first", "second", "third"} {
		triggered := f.request(why, operator.TriggerRequest{Job: report})
		f.awaitStart(triggered)
		f.awaitStart(f.request(why, operator.TriggerRequest{Job: report, ID: triggered.Request.ID})) // a repeated request
		want = append(want, "kim: "+why)
	}
	a.stop()
	b.stop()

	var got []string
	for _, r := range f.runs.all() {
		if r.Manual && r.Attempt == 1 { // the shutdown may hand the last run over
			got = append(got, r.By)
		}
	}
	if !slices.Equal(got, want) {
		f.Errorf("manual runs = %q, want %q", got, want)
	}
}

func triggerInJitterWindow(f *fixture) { checkTriggerKeepsSlot(f, 20*time.Second, 0) }

func triggerWithClockBehind(f *fixture) { checkTriggerKeepsSlot(f, core.Disabled, 4*time.Second) }

// checkTriggerKeepsSlot triggers a job when a slot is due by the store's clock and the instance has
// not claimed it yet. Both runs must start.
func checkTriggerKeepsSlot(f *fixture, jitter, clockBehind time.Duration) {
	slot := time.Now().Add(3 * time.Second).UnixMilli()
	// With OverlapSkip, a stall could make the manual run last until the slot and skip it.
	job := core.Job{Name: report, Schedule: nightly(slot), Timing: core.Timing{Jitter: jitter, Overlap: core.OverlapAllow}}
	f.startWithClock("a", func() time.Time { return time.Now().Add(-clockBehind) }, job, frequentSweeps)

	f.awaitTime(slot)
	f.trigger("now")
	await.Until(f, "the slot to run or be skipped", func() bool { return len(f.runs.all())+len(eventsOf[core.Skipped](f)) >= 2 })

	runs := f.runs.all()
	slotRan := slices.ContainsFunc(runs, func(r core.Run) bool { return r.Slot == slot })
	if len(runs) != 2 || !slotRan {
		f.Errorf("runs = %+v, skipped = %+v; want the scheduled run and the manual run", runs, eventsOf[core.Skipped](f))
	}
}

// triggerKeepsMaxAttempts checks that MaxAttempts applies to a manual run: after its instance is killed,
// the first run gets no attempt #2.
func triggerKeepsMaxAttempts(f *fixture) {
	job := core.Job{Name: report, Schedule: nightly(), Handler: untilCancelled, Timing: core.Timing{
		MaxAttempts: 1, Lease: 20 * time.Second, Heartbeat: 2 * time.Second, StopTimeout: time.Second,
	}}
	a := f.start("a", job, frequentSweeps)
	f.trigger("first")

	// No takeover is sent for a lease that was never renewed, and the second run would close the first.
	await.Until(f, "the lease to be renewed", func() bool {
		runs := await.Answer(f, f.store.Unfinished, store.UnfinishedRequest{Jobs: []string{report}}).Runs
		return runs[0].End-int64(runs[0].Token) > (job.Timing.Lease + job.Timing.Heartbeat/2).Milliseconds()
	})
	a.kill()

	job.Handler = nil
	f.start("b", job)
	f.trigger("second")
	f.wantRuns("kim: first #1", "kim: second #1")
}

func triggeredRunIsManual(f *fixture) {
	f.start("a", core.Job{Name: report, Schedule: nightly()})
	run := f.trigger("new prices")
	if !run.Manual || run.Rerun {
		f.Errorf("Manual = %v and Rerun = %v, want only Manual", run.Manual, run.Rerun)
	}
	if run.Attempt != 1 {
		f.Errorf("Attempt = %d, want 1", run.Attempt)
	}
	if run.Reason == store.ReasonTakeover {
		f.Errorf("Reason = %v, want any other", run.Reason)
	}

	await.Until(f, "the run to succeed", func() bool { return len(eventsOf[core.Succeeded](f)) > 0 })
	if started := eventsOf[core.Started](f); len(started) != 1 || started[0].Run != run { // metrics count these events
		f.Errorf("Started events = %+v, want one for %+v", started, run)
	}

	describesRun := func(line string) bool {
		return strings.Contains(line, "attempt=1") &&
			strings.Contains(line, "reason=manual") &&
			strings.Contains(line, "kim: new prices")
	}
	if !slices.ContainsFunc(f.log.all(), describesRun) {
		f.Error("no log line has attempt=1, reason=manual, the requester and the reason")
	}

	h := f.history()
	if len(h) != 1 {
		f.Fatalf("history = %+v, want one attempt", h)
	}
	if !h[0].ByHand {
		f.Error("recorded ByHand = false, want true")
	}
	if h[0].Attempt != 1 {
		f.Errorf("recorded Attempt = %d, want 1", h[0].Attempt)
	}
	if !strings.Contains(h[0].Instance, "kim: new prices") {
		f.Errorf("recorded Instance = %q, want the requester and the reason in it", h[0].Instance)
	}
}

func rerunSeesItsSlot(f *fixture) {
	slot := f.passSlot()
	f.start("a", core.Job{Name: report, Schedule: nightly(slot), Handler: func(_ context.Context, run core.Run) error {
		if !run.Rerun {
			return errors.New("the database is down")
		}
		return nil
	}})
	await.Until(f, "the run to fail", func() bool { return len(eventsOf[core.Failed](f)) > 0 })

	run := f.awaitStart(f.request("again", operator.TriggerRequest{Job: report, Rerun: slot}))
	if !run.Rerun || run.Slot != slot || run.ScheduledAt.UnixMilli() != slot {
		f.Errorf("the handler received %+v, want a re-run of slot %d", run, slot)
	}
	f.wantRuns("catch-up #1", "kim: again #1")
}
