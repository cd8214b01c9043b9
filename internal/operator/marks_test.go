package operator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
)

var noWait = operator.PauseAllOptions{NoWait: true}

// registerMany registers more jobs than fit in two batches of marks.
func (f *fixture) registerMany() (jobs []string) {
	for i := range 450 {
		jobs = append(jobs, fmt.Sprintf("t/%03d", i))
	}
	f.register(jobs...)
	return jobs
}

// atPause calls do before the operator's nth pause request, with the operator of a colleague.
func (f *fixture) atPause(n int, do func(lee operator.Operator)) {
	f.inject(func(request any) error {
		if _, ok := request.(store.PauseRequest); ok {
			n--
			if n == 0 {
				do(operator.Operator{Store: f.store, Who: "lee", Why: "other work"})
			}
		}
		return nil
	})
}

// countMarks returns the number of active marks, which are the pauses that PauseAll gives to each job.
func (f *fixture) countMarks() (n int) {
	inv := f.inventory()
	for _, state := range inv.States {
		if state.Pause.Stands(inv.Now) && state.Pause.IsForAll() {
			n++
		}
	}
	return n
}

// resumeWithoutRecords resumes jobs a second later, as a tool without control records does.
func (f *fixture) resumeWithoutRecords(jobs ...string) {
	time.Sleep(time.Second)
	for _, job := range jobs {
		f.check(f.store.Pause(f.ctx, store.PauseRequest{Job: job, By: "old"}))
	}
}

func TestResumeAllOvertakesPauseAll(t *testing.T) {
	for _, at := range []int{1, 250, 450} { // in the first, the second and the last batch
		withFixture(t, func(f *fixture) {
			f.registerMany()
			f.atPause(at, func(lee operator.Operator) {
				if _, err := lee.ResumeAll(f.ctx); err != nil {
					f.Error(err)
				}
			})

			if res, err := f.op.PauseAll(f.ctx, 0, noWait); !errors.Is(err, operator.ErrRefused) || res.Namespace {
				f.Errorf("at %d: PauseAll = %v, namespace paused: %t; want a refusal", at, err, res.Namespace)
			}
			f.wantPaused("")
		})
	}
}

func TestPauseAllNoticesResumeDuringItsWait(t *testing.T) {
	withFixture(t, func(f *fixture) {
		time.AfterFunc(time.Second, func() { _, _ = f.op.ResumeAll(f.ctx) })
		if res, err := f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}); !errors.Is(err, operator.ErrRefused) || res.Effective {
			f.Errorf("PauseAll = %+v, %v; want a refusal", res, err)
		}
	})
}

func TestPauseAllOvertakesResumeAll(t *testing.T) {
	for _, at := range []int{1, 250, 450} { // in the first, the second and the last batch
		withFixture(t, func(f *fixture) {
			jobs := f.registerMany()
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
			f.atPause(at, func(lee operator.Operator) {
				if _, err := lee.PauseAll(f.ctx, 0, noWait); err != nil {
					f.Error(err)
				}
			})

			_, err := f.op.ResumeAll(f.ctx)
			if !errors.Is(err, operator.ErrRefused) {
				f.Errorf("at %d: ResumeAll = %v, want ErrRefused", at, err)
			}
			if _, paused := f.inventory().Pause("new"); !paused {
				f.Errorf("at %d: the namespace is not paused, want it paused", at)
			}
			if n := f.countMarks(); n != len(jobs) {
				f.Errorf("at %d: %d jobs are marked, want %d", at, n, len(jobs))
			}
		})
	}
}

func TestInterruptedResumeAllLeavesTheNamespacePaused(t *testing.T) {
	withFixture(t, func(f *fixture) {
		jobs := f.registerMany()
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))

		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		f.atPause(50, func(operator.Operator) { cancel() })
		if _, err := f.op.ResumeAll(ctx); !store.IsUnknown(err) || !strings.Contains(err.Error(), "the namespace is still paused") {
			f.Errorf("ResumeAll = %v, want an unknown outcome with the namespace still paused", err)
		}

		f.followMarks()
		f.wantPaused(strings.Join(jobs, " ") + " new")

		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("")
	})
}

func TestMarkingKeepsConcurrentChangesByName(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.registerMany()
		f.atPause(1, func(lee operator.Operator) {
			_, pauseErr := lee.Pause(f.ctx, "t/300", 0)
			_, resumeErr := lee.Resume(f.ctx, "t/301")
			if err := errors.Join(pauseErr, resumeErr); err != nil {
				f.Error(err)
			}
		})

		f.check(f.op.PauseAll(f.ctx, 0, noWait))
		if p, paused := f.inventory().Pause("t/301"); paused {
			f.Errorf("the exempt job is %s", p)
		}

		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("t/300")
	})
}

func TestPauseAllGivesUpIfOnlyReadsSucceed(t *testing.T) {
	withFixture(t, func(f *fixture) {
		jobs := f.registerMany()
		writes := 0
		f.inject(func(request any) error {
			if _, ok := request.(store.PauseRequest); ok {
				writes++
				return store.ErrUnavailable
			}
			return nil
		})
		f.op.OnProgress = func(done, _ int) {
			if done != 0 {
				f.Errorf("%d jobs are reported as done", done)
			}
		}

		if _, err := f.op.PauseAll(f.ctx, 0, noWait); !store.IsUnknown(err) {
			f.Errorf("PauseAll = %v, want an unknown outcome", err)
		}
		if writes >= len(jobs) {
			f.Errorf("%d writes for %d jobs, want fewer", writes, len(jobs))
		}
	})
}

// The jobs a and b are marked, and the job "own" is paused by name. "Old" steps are those of a tool
// without control records.
func TestFollowMarks(t *testing.T) {
	for name, c := range map[string]struct {
		steps func(f *fixture)
		want  string // the jobs that stay paused; "new" stands for a job that is added later
	}{
		"nothing happened": {func(*fixture) {}, "a b own new"},
		"old resume -all":  {func(f *fixture) { f.resumeWithoutRecords("a", "b") }, "own"},
		"old resume a":     {func(f *fixture) { f.resumeWithoutRecords("a") }, "b own new"},
		"old resume own":   {func(f *fixture) { f.resumeWithoutRecords("own") }, "a b own new"},
		"exemptions": {func(f *fixture) {
			f.check(f.op.ResumeJobs(f.ctx, []string{"a", "b"}))
		}, "own new"},
		"revoked exemptions": {func(f *fixture) {
			f.check(f.op.ResumeJobs(f.ctx, []string{"a", "b"}))
			f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoMarks: true}))
		}, "a b own new"},
		"paused again after old resume -all": {func(f *fixture) {
			f.resumeWithoutRecords("a", "b")
			f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoMarks: true}))
		}, "a b own new"},
		"the new pause has its own length": {func(f *fixture) {
			f.resumeWithoutRecords("a", "b")
			f.check(f.op.PauseAll(f.ctx, time.Second, noWait))
			time.Sleep(time.Second)
		}, "own"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.register("a", "b")
				f.check(f.op.Pause(f.ctx, "own", 0))
				f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))

				c.steps(f)
				f.followMarks()
				f.wantPaused(c.want)
			})
		})
	}
}
