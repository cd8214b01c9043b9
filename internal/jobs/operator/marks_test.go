package operator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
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

func TestInterruptedResumeAllCanBeRepeated(t *testing.T) {
	withFixture(t, func(f *fixture) {
		jobs := f.registerMany()
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))

		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		f.atPause(50, func(operator.Operator) { cancel() })
		if _, err := f.op.ResumeAll(ctx); !store.IsUnknown(err) || !strings.Contains(err.Error(), "repeat the request") {
			f.Errorf("ResumeAll = %v, want an unknown outcome that asks for a repeat", err)
		}
		if n := f.countMarks(); n == 0 || n == len(jobs) {
			f.Errorf("%d of %d jobs are marked, want some", n, len(jobs))
		}

		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("")
	})
}

// The marks that a ResumeAll has not reached belong to a pause that has ended, so they must not outlast
// the next one.
func TestPauseAllShortensLeftoverMarks(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.registerMany()
		f.check(f.op.PauseAll(f.ctx, 0, noWait))
		f.atPause(1, func(lee operator.Operator) {
			if _, err := lee.PauseAll(f.ctx, time.Hour, noWait); err != nil {
				f.Error(err)
			}
		})
		if _, err := f.op.ResumeAll(f.ctx); !errors.Is(err, operator.ErrRefused) {
			f.Errorf("ResumeAll = %v, want ErrRefused", err)
		}

		time.Sleep(time.Hour)
		if n := f.countMarks(); n != 0 {
			f.Errorf("%d marks remain after the pause, want none", n)
		}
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

func TestRefusalsQuoteUsersText(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const text = "x\u202e\u009b2J"
		f.register("a")
		f.atPause(1, func(operator.Operator) {
			f.edit(func(n *control.Namespace) { n.EndPause(time.Now().UnixMilli(), text) })
		})
		_, pauseErr := f.op.PauseAll(f.ctx, 0, noWait)

		f.check(f.op.PauseAll(f.ctx, time.Hour, noWait))
		f.atPause(1, func(operator.Operator) {
			f.edit(func(n *control.Namespace) { n.StartPause(time.Now().UnixMilli(), store.Forever, text+store.ForAll, "") })
		})
		_, resumeErr := f.op.ResumeAll(f.ctx)

		for _, err := range []error{pauseErr, resumeErr} {
			if got := fmt.Sprint(err); strings.Contains(got, text) || !strings.Contains(got, `x\u202e\u009b2J`) {
				f.Errorf("the error is %q; want the name quoted", got)
			}
		}
	})
}

func TestPauseAllReportsALostRecord(t *testing.T) {
	for _, duringWait := range []bool{false, true} {
		withFixture(t, func(f *fixture) {
			f.register("a")
			lose := func() { f.edit(func(n *control.Namespace) { *n = control.Namespace{} }) }
			if duringWait {
				time.AfterFunc(time.Second, lose)
			} else {
				f.atPause(1, func(operator.Operator) { lose() })
			}

			_, err := f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoWait: !duringWait})
			if errors.Is(err, operator.ErrRefused) || !strings.Contains(fmt.Sprint(err), "has lost") {
				f.Errorf("during the wait %t: PauseAll = %v, want an error about the lost pause, and no refusal", duringWait, err)
			}
			f.wantPaused("a")
		})
	}
}

// Without control records, neither operation can cover the namespace, so neither may succeed. Stored
// marks are ended regardless.
func TestAllJobsWithoutControlRecords(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start("a", time.Minute)
		f.check(f.op.PauseAll(f.ctx, 0, noWait))
		f.inject(func(request any) error {
			if _, get := request.(store.GetControlRequest); get || isPut(request) {
				return store.ErrUnsupported
			}
			return nil
		})

		if _, err := f.op.Resume(f.ctx, "a"); !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("Resume = %v, want ErrNotApplied, because the job cannot be exempted", err)
		}
		if _, err := f.op.ResumeAll(f.ctx); !strings.Contains(fmt.Sprint(err), "may still be paused") {
			f.Errorf("ResumeAll = %v, want an error about the namespace", err)
		}
		if _, err := f.op.PauseAll(f.ctx, 0, noWait); !errors.Is(err, store.ErrUnsupported) {
			f.Errorf("PauseAll = %v, want ErrUnsupported", err)
		}
		if n := f.countMarks(); n != 0 {
			f.Errorf("%d marks remain, want none", n)
		}
	})
}

func TestPauseAllWithoutAListingLeavesNoMarks(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		f.inject(func(request any) error {
			if req, ok := request.(store.JobsRequest); ok && len(req.Jobs) == 0 {
				return store.ErrUnsupported
			}
			return nil
		})

		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{Jobs: []string{"a"}}))
		f.wantPaused("a new")
		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("")
	})
}

func TestResumeAllWithoutAListingRefusesAPauseWithMarks(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		lee := operator.Operator{Store: f.store, Who: "lee", Why: "other work"}
		f.check(lee.PauseAll(f.ctx, time.Hour, noWait))
		f.inject(func(request any) error {
			if req, ok := request.(store.JobsRequest); ok && len(req.Jobs) == 0 {
				return store.ErrUnsupported
			}
			return nil
		})

		for range 2 { // the second time, the user has extended lee's pause
			_, err := f.op.ResumeAll(f.ctx)
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "+scan") {
				f.Errorf("ResumeAll = %v, want ErrNotApplied with the remedy", err)
			}
			f.wantPaused("a new")

			time.Sleep(time.Second)
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
		}

		f.check(lee.ResumeAll(f.ctx))
		f.wantPaused("")
	})
}

func TestPauseAllOmitsForgottenJobs(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("live", "local", "finished", "unfinished", "unused")
		run := f.start("finished", time.Minute)
		f.check(f.store.Finish(f.ctx, store.FinishRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Outcome: store.OutcomeSuccess}))
		f.start("unfinished", time.Minute)
		f.check(nil, f.op.Forget(f.ctx, "local", "finished", "unfinished", "unused"))
		time.Sleep(time.Second)

		res, err := f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoWait: true, Jobs: []string{"local"}})
		f.check(nil, err)
		var marked []string
		for _, u := range res.Jobs {
			marked = append(marked, u.Job)
		}
		if got, want := strings.Join(marked, " "), "live local unfinished"; got != want {
			f.Errorf("marked jobs = %q, want %q", got, want)
		}
		f.wantPaused("live new")

		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("")
	})
}
