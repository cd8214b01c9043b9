package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// when returns the requests if the condition holds, and otherwise none.
func when(condition bool, requests ...hostprog.OperatorRequest) []hostprog.OperatorRequest {
	return pick(condition, requests, nil)
}

// threeSlots returns a job with slots at +0s, +10s and +20s.
func threeSlots(takes time.Duration) []hostprog.Job {
	return []hostprog.Job{{Name: job, Every: 10 * time.Second, Count: 3, Takes: takes, Overlap: "skip"}}
}

func pausedDuringRun() *Scenario {
	return &Scenario{
		ID:    19,
		Name:  "paused-during-run",
		Title: "A job is paused for a while during its run, and the pausing instance dies",
		Jobs:  func(Timing) []hostprog.Job { return threeSlots(6 * time.Second) },
		Host: withRequests(func(lane string, firstSlot int64) []hostprog.OperatorRequest {
			return when(lane == "D", hostprog.OperatorRequest{At: firstSlot + 3000, What: "pause", Job: job, For: 10 * time.Second})
		}),
		Script: func(Timing) []Step {
			return script(
				startBefore("A", "B", "C", "D"),
				awaitRun(job, 1, "runner"),
				awaitRequests(1),
				kill("D"),
				awaitSlot("succeeded", job, lastSlot),
			)
		},
		Lease: []Expectation{
			skips(job, "+10s", "paused"),
			history(job, firstAttemptRow+"success", lastSlot+" #1 scheduled success"),
			logMatches(job), nothingOpen(),
		},
		pauses: true,
	}
}

// setPause returns a step that pauses the job until the given time, or resumes it if until is 0.
func setPause(description string, until int64) Step {
	return Step{Says: description + " the job", Do: func(p *Play) error {
		p.recordAct("store", description)
		return p.retryCall(func(ctx context.Context) error {
			_, err := store.SetPause(ctx, p.probe, store.PauseRequest{Job: job, Until: until, By: "operator", Why: "a play"})
			return err
		})
	}}
}

func pause() Step  { return setPause("pause", store.Forever) }
func resume() Step { return setPause("resume", 0) }

func twoPause() *Scenario {
	return &Scenario{
		ID:    20,
		Name:  "two-pause",
		Title: "Two people pause a job at once, and all instances restart meanwhile",
		Jobs:  func(Timing) []hostprog.Job { return threeSlots(time.Second) },
		Host: withRequests(func(lane string, firstSlot int64) []hostprog.OperatorRequest {
			return when(lane != "C", hostprog.OperatorRequest{At: firstSlot + 4000, What: "pause", Job: job})
		}),
		Script: func(Timing) []Step {
			return script(
				startBefore("A", "B", "C"),
				awaitRecorded(job),
				awaitRequests(2),
				stopAll(),
				start("A", "B", "C"),
				at(13*time.Second),
				resume(),
				requireBefore(19*time.Second),
				awaitSlot("succeeded", job, lastSlot),
			)
		},
		Lease: []Expectation{
			history(job, firstAttemptRow+"success", lastSlot+" #1 scheduled success"),
			logMatches(job), nothingOpen(),
		},
		pauses: true,
	}
}

func runNowPaused() *Scenario {
	return &Scenario{
		ID:    21,
		Name:  "run-now-paused",
		Title: "A paused job is run manually, and its holder dies",
		Jobs: func(t Timing) []hostprog.Job {
			return []hostprog.Job{{Name: job, Every: 5 * t.Lease, Count: 2, Takes: t.Lease + 2*t.Heartbeat, Overlap: "skip"}}
		},
		Host: withRequests(func(lane string, firstSlot int64) []hostprog.OperatorRequest {
			return when(lane == "A", hostprog.OperatorRequest{At: firstSlot - 1000, What: "run-now", Job: job, Slot: firstSlot - 1000})
		}),
		Script: func(t Timing) []Step {
			return script(
				pause(),
				startEarly(time.Second, "A", "B", "C"),
				awaitRun(job, 1, "runner"),
				after(2*t.Heartbeat),
				kill("runner"),
				awaitRun(job, 2, "backup"),
				awaitLine("backup", "succeeded", job),
				awaitSlot("skipped", job, lastSlot),
				after(2*time.Second),
			)
		},
		Lease: []Expectation{
			takenOverAfter("kill -9"),
			neverEarly(),
			history(job, "-1s #1 scheduled interrupted", "-1s #2 takeover success"),
			skips(job, lastSlot, "paused"),
			logMatches(job), nothingOpen(),
		},
		pauses: true,
	}
}

func twoTriggers() *Scenario {
	expect := []Expectation{
		{Says: "both trigger requests succeed", Check: func(r *Record) (string, error) {
			requests := r.events("asked", job)
			for _, l := range requests {
				if l.Error != "" {
					return "", fmt.Errorf("the request on %s failed: %s", l.Instance, l.Error)
				}
			}

			if len(requests) != 2 {
				return "", fmt.Errorf("%d trigger requests returned; want 2", len(requests))
			}
			return fmt.Sprintf("%.2f s apart", requests[1].At.Sub(requests[0].At).Seconds()), nil
		}},
		starts(job, 1),
		history(job, "+1s #1 scheduled success"),
		logMatches(job),
	}

	return &Scenario{
		ID:    22,
		Name:  "two-clicks",
		Title: "Two requests, 300 ms apart and on two instances, trigger a short job manually",
		Jobs: func(Timing) []hostprog.Job {
			return []hostprog.Job{{
				Name:    job,
				Every:   time.Hour,
				First:   time.Hour.Milliseconds(),
				Count:   1,
				Takes:   50 * time.Millisecond,
				Overlap: "skip",
			}}
		},
		Host: withRequests(func(lane string, firstSlot int64) []hostprog.OperatorRequest {
			// The only scheduled slot is an hour after time zero. Both requests name the slot +1s.
			zero := firstSlot - time.Hour.Milliseconds()
			slot := zero + 1000
			delay := pick[int64](lane == "B", 300, 0)
			return []hostprog.OperatorRequest{{At: slot + delay, What: "run-now", Job: job, Slot: slot}}
		}),
		Script:    func(Timing) []Step { return script(startBefore("A", "B"), awaitRequests(2), awaitRecorded(job)) },
		Lease:     append(slices.Clone(expect), nothingOpen()),
		ClaimOnly: expect,
	}
}

// withRequests returns a Scenario.Host function that schedules operator requests on each instance,
// at times relative to the job's first slot, in milliseconds. A restarted instance gets no requests.
// Instance D only sends requests and has no jobs.
func withRequests(requestsFor func(lane string, firstSlot int64) []hostprog.OperatorRequest) func(string, *hostprog.Config, Timing) {
	return func(lane string, c *hostprog.Config, _ Timing) {
		isRestarted := strings.Contains(c.Name, ".") // as in "A.2"
		if !isRestarted {
			c.Asks = requestsFor(lane, c.Jobs[0].First)
		}
		if lane == "D" {
			c.Jobs = nil
		}
	}
}

// awaitRequests waits until n operator requests have returned. It fails if one returns an error.
func awaitRequests(n int) Step {
	return Step{Says: fmt.Sprintf("wait until %d operator requests have returned", n), Do: func(p *Play) error {
		seen := 0
		isLastOrFailed := func(l hostprog.Line) bool {
			if l.What == "asked" {
				seen++
			}
			failed := l.What == "asked" && l.Error != ""
			return seen == n || failed
		}

		timeout := max(time.Until(p.rec.Zero), 0) + 2*stepTimeout
		l, err := p.await(timeout, nil, isLastOrFailed)
		if err == nil && l.Error != "" {
			err = errors.New(l.Error)
		}
		return err
	}}
}
