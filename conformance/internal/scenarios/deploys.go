package scenarios

import (
	"cmp"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// newLeaseFactor is the ratio of the new version's lease to the old one's in the rolling deploy.
const newLeaseFactor = 3

// rollingDeploy runs the old version as A and the new version, with a longer lease, as B. A lease
// must last as long as its holder requested, whatever the other instance's setting.
func rollingDeploy() *Scenario {
	newLease := func(t Timing) time.Duration { return newLeaseFactor * t.Lease }
	newTakeover := func(t Timing) time.Duration { return newLease(t) + 2*t.Heartbeat }

	return &Scenario{
		ID:    17,
		Name:  "rolling-deploy",
		Title: "A rolling deploy with another lease setting",
		Jobs:  func(t Timing) []hostprog.Job { return once(2*newLease(t) + 2*t.Lease) },
		Host: func(lane string, c *hostprog.Config, t Timing) {
			if lane == "B" {
				c.Lease = newLease(t)
			}
		},
		Script: func(t Timing) []Step {
			return script(
				startBefore("A"),
				awaitRun(job, 1, "old"),
				start("B"),
				after(3*t.Heartbeat),
				kill("old"),
				awaitRun(job, 2, "new"),
				start("A"),
				after(3*t.Heartbeat),
				kill("new"),
				awaitRun(job, 3, "old again"),
			)
		},
		Lease: []Expectation{
			startedWithin(job, 2, "kill -9", Timing.takeover, "the old lease + 2 heartbeats"),
			startedWithin(job, 3, "kill -9", newTakeover, "the new lease + 2 heartbeats"),
			neverEarly(),
			logMatches(job),
		},
	}
}

// manyJobs is the number of jobs that are due at the same time.
const manyJobs = 100

func hundredJobs() *Scenario {
	const jitter = time.Second
	name := func(i int) string { return fmt.Sprintf("job %02d", i) }
	expect := []Expectation{
		{Says: "each job runs once", Check: func(r *Record) (string, error) {
			for i := range manyJobs {
				if _, err := history(name(i), firstAttemptRow+"success").adaptTo(r).Check(r); err != nil {
					return "", err
				}
			}
			return fmt.Sprintf("%d runs", len(r.runs(""))), nil
		}},
		{Says: "the runs are spread over the instances: none has more than 90%", Check: func(r *Record) (string, error) {
			runsBy := map[string]int{}
			var firstStart, lastStart time.Time
			for _, s := range r.runs("") {
				runsBy[s.Instance]++
				firstStart = cmp.Or(firstStart, s.At)
				lastStart = s.At
			}

			// If the machine is so slow that the jitter has elapsed, the first instance to wake
			// wins every claim.
			if late := firstStart.Sub(r.Zero); late > jitter/3 {
				return "", fmt.Errorf("%w: the first run began %.2f s after the slot", errTooSlow, late.Seconds())
			}

			figure := fmt.Sprintf("A %d, B %d, C %d; the last began %.2f s after the slot",
				runsBy["A"], runsBy["B"], runsBy["C"], lastStart.Sub(r.Zero).Seconds())
			if maxRuns := max(runsBy["A"], runsBy["B"], runsBy["C"]); maxRuns > manyJobs*9/10 {
				return figure, fmt.Errorf("one instance ran %d jobs", maxRuns)
			}
			return figure, nil
		}},
	}

	return &Scenario{
		ID:    18,
		Name:  "hundred-jobs",
		Title: "A hundred jobs are due in one second, on three instances",
		Jobs: func(Timing) []hostprog.Job {
			var jobs []hostprog.Job
			for i := range manyJobs {
				jobs = append(jobs, hostprog.Job{Name: name(i), Every: time.Hour, Count: 1, Takes: time.Second, Overlap: "skip"})
			}
			return jobs
		},
		// The jitter spreads the runs. Use core's default lease, because a store that is slow to
		// process 100 claims should not fail this scenario.
		Host: func(_ string, c *hostprog.Config, _ Timing) {
			c.Jitter = jitter
			c.Lease = 0
			c.Heartbeat = 0
		},
		Script: func(Timing) []Step {
			isSuccess := func(l hostprog.Line) bool { return l.What == "succeeded" }
			return script(startBefore("A", "B", "C"), awaitTimes(manyJobs, "100 runs have succeeded", isSuccess))
		},
		Lease:     expect,
		ClaimOnly: expect,
	}
}
