package scenarios

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// cutOff returns a scenario that stalls the holder's link to the store for longer than its lease.
// If cancels is true, the job's handler is cancelled as soon as the lease is unconfirmed.
func cutOff(id int, name, title string, cancels bool) *Scenario {
	s := &Scenario{
		ID:     id,
		Name:   name,
		Title:  title,
		Breaks: BreaksLink,
		Jobs: func(t Timing) []hostprog.Job {
			jobs := once(2*t.Lease + 12*t.Heartbeat)
			jobs[0].Cancels = cancels
			return jobs
		},
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				cut("runner"),
				on(store.KindLease, awaitRun(job, 2, "backup"), after(2*t.Heartbeat)),
				on(store.KindClaimOnly, after(t.Lease+2*t.Heartbeat)),
				restoreLink("runner"),
				on(store.KindLease, awaitRefused("runner", job)),
				awaitLine("", "succeeded", job),
			)
		},
		Lease: ranAgain(
			takenOverAfter("cut"),
			emits("runner", "unconfirmed", job, "the holder reports that its lease expired without a response from the store", nil)),
	}

	if cancels {
		s.Lease = append(s.Lease,
			emits("runner", "cancelled", job, "its handler's context is cancelled with the cause core.ErrUnconfirmed", causeIs(core.ErrUnconfirmed)),
			Expectation{Says: "the old handler is cancelled before the new one starts", Check: cancelledFirst})
	} else {
		s.Lease = append(s.Lease,
			emits("runner", "cancelled", job, "the handler continues until the holder learns that the run is lost", causeIs(core.ErrLost)))
		s.ClaimOnly = ranOnce("success")
	}
	return s
}

// cancelledFirst verifies that with OnUnconfirmed set to Cancel, the old handler is cancelled
// before the new one starts. It allows 100 ms, because the two times are recorded in different
// processes.
func cancelledFirst(r *Record) (string, error) {
	cancelled := r.events("cancelled", job)
	startEvents := r.events("started", job)
	if len(cancelled) == 0 || len(startEvents) < 2 {
		return "", fmt.Errorf("%d handlers were cancelled and %d started; want at least 1 and 2", len(cancelled), len(startEvents))
	}

	by := startEvents[1].At.Sub(cancelled[0].At)
	figure := fmt.Sprintf("%.2f s before", by.Seconds())
	if by < -100*time.Millisecond {
		return figure, fmt.Errorf("the old handler was cancelled %v after the new one started", -by)
	}
	return figure, nil
}

func storeRestarts() *Scenario {
	return &Scenario{
		ID:     10,
		Name:   "store-restarts",
		Title:  "The store restarts during a run",
		Breaks: BreaksStore,
		Jobs:   func(t Timing) []hostprog.Job { return once(2 * t.Lease) },
		// The restart may outlast the run, so give the instance time to keep retrying the finish.
		Host: func(_ string, c *hostprog.Config, _ Timing) { c.Stop = 2 * time.Minute },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				storeDown(),
				after(t.Heartbeat),
				storeUp(),
				awaitRecorded(job),
			)
		},
		// Whether the holder's lease expires depends on how long the server takes to restart.
		Lease: []Expectation{
			{Says: "the run continues, or is taken over if the store was down for longer than the lease", Check: survivesRestart},
			neverEarly(),
			logMatches(job),
			nothingOpen(),
		},
		ClaimOnly: ranOnce("success"),
	}
}

func survivesRestart(r *Record) (string, error) {
	downtime := r.act("up", 1).At.Sub(r.act("down", 1).At)
	figure := fmt.Sprintf("down for %.1f s, %d attempts", downtime.Seconds(), len(r.History[job]))

	// A plugin reconnects with exponential backoff, so the holder may lack a connection for as
	// long again as the store was down, up to the longest delay.
	const maxReconnectDelay = 2 * time.Second
	unreachable := downtime + min(downtime, maxReconnectDelay)
	leaseMayExpire := unreachable > r.Timing.Lease-2*r.Timing.Heartbeat

	rows := r.rows(job)
	continued := len(rows) == 1 && rows[0] == firstAttemptRow+"success"
	takenOver := len(rows) == 2 && rows[0] == firstAttemptRow+"interrupted" && rows[1] == takeoverRow+"success"
	takenOverAfterExpiry := takenOver && leaseMayExpire
	if !continued && !takenOverAfterExpiry {
		return figure, fmt.Errorf("the history is %q", rows)
	}
	return figure, nil
}

func storeDownOverSlot() *Scenario {
	return &Scenario{
		ID:     11,
		Name:   "store-down-over-slot",
		Title:  "The store is down when a run is due, and back within MaxLate",
		Breaks: BreaksStore,
		Lead:   5 * time.Second,
		Jobs:   func(Timing) []hostprog.Job { return once(time.Second) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				storeDown(),
				at(2*time.Second),
				storeUp(),
				awaitLine("", "succeeded", job),
			)
		},
		Lease:     []Expectation{ranAfterOutage(), history(job, firstAttemptRow+"success"), logMatches(job), nothingOpen()},
		ClaimOnly: []Expectation{ranAfterOutage(), history(job, firstAttemptRow+"success"), logMatches(job)},
	}
}

// ranAfterOutage expects the slot to run exactly once, soon after the store is available again.
func ranAfterOutage() Expectation {
	const description = "the slot runs soon after the store is back: claims are retried within a heartbeat"
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		down, up := r.act("down", 1).At, r.act("up", 1).At
		startEvents := r.events("started", job)
		if len(startEvents) != 1 {
			return "", fmt.Errorf("the run was started %d times", len(startEvents))
		}
		if !down.Before(r.Zero) {
			return "", fmt.Errorf("%w: the store went down %v after the slot", errTooSlow, down.Sub(r.Zero))
		}

		// took can be negative, because the server may accept calls before it logs that it is
		// ready. The bound adds five seconds for the plugin to reconnect to the scheduler's retry
		// delay.
		took := startEvents[0].At.Sub(up)
		figure := fmt.Sprintf("at %s, %.2f s after the store recovered", r.since(startEvents[0].At), took.Seconds())
		if limit := r.Timing.Heartbeat + 5*time.Second + r.Timing.Margin; took > limit {
			return figure, fmt.Errorf("the run started %v after the store was back; want at most %v", took, limit)
		}
		return figure, nil
	}}
}

func pluginKilled() *Scenario {
	return &Scenario{
		ID:    12,
		Name:  "plugin-killed",
		Title: "The plugin is killed under a running job",
		Jobs:  func(t Timing) []hostprog.Job { return once(t.Lease + 4*t.Heartbeat) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				killPlugin("runner"),
				awaitLine("runner", "succeeded", job),
			)
		},
		Lease:     ranOnce("success", Expectation{Says: "the host starts the plugin again", Check: pluginAgain}, nothingOpen()),
		ClaimOnly: ranOnce("success", Expectation{Says: "the host starts the plugin again", Check: pluginAgain}),
	}
}

func pluginAgain(r *Record) (string, error) {
	killed := r.act("kill -9 plugin", 1).At
	for _, l := range r.Lines {
		isPluginReady := l.What == "plugin" && l.PID != 0
		if isPluginReady && l.Instance == r.Roles["runner"] && l.At.After(killed) {
			return fmt.Sprintf("after %.2f s", l.At.Sub(killed).Seconds()), nil
		}
	}
	return "", fmt.Errorf("no new plugin was ready after %s", r.since(killed))
}

func causeIs(cause error) func(hostprog.Line) bool {
	return func(l hostprog.Line) bool { return l.Error == cause.Error() }
}
