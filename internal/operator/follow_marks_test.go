package operator_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// A mark is the pause that PauseAll gives to each job. An older tool resumes a job by ending only its
// mark, and instances follow that by updating the namespace pause; see [operator.MarkFollower].

var noMarks = operator.PauseAllOptions{NoWait: true, NoMarks: true}

// followMarks checks the marks as an instance does that has just started.
func (f *fixture) followMarks() {
	f.Helper()
	follower := operator.MarkFollower{Operator: f.op}
	f.check(follower.Follow(f.ctx, 0))
}

func TestPauseOutlastsAmbiguousMarks(t *testing.T) {
	for name, c := range map[string]struct {
		steps func(f *fixture)
		want  string // the jobs that stay paused; "new" stands for a job that is added later
	}{
		"a pause by name has expired": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
			f.check(f.op.Pause(f.ctx, "b", time.Minute))
			time.Sleep(time.Hour)
			f.resumeWithoutRecords("a")
		}, "b new"},
		"a mark has expired": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, time.Minute, noWait))
			f.check(f.op.PauseAll(f.ctx, 0, noMarks))
			f.resumeWithoutRecords("a")
			time.Sleep(time.Hour)
		}, "b new"},
		"marking was interrupted": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noMarks))
			f.check(f.store.Pause(f.ctx, store.PauseRequest{Job: "a", Until: store.Forever, By: "kim" + store.ForAll}))
			f.resumeWithoutRecords("a")
		}, "b new"},
		"an unmarked job has run on an old instance": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noMarks))
			f.check(f.store.Pause(f.ctx, store.PauseRequest{Job: "a", Until: store.Forever, By: "kim" + store.ForAll}))
			f.resumeWithoutRecords("a")
			f.start("b", time.Minute)
		}, "b new"},
		"old resume of a pause by name": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
			f.check(f.op.Pause(f.ctx, "a", 0))
			f.resumeWithoutRecords("a")
		}, "a b new"},
		"resume -all of version 0.3 is overtaken": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
			time.Sleep(time.Second)
			f.edit(func(n *control.Namespace) { n.EndPause(time.Now().UnixMilli(), "old") })
			lee := operator.Operator{Store: f.store, Who: "lee"}
			f.check(lee.PauseAll(f.ctx, 0, noWait))
			if p := f.inventory().States["a"].Pause; p.By != "lee"+store.ForAll {
				f.Errorf("the mark was not renewed: %s", p)
			}
			f.resumeWithoutRecords("a", "b")
		}, "a b new"},
		"version 0.3 revokes exemptions": {func(f *fixture) {
			f.check(f.op.PauseAll(f.ctx, 0, noWait))
			time.Sleep(time.Second)
			f.check(f.op.ResumeJobs(f.ctx, []string{"a", "b"}))
			f.edit(func(n *control.Namespace) { n.Pause.Exempt = nil })
		}, "a b new"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.register("a", "b")
				c.steps(f)
				f.followMarks()
				f.wantPaused(c.want)
			})
		})
	}
}

func TestJobDeployedDuringThePauseDoesNotKeepIt(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		f.check(f.op.PauseAll(f.ctx, 0, noWait))
		f.resumeWithoutRecords("a")

		f.start("of an old instance", time.Minute)
		later := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: "every 1h", Since: time.Now().UnixMilli()}}}
		f.check(f.store.PutControl(f.ctx, store.PutControlRequest{Records: []store.ControlRecord{later.Encode(control.JobKey("later"))}}))

		f.followMarks()
		f.wantPaused("")
	})
}

func TestFollowerProbesInsteadOfListing(t *testing.T) {
	for _, opts := range []operator.PauseAllOptions{noWait, noMarks} {
		withFixture(t, func(f *fixture) {
			jobs := f.registerMany()
			listings := 0
			named := 0
			f.check(f.op.PauseAll(f.ctx, 0, opts))
			f.inject(func(request any) error {
				if req, ok := request.(store.JobsRequest); ok {
					named += len(req.Jobs)
					if len(req.Jobs) == 0 {
						listings++
					}
				}
				return nil
			})

			follower := operator.MarkFollower{Operator: f.op}
			poll := func(times int) {
				for range times {
					time.Sleep(10 * time.Second)
					f.check(follower.Follow(f.ctx, len(jobs)))
				}
			}

			poll(7) // more than the minute after which marking counts as complete
			listings, named = 0, 0
			poll(20)
			if listings != 0 {
				f.Errorf("%+v: 20 polls made %d listings, want none", opts, listings)
			}
			const probeSize = 100
			maxNamed := 20 * probeSize
			if opts.NoMarks {
				maxNamed = 0
			}
			if named > maxNamed {
				f.Errorf("%+v: 20 polls read %d jobs by name, want at most %d", opts, named, maxNamed)
			}
			if opts.NoMarks {
				return
			}

			f.resumeWithoutRecords(jobs[0])
			poll(5) // enough probes for all 450 jobs
			f.wantPaused(strings.Join(jobs[1:], " ") + " new")

			f.resumeWithoutRecords(jobs...)
			poll(2) // a probe can hold only the exempt job
			f.wantPaused("")
		})
	}
}

func TestFailedListingLengthensTheDelay(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.check(f.op.PauseAll(f.ctx, 0, noMarks))
		listings := 0
		f.inject(func(request any) error {
			if _, ok := request.(store.JobsRequest); ok {
				listings++
				return store.ErrUnavailable
			}
			return nil
		})

		follower := operator.MarkFollower{Operator: f.op}
		for range 360 {
			_, _ = follower.Follow(f.ctx, 100_000)
			time.Sleep(10 * time.Second)
		}

		if listings < 2 || listings > 4 {
			f.Errorf("%d listings failed in an hour, want 2 to 4", listings)
		}
	})
}

func TestRefusalsQuoteUsersText(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const text = "x\u202e\u009b2J"
		f.register("a")
		f.atPause(1, func(operator.Operator) {
			f.edit(func(n *control.Namespace) { n.Pause.ResumingBy = text })
		})
		_, pauseErr := f.op.PauseAll(f.ctx, 0, noWait)

		f.check(f.op.PauseAll(f.ctx, time.Hour, noWait))
		f.atPause(1, func(operator.Operator) {
			f.edit(func(n *control.Namespace) {
				n.Pause.ResumingBy = ""
				n.Pause.By = text + store.ForAll
				n.Pause.Why = ""
			})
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

// A plugin without control records cannot end the namespace pause. ResumeAll must report that if the
// pause is evident from the jobs, which it is once a newer tool has resumed one of them.
func TestResumeAllThroughAnOldPlugin(t *testing.T) {
	for _, evident := range []bool{false, true} {
		withFixture(t, func(f *fixture) {
			f.register("a", "b")
			f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))
			if evident {
				f.check(f.op.Resume(f.ctx, "a"))
			}
			f.inject(func(request any) error {
				if _, get := request.(store.GetControlRequest); get || isPut(request) {
					return store.ErrUnsupported
				}
				return nil
			})

			res, err := f.op.ResumeAll(f.ctx)
			if evident && !strings.Contains(fmt.Sprint(err), "newer plugin") {
				f.Errorf("evident: ResumeAll = %v, want an error that asks for a newer plugin", err)
			}
			if !evident && err != nil {
				f.Errorf("not evident: ResumeAll = %v, want no error", err)
			}
			if res.RecordErr == nil {
				f.Errorf("evident %t: RecordErr = nil, want an error", evident)
			}
			if n := f.countMarks(); n != 0 {
				f.Errorf("evident %t: %d marks remain, want none", evident, n)
			}
		})
	}
}

func TestPauseAllOmitsForgottenJobs(t *testing.T) {
	for name, resume := range map[string]func(*fixture){
		"current tool": func(f *fixture) { f.check(f.op.ResumeAll(f.ctx)) },
		"older tool": func(f *fixture) {
			f.resumeWithoutRecords("live", "local", "unfinished")
			f.followMarks()
		},
	} {
		t.Run(name, func(t *testing.T) {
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

				resume(f)
				f.wantPaused("")
			})
		})
	}
}
