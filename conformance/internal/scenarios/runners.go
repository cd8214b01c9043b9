package scenarios

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// job is the job name that most scenarios use.
const job = "report"

// once returns the default job with a single slot at time zero.
func once(takes time.Duration) []hostprog.Job {
	return []hostprog.Job{{Name: job, Every: time.Hour, Count: 1, Takes: takes, Overlap: "skip"}}
}

// The beginnings of expected history rows: slot, attempt and reason. A scenario appends the status;
// see [Record.rows].
const (
	firstAttemptRow = "+0s #1 scheduled "
	takeoverRow     = "+0s #2 takeover "
	catchUpRow      = lastSlot + " #1 catch-up "
)

func longerThanInterval() *Scenario {
	const takes, every = 7 * time.Second, 3 * time.Second
	allSlotsRan := func(job string) Expectation {
		return history(job, "+0s #1 scheduled success", "+3s #1 scheduled success", "+6s #1 scheduled success", "+9s #1 scheduled success")
	}

	return &Scenario{
		ID:    1,
		Name:  "longer-than-interval",
		Title: "A job runs longer than its interval",
		Jobs: func(Timing) []hostprog.Job {
			return []hostprog.Job{
				{Name: job, Every: every, Count: 4, Takes: takes, Overlap: "skip"},
				{Name: "copies", Every: every, Count: 4, Takes: takes, Overlap: "allow"},
			}
		},
		Script: func(Timing) []Step {
			return script(startBefore("A", "B", "C"), awaitSlot("succeeded", job, "+9s"), awaitSlot("succeeded", "copies", "+9s"))
		},
		Lease: append(
			forJob(job,
				oneAtATime(job),
				skips(job, "+3s", "overlap"),
				skips(job, "+6s", "overlap"),
				history(job, "+0s #1 scheduled success", "+9s #1 scheduled success"),
				logMatches(job)),
			forJob("copies",
				runsConcurrently("copies", 2),
				allSlotsRan("copies"))...),
		ClaimOnly: forJob(job, runsConcurrently(job, 2), allSlotsRan(job), logMatches(job), neverEmits("skipped", job, "no slot is skipped")),
	}
}

func runnerKilled() *Scenario {
	return &Scenario{
		ID:    2,
		Name:  "runner-killed",
		Title: "The holder is killed",
		Jobs:  func(t Timing) []hostprog.Job { return once(t.Lease) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				kill("runner"),
				on(store.KindLease, awaitLine("", "succeeded", job)),
				on(store.KindClaimOnly, after(t.takeoverWait())),
			)
		},
		Lease:     ranAgain(takenOverAfter("kill -9")),
		ClaimOnly: ranOnce("running"),
	}
}

func runnerFrozen() *Scenario {
	isRefused := func(l hostprog.Line) bool { return l.Answer == "lost" }
	return &Scenario{
		ID:    3,
		Name:  "runner-frozen",
		Title: "The holder freezes past its lease",
		Jobs:  func(t Timing) []hostprog.Job { return once(2*t.Lease + 12*t.Heartbeat) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				on(store.KindLease, awaitRenewed(job, 3)),
				on(store.KindClaimOnly, after(3*t.Heartbeat)),
				freeze("runner"),
				on(store.KindLease, awaitRun(job, 2, "backup"), after(2*t.Heartbeat)),
				on(store.KindClaimOnly, after(t.Lease+2*t.Heartbeat)),
				thaw("runner"),
				on(store.KindLease, awaitLine("runner", "lost", job), staleFinish(job, 1, "finish")),
				awaitLine("", "succeeded", job),
			)
		},
		Lease: ranAgain(
			takenOverAfter("SIGSTOP"),
			emits("runner", "heartbeat", job, "on waking, the old holder's heartbeat is refused", isRefused),
			emits("runner", "lost", job, "the old holder reports that the run is lost", nil),
			emits("runner", "cancelled", job, "its handler's context is cancelled with the cause core.ErrLost", causeIs(core.ErrLost)),
			staleFinishRefused("finish", "its finish is refused")),
		ClaimOnly: ranOnce("success", neverEmits("lost", job, "no instance reports a lost run")),
	}
}

func anotherRestarts() *Scenario {
	return &Scenario{
		ID:    4,
		Name:  "another-restarts",
		Title: "Another instance restarts",
		Jobs:  func(t Timing) []hostprog.Job { return once(t.Lease + 6*time.Second) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				assignOther("other", "runner"),
				after(t.Heartbeat),
				stop("other"),
				awaitRoleExit("other"),
				restart("other"),
				on(store.KindLease, awaitLine("other", "backup", job)),
				awaitLine("runner", "succeeded", job),
			)
		},
		Lease:     ranOnce("success", emits("other", "backup", job, "the restarted instance becomes a standby", nil), nothingOpen()),
		ClaimOnly: ranOnce("success"),
	}
}

func runnerStops() *Scenario {
	// The job must outlast the time that core gives a run on a claim-only store.
	const finalGrace = 3 * time.Second

	return &Scenario{
		ID:    5,
		Name:  "runner-stops",
		Title: "The holder stops gracefully",
		Jobs:  func(t Timing) []hostprog.Job { return once(t.Lease + finalGrace) },
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				stop("runner"),
				on(store.KindLease, awaitRun(job, 2, "backup"), countAttempts("counted"), awaitLine("", "succeeded", job)),
				on(store.KindClaimOnly, after(t.takeoverWait())),
			)
		},
		Lease: []Expectation{
			emits("runner", "cancelled", job, "its handler's context is cancelled with the cause core.ErrStopped", causeIs(core.ErrStopped)),
			emits("runner", "interrupted", job, "the holder hands the run over", func(l hostprog.Line) bool { return l.Handed }),
			startedWithin(job, 2, "SIGTERM", func(t Timing) time.Duration { return 2 * t.Heartbeat }, "2 heartbeats"),
			probed("counted", "attempt 2, 1 counted", "the attempt that was handed over does not count"),
			history(job, firstAttemptRow+"interrupted, handed over", takeoverRow+"success"),
			logMatches(job),
			nothingOpen(),
		},
		ClaimOnly: ranOnce("interrupted",
			emits("runner", "interrupted", job, "the run is recorded as interrupted", func(l hostprog.Line) bool { return !l.Handed })),
	}
}

// allRestart restarts all instances twice during a run. After the first restart they are back
// before the next slot and take the run over. After the second they are back after the next slot,
// and start that slot instead.
func allRestart() *Scenario {
	next := func(t Timing) time.Duration { return 2*t.Lease + 4*t.Heartbeat } // leaves time for a takeover before the next slot
	return &Scenario{
		ID:    6,
		Name:  "all-restart",
		Title: "All instances restart during a run",
		Jobs: func(t Timing) []hostprog.Job {
			return []hostprog.Job{{Name: job, Every: next(t), Count: 2, Takes: t.Lease, Overlap: "skip"}}
		},
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(3*t.Heartbeat),
				killAll(),
				after(2*t.Heartbeat),
				start("A"),
				on(store.KindLease, awaitLine("", "backup", job), start("B", "C"), awaitRun(job, 2, "backup"), after(2*t.Heartbeat)),
				on(store.KindClaimOnly, start("B", "C"), after(t.Lease)),
				stopAll(),
				requireBefore(next(t)),
				at(next(t)+time.Second),
				start("A", "B", "C"),
				on(store.KindLease, awaitSlot("succeeded", job, lastSlot)),
				on(store.KindClaimOnly, after(t.takeoverWait())),
			)
		},
		Lease: []Expectation{
			takenOverAfter("kill -9"),
			{Says: "an instance that restarts before the lease expires becomes a standby", Check: watchedAfterRestart},
			neverEarly(),
			history(job, firstAttemptRow+"interrupted", takeoverRow+"interrupted, handed over", catchUpRow+"success"),
			logMatches(job),
			nothingOpen(),
		},
		ClaimOnly: ranOnce("running"),
	}
}

// allDown kills all instances and restarts them after a later slot of each job was due. At the
// kill, one job has finished its run, one is mid-run, and one is in its last allowed attempt.
func allDown() *Scenario {
	const cut, cutLast = "cut short", "last attempt"
	lastSlotAt := func(t Timing) time.Duration { return 2 * t.Lease } // all leases have expired by then
	jobs := []string{job, cut, cutLast}

	scenario := &Scenario{
		ID:    7,
		Name:  "all-down",
		Title: "All instances are down when a run is due",
		Jobs: func(t Timing) []hostprog.Job {
			return []hostprog.Job{
				{Name: job, Every: lastSlotAt(t) / 2, Count: 3, Takes: 500 * time.Millisecond, Overlap: "skip"},
				{Name: cut, Every: lastSlotAt(t), Count: 2, Takes: t.Lease, Overlap: "skip"},
				{Name: cutLast, Every: lastSlotAt(t), Count: 2, Takes: t.Lease, Overlap: "skip", Attempts: 1},
			}
		},
		Script: func(t Timing) []Step {
			steps := script(
				startBefore("A", "B", "C"),
				awaitLine("", "succeeded", job),
				awaitLine("", "started", cut),
				awaitLine("", "started", cutLast),
				killAll(),
				requireBefore(t.Lease),
				at(lastSlotAt(t)+time.Second),
				start("A", "B", "C"),
			)
			for _, j := range jobs {
				steps = append(steps, on(store.KindLease, awaitSlot("succeeded", j, lastSlot))...)
			}
			return append(steps, on(store.KindClaimOnly, after(t.takeoverWait()))...)
		},
	}

	for _, j := range jobs {
		leaseStatus, claimOnlyStatus := "interrupted", "running"
		if j == job {
			leaseStatus, claimOnlyStatus = "success", "success"
		}
		scenario.Lease = append(scenario.Lease, forJob(j, history(j, firstAttemptRow+leaseStatus, catchUpRow+"success"), logMatches(j))...)
		scenario.ClaimOnly = append(scenario.ClaimOnly, forJob(j, history(j, firstAttemptRow+claimOnlyStatus), logMatches(j))...)
	}
	scenario.Lease = append(scenario.Lease, nothingOpen())
	return scenario
}

func dayMissed() *Scenario {
	const day = 24 * 60
	return &Scenario{
		ID:    15,
		Name:  "day-missed",
		Title: "A job of every minute was down for 24 hours",
		Jobs: func(Timing) []hostprog.Job {
			// The last slot is five seconds before time zero, before any instance starts.
			return []hostprog.Job{{
				Name:    job,
				Every:   time.Minute,
				First:   -(day*time.Minute + 5*time.Second).Milliseconds(),
				Count:   day + 1,
				Takes:   time.Second,
				Overlap: "skip",
			}}
		},
		Script: func(t Timing) []Step {
			return script(
				ranADayAgo(),
				start("A", "B", "C"),
				on(store.KindLease, awaitLine("", "succeeded", job)),
				after(t.Lease),
			)
		},
		Lease: []Expectation{
			history(job, "-86405s #1 scheduled success", "-5s #1 catch-up success"),
			starts(job, 1), nothingOpen(),
		},
		ClaimOnly: []Expectation{starts(job, 0)},
	}
}

// ranADayAgo records a successful run for the first slot, so that all later slots count as missed.
func ranADayAgo() Step {
	return Step{Says: "record a successful run a day ago", Kind: store.KindLease, Do: func(p *Play) error {
		j := p.rec.Jobs[0]
		ans, err := p.probe.Claim(p.ctx, store.ClaimRequest{
			Job:         j.Name,
			Slot:        j.First,
			ID:          store.NewClaimID(),
			Instance:    "yesterday",
			Reason:      store.ReasonScheduled,
			Lease:       time.Second,
			MaxLate:     48 * time.Hour,
			Overlap:     store.OverlapSkip,
			MaxAttempts: 3,
			HistorySize: 100,
		})
		if err != nil {
			return err
		}
		if ans.Verdict != store.VerdictWon {
			return fmt.Errorf("the claim of the day-old slot returned %v; want won", ans.Verdict)
		}

		_, err = p.probe.Finish(p.ctx, store.FinishRequest{Job: j.Name, Slot: j.First, Token: ans.Token, Outcome: store.OutcomeSuccess})
		return err
	}}
}

func ignoresContext() *Scenario {
	bound := func(t Timing) time.Duration { return t.Stop + t.takeover() }
	return &Scenario{
		ID:    16,
		Name:  "ignores-context",
		Title: "A handler ignores its context when its instance stops",
		Jobs: func(t Timing) []hostprog.Job {
			jobs := once(2*t.Lease + t.Stop)
			jobs[0].Ignores = true
			return jobs
		},
		Script: func(t Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(2*t.Heartbeat),
				stop("runner"),
				awaitRoleExit("runner"),
				on(store.KindLease, awaitRun(job, 2, "backup"), awaitLine("", "succeeded", job)),
				on(store.KindClaimOnly, after(t.takeoverWait())),
			)
		},
		Lease: ranAgain(
			emits("runner", "stuck", job, "after the stop timeout the event Stuck names the run", nil),
			startedWithin(job, 2, "SIGTERM", bound, "stop timeout + lease + 2 heartbeats")),
		ClaimOnly: ranOnce("running", emits("runner", "stuck", job, "after the stop timeout the event Stuck names the run", nil)),
	}
}
