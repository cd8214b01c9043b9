package lifetest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

const jobName = "report"

// life is a life that is being played.
type life struct {
	t *testing.T

	// mu guards the other fields. The test's goroutine holds it except in letRun, so handlers
	// never see a step that is half done.
	mu sync.Mutex
	facts
	outcome

	random      *rand.Rand // draws the seeds of the instances
	store       *model.Store
	isStoreDown bool
	instances   []*instance
	started     int           // how many instances have started
	grace       time.Duration // of the instances
	previous    core.Schedule // the schedule before the last rollout
	behaviour   string        // of the handler: succeed, fail, hang or die
	takes       time.Duration // how long the handler runs, unless it hangs

	admin      *core.Scheduler // has no job, and serves the page
	page       http.Handler
	comparedAt time.Time
	lastCauses map[view]cause // at comparedAt; empty after an action
}

// outcome is the result of a life.
type outcome struct {
	played        []string            // the steps so far
	disagreements map[string][]string // for each kind that is not exempt, the steps that first led to it
	exempted      map[string]bool     // the names of the exemptions that applied
	trace         []string            // the steps, the handler's calls and the changes of the views
}

// play plays the steps. The seed fixes the jitter.
func play(t *testing.T, seed uint64, steps []string) outcome {
	var result outcome
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(50*time.Minute + 30*time.Second)
		l := &life{
			t:          t,
			random:     rand.New(rand.NewPCG(seed, 1)),
			store:      model.New(model.Options{}),
			behaviour:  "succeed",
			takes:      time.Second,
			lastCauses: map[view]cause{},
		}
		l.disagreements = map[string][]string{}
		l.exempted = map[string]bool{}
		l.edited = core.Job{Name: jobName, Schedule: core.Every(time.Hour)}
		l.previous = l.edited.Schedule
		l.slotsUntil = time.Now().Truncate(time.Minute)
		l.recordService()

		l.mu.Lock()
		defer l.mu.Unlock()
		for _, step := range steps {
			l.played = append(l.played, step)
			l.tracef("step: %s", step)
			l.playStep(step)
		}
		l.compareJobPage()

		result = l.outcome
		l.changeFleet("blackout", 0)
	})
	return result
}

// playStep plays a step, which is a verb with an optional argument. Most steps take no time.
func (l *life) playStep(step string) {
	verb, argument, _ := strings.Cut(step, " ")
	d, _ := time.ParseDuration(argument) // 0 for the steps that have no duration

	switch verb {
	case "claim-only": // must precede the first instance, like the next two steps
		l.store = model.New(model.Options{ClaimOnly: &model.ClaimOnly{}})
		l.isClaimOnly = true
	case "max-runs": // an instance runs one handler at a time
		l.maxRuns = 1
	case "grace":
		l.grace = d
	case "succeed", "fail", "hang", "die": // "die" crashes the handler's instance
		l.behaviour = verb
	case "takes":
		l.takes = d
	case "wait":
		l.wait(d)
	case "slot": // waits until d after the next slot; d may be negative
		l.waitForSlot(d)
	case "skip": // a wait without comparisons, which is cheap enough for days
		for range d / time.Minute {
			l.passMinute()
		}
		clear(l.lastCauses)
	case "up", "ensure", "deploy", "canary", "reload", "remove", "down", "crash", "crash-one", "blackout", "busy":
		l.act(func() { l.changeFleet(verb, d) })
	case "store-down", "store-hangs", "cut-one", "store-up":
		l.act(func() { l.changeNetwork(verb) })
	case "trigger", "rerun", "rerun-missed", "stop", "close", "close-slot", "pause", "pause-all", "resume", "forget":
		if !l.isClaimOnly && !l.isStoreDown && l.started > 0 { // a claim-only store has no operator control
			l.act(func() { l.operate(verb, d) })
		}
	default:
		l.editJob(verb, argument, d)
	}
}

// editJob changes the job's source code. The instances get the change with the next rollout.
func (l *life) editJob(verb, argument string, d time.Duration) {
	job := &l.edited
	switch verb {
	case "every":
		job.Schedule = core.Every(d)
	case "once":
		job.Schedule = core.At(time.Now().Add(d).Truncate(time.Minute))
	case "revert":
		job.Schedule = l.previous
	case "start":
		job.Start = time.Now().Add(d)
		job.End = time.Time{}
	case "end":
		job.Start = time.Time{}
		job.End = time.Now().Add(d)
	case "no-limits":
		job.Start = time.Time{}
		job.End = time.Time{}
	case "timeout":
		job.Timeout = d
	case "overlap":
		job.Timing.Overlap = core.OverlapAllow
	case "retry":
		job.Timing.RetryFor = d
	case "one-attempt":
		job.Timing.MaxAttempts = 1
	case "catch-up":
		job.Timing.CatchUp = d
	case "no-catch-up":
		job.Timing.CatchUp = core.Disabled
	case "history":
		size, err := strconv.Atoi(argument)
		l.must(err)
		job.Timing.HistorySize = size
	default:
		l.t.Fatalf("unknown step %q; see playStep", verb)
	}
}

// act performs an action, which may end a cause.
func (l *life) act(action func()) {
	clear(l.lastCauses)
	action()
	clear(l.lastCauses) // a deploy includes a wait
}

// wait lets d pass. A wait of whole minutes ends in the middle of a minute.
func (l *life) wait(d time.Duration) {
	if d%time.Minute != 0 {
		l.waitUntil(time.Now().Add(d))
		return
	}
	l.passMinutes(int(d / time.Minute))
}

func (l *life) waitForSlot(offset time.Duration) {
	if l.job.Schedule == nil {
		return
	}

	next := l.job.Schedule.Next(time.Now().Add(max(-offset, 0)))
	l.waitUntil(latest(next, time.Now()).Add(offset))
}

func (l *life) waitUntil(t time.Time) {
	firstMiddle := time.Now().Truncate(time.Minute).Add(90 * time.Second)
	if !t.Before(firstMiddle) {
		l.passMinutes(1 + int(t.Sub(firstMiddle)/time.Minute))
	}
	l.sleep(time.Until(t))
}

// passMinutes lets n minutes pass, and compares the views with the rules. That is most of a life's cost,
// so it happens in each of the first ten minutes, and then in every seventh, which divides no schedule.
func (l *life) passMinutes(n int) {
	for minute := 1; minute <= n; minute++ {
		l.passMinute()
		if minute <= 10 || minute%7 == 0 {
			l.compareViews()
		}
		l.restartCrashed()
	}
}

// passMinute advances to the middle of the next minute. Slots are at full minutes, so by then a
// slot's run has started.
func (l *life) passMinute() {
	l.sleep(time.Until(time.Now().Truncate(time.Minute).Add(90 * time.Second)))
	l.recordHosting(l.isHosted() && !l.instances[0].isCutOff.Load())
	l.recordLateResults()
	l.verifyProgress()
}

func (l *life) sleep(d time.Duration) { l.letRun(func() { time.Sleep(d) }) }

// letRun calls f, which may block, while the handlers can run. It returns when all instances are idle.
func (l *life) letRun(f func()) {
	l.recordService()
	l.mu.Unlock()
	f()
	synctest.Wait()
	l.mu.Lock()
	l.recordSlots(time.Now())
}

func clock(t time.Time) string { return t.UTC().Format("15:04") }

func (l *life) tracef(format string, args ...any) {
	l.trace = append(l.trace, time.Now().UTC().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

func (l *life) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatalf("life %q: %v", formatLife(l.played), err)
	}
}
