package lifetest

import (
	"cmp"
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
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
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

	random    *rand.Rand // draws the seeds of the instances
	store     *model.Store
	instances []*instance
	previous  core.Schedule // the schedule before the last rollout
	behaviour string        // of the handler: succeed, fail, hang or die
	takes     time.Duration // how long the handler runs, unless it hangs

	page       http.Handler
	comparedAt time.Time
	lastCauses map[view]cause // at comparedAt; empty after an action
}

// outcome is the result of a life.
type outcome struct {
	played       []string        // the steps up to the disagreement
	disagreement *disagreement   // the first that is not exempt, or nil
	exempted     map[string]bool // the names of the exemptions that applied
	trace        []string        // the steps, the handler's calls and the changes of the causes
}

// play plays the steps until the first disagreement. The seed fixes the jitter.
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
		l.exempted = map[string]bool{}
		l.edited = core.Job{Name: jobName, Schedule: core.Every(time.Hour)}
		l.previous = l.edited.Schedule

		l.mu.Lock()
		defer l.mu.Unlock()
		for _, step := range steps {
			l.played = append(l.played, step)
			l.tracef("step: %s", step)
			l.playStep(step)
			if l.disagreement != nil {
				break
			}
		}
		result = l.outcome
	})
	return result
}

// playStep plays a step, which is a verb with an optional argument.
func (l *life) playStep(step string) {
	verb, argument, _ := strings.Cut(step, " ")
	d, _ := time.ParseDuration(argument) // 0 for the steps that have no duration

	switch verb {
	case "claim-only": // must precede the first instance
		l.store = model.New(model.Options{ClaimOnly: &model.ClaimOnly{}})
		l.isClaimOnly = true
	case "succeed", "fail", "hang", "die": // "die" crashes the handler's instance
		l.behaviour = verb
	case "takes":
		l.takes = d
	case "wait":
		l.wait(d)
	case "skip": // a wait without comparisons, which is cheap enough for days
		for range d / time.Minute {
			l.passMinute()
		}
		clear(l.lastCauses)
	case "up", "deploy", "canary", "reload", "remove", "down", "crash", "blackout":
		l.act(func() { l.changeFleet(verb, d) })
	case "trigger", "rerun", "stop", "pause", "pause-all", "resume", "forget":
		if !l.isClaimOnly { // such a store has no operator control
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

// operate does what an operator does with the anarchon command. A refusal is part of the life.
func (l *life) operate(verb string, d time.Duration) {
	ctx := l.t.Context()
	op := operator.Operator{Store: l.store, Who: "kim"}
	now := time.Now()

	var err error
	switch verb {
	case "trigger", "rerun":
		request := operator.TriggerRequest{Job: jobName, Named: true}
		if verb == "rerun" && len(l.calls) > 0 {
			request.Rerun = l.calls[max(len(l.calls)-2, 0)].Slot
		}
		l.triggeredAt = cmp.Or(l.triggeredAt, now)
		l.letRun(func() { _, _ = operator.Trigger(ctx, op, request, overview.TriggerSchedule) })

	case "stop":
		activity, err := operator.ReadActivity(ctx, l.store, jobName)
		l.must(err)
		l.letRun(func() { op.Stop(ctx, activity) })
		for _, run := range activity.Runs {
			l.recordClosed(run.Token)
		}

	case "pause":
		l.letRun(func() { _, err = op.Pause(ctx, jobName, d) })
		if err == nil {
			l.pausedUntil = now.Add(d)
		}

	case "pause-all":
		if now.Add(d).After(l.allPausedUntil) { // this pause is never shortened
			l.letRun(func() { _, err = op.PauseAll(ctx, d, operator.PauseAllOptions{}) })
			l.must(err)
			l.allPausedUntil = now.Add(d)
		}

	case "resume":
		l.letRun(func() {
			_, _ = op.ResumeAll(ctx)
			_, _ = op.Resume(ctx, jobName)
		})
		l.pausedUntil = now
		l.allPausedUntil = now

	case "forget":
		if l.isHosted() {
			return
		}
		l.letRun(func() { err = op.Forget(ctx, jobName) })
		if err == nil {
			l.recordForgotten()
		}
	}
}

// act performs an action, which may end a cause, and then waits a minute.
func (l *life) act(action func()) {
	clear(l.lastCauses)
	action()
	clear(l.lastCauses) // a deploy includes a wait
	l.wait(time.Minute)
}

// wait lets d pass, and compares the views with the rules. That is most of a life's cost, so it
// happens in each of the first ten minutes, and then in every seventh, which divides no schedule.
func (l *life) wait(d time.Duration) {
	for minute := 1; minute <= int(d/time.Minute) && l.disagreement == nil; minute++ {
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
	minute := time.Now().Truncate(time.Minute).Add(time.Minute)
	l.sleep(time.Until(minute) - time.Millisecond)
	l.recordMinute(minute)
	l.sleep(30*time.Second + time.Millisecond)
	l.recordHosting(l.isHosted())
}

func (l *life) sleep(d time.Duration) { l.letRun(func() { time.Sleep(d) }) }

// letRun calls f, which may block, while the handlers can run. It returns when all instances are idle.
func (l *life) letRun(f func()) {
	l.mu.Unlock()
	defer l.mu.Lock()
	f()
	synctest.Wait()
}

func (l *life) tracef(format string, args ...any) {
	l.trace = append(l.trace, time.Now().UTC().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

func (l *life) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatalf("life %q: %v", formatLife(l.played), err)
	}
}
