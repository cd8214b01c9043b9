package operator_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// forgetLongAgo registers and forgets n jobs.
func (f *fixture) forgetLongAgo(n int) {
	jobs := make([]string, n)
	for i := range jobs {
		jobs[i] = fmt.Sprint("old/", i)
	}
	f.register(jobs...)
	f.check(nil, f.op.Forget(f.ctx, jobs...))
	time.Sleep(time.Hour)
}

// interceptedOperator returns an operator whose requests fail with the error of intercept, if any.
func (f *fixture) interceptedOperator(intercept func(request any) error) operator.Operator {
	by := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if err := intercept(request); err != nil {
			return nil, err
		}
		return call(ctx)
	}
	return operator.Operator{Store: &wrap.Store{To: f.store, By: by}}
}

// wantJobRecords checks how many jobs have a record.
func (f *fixture) wantJobRecords(want int) {
	f.Helper()
	if got := len(f.inventory().Records.Jobs); got != want {
		f.Errorf("%d job records remain, want %d", got, want)
	}
}

func TestInterruptedPruneIsCompletedByRepeating(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.forgetLongAgo(1400)
		for _, c := range []struct {
			failAt  int // the first request that fails; each has 256 jobs
			cause   error
			text    string
			unknown bool
		}{
			{failAt: 1, cause: fmt.Errorf("%w: grant DELETE", store.ErrNotApplied), text: "grant DELETE"},
			{failAt: 1, cause: store.ErrUnknown, text: "jobs deleted: 0; jobs whose outcome is unknown: 256", unknown: true},
			{failAt: 2, cause: store.ErrNotApplied, text: "(jobs deleted: 256)", unknown: true},
		} {
			calls := 0
			op := f.interceptedOperator(func(request any) error {
				if _, prunes := request.(store.PruneRequest); prunes {
					calls++
					if calls >= c.failAt {
						return c.cause
					}
				}
				return nil
			})

			_, err := op.Prune(f.ctx, operator.PruneOptions{})
			if err == nil || !strings.Contains(err.Error(), c.text) {
				f.Errorf("Prune = %v, want an error with %q", err, c.text)
			}
			if got := errors.Is(err, store.ErrUnknown); got != c.unknown {
				f.Errorf("%q matches ErrUnknown: %t, want %t", err, got, c.unknown)
			}
			if got := errors.Is(err, store.ErrNotApplied); got == c.unknown {
				f.Errorf("%q matches ErrNotApplied: %t, want %t", err, got, !c.unknown)
			}
		}

		if res, err := f.op.Prune(f.ctx, operator.PruneOptions{}); err != nil || res.Pruned != 1400-256 {
			f.Errorf("repeated Prune = %+v, %v; want %d jobs pruned", res, err, 1400-256)
		}
		f.wantJobRecords(0)
	})
}

func TestPruneSplitsRequestsThatTimeOut(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.forgetLongAgo(300)
		slowTries := 0
		op := f.interceptedOperator(func(request any) error {
			req, _ := request.(store.PruneRequest)
			isSlow := slices.ContainsFunc(req.Jobs, func(j store.PruneJob) bool { return j.Job == "old/7" })
			if isSlow && len(req.Jobs) == 1 {
				slowTries++
			}

			isStillSlow := isSlow && slowTries < 3
			if len(req.Jobs) > 20 || isStillSlow {
				return store.ErrUnknown
			}
			return nil
		})

		if res, err := op.Prune(f.ctx, operator.PruneOptions{}); err != nil || res.Pruned != 300 {
			f.Errorf("Prune = %+v, %v; want 300 jobs pruned", res, err)
		}
		f.wantJobRecords(0)
	})
}

// The job old/0 cannot be read, which also fails every listing, and the job old/1 cannot be deleted.
func TestDamagedJobsDoNotBlockThePruneOfOthers(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.forgetLongAgo(300)
		op := f.interceptedOperator(func(request any) error {
			prune, _ := request.(store.PruneRequest)
			read, reads := request.(store.JobsRequest)
			prunesDamaged := slices.ContainsFunc(prune.Jobs, func(j store.PruneJob) bool { return j.Job == "old/1" })
			readsDamaged := reads && (len(read.Jobs) == 0 || slices.Contains(read.Jobs, "old/0"))
			if prunesDamaged || readsDamaged {
				return fmt.Errorf("%w: damaged", store.ErrNotApplied)
			}
			return nil
		})

		var unreadable operator.KeepReason
		res, err := op.Prune(f.ctx, operator.PruneOptions{Preview: true, OnJob: func(job string, keep operator.KeepReason) error {
			if job == "old/0" {
				unreadable = keep
			}
			return nil
		}})
		if err != nil || res.Pruned != 299 {
			f.Errorf("preview = %+v, %v; want 299 jobs pruned", res, err)
		}
		if unreadable != operator.KeepUnreadable {
			f.Errorf("old/0 is kept as %q, want %q", unreadable, operator.KeepUnreadable)
		}

		if n, err := op.ForgetRemoved(f.ctx, operator.Selection{}); n != 0 || !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("ForgetRemoved = %d, %v; want 0 and the error of the listing", n, err)
		}

		res, err = op.Prune(f.ctx, operator.PruneOptions{})
		if want := `job "old/1": not applied: damaged`; !strings.Contains(fmt.Sprint(err), want) {
			f.Errorf("Prune = %v, want an error with %q", err, want)
		}
		if res.Pruned != 298 {
			f.Errorf("Pruned = %d, want 298", res.Pruned)
		}
		f.wantJobRecords(2)
	})
}

func TestPruneStopsIfEveryJobFails(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.forgetLongAgo(300)
		op := f.interceptedOperator(func(request any) error {
			if req, prunes := request.(store.PruneRequest); prunes && strings.HasPrefix(req.Jobs[0].Job, "old/") {
				return store.ErrNotApplied
			}
			return nil
		})

		_, err := op.Prune(f.ctx, operator.PruneOptions{})
		if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "32 jobs failed") {
			f.Errorf("Prune = %v, want ErrNotApplied after 32 failed jobs", err)
		}
	})
}

func TestPruneKeepsJobThatReturnsMeanwhile(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.forgetLongAgo(2)
		f.check(store.PutControl(f.ctx, f.store, store.PutControlRequest{Records: []store.ControlRecord{
			{Key: operator.CommandRecordPrefix + "old/0", Value: "{}"}, {Key: operator.CommandRecordPrefix + "old/1", Value: "{}"},
			{Key: control.JobKey("damaged"), Value: "[]"},
		}}))

		outcomes := map[string]operator.KeepReason{}
		op := f.interceptedOperator(func(request any) (err error) {
			if _, prunes := request.(store.PruneRequest); prunes {
				_, err = operator.RegisterJobs(f.ctx, f.store, []string{"old/1"}, func() map[string]control.Definition {
					return map[string]control.Definition{"old/1": {}}
				})
			}
			return err
		})
		f.check(op.Prune(f.ctx, operator.PruneOptions{OnJob: func(job string, keep operator.KeepReason) error {
			outcomes[job] = keep
			return nil
		}}))

		left, err := store.GetControl(f.ctx, f.store, store.GetControlRequest{Prefix: operator.CommandRecordPrefix, Limit: 10})
		const want = "map[damaged:damaged-record old/0: old/1:changed] [{cron/command/old/1 {} 1}]"
		if got := fmt.Sprint(outcomes, left.Records); err != nil || got != want {
			f.Errorf("outcomes and remaining records: %s, %v; want %s", got, err, want)
		}
	})
}

// The job has only a state, as after a run on an instance that does not register jobs.
func TestForgetAndPruneJobWithoutRecord(t *testing.T) {
	for _, canList := range []bool{true, false} {
		withFixture(t, func(f *fixture) {
			op := f.interceptedOperator(func(request any) error {
				if get, reads := request.(store.GetControlRequest); reads && len(get.Keys) == 0 && !canList {
					return store.ErrUnsupported
				}
				return nil
			})
			f.check(f.op.Pause(f.ctx, "j", time.Minute))

			// The job is forgotten once. It is then kept for a week, because its CatchUp is not known.
			for day, want := range []int{1, 0, 0, 0, 0, 0, 0, 0} {
				forgotten, forgetErr := op.ForgetRemoved(f.ctx, operator.Selection{})
				res, pruneErr := op.Prune(f.ctx, operator.PruneOptions{})
				if err := errors.Join(forgetErr, pruneErr); err != nil || forgotten != want || res.Pruned != 0 {
					f.Fatalf("day %d: forgot %d and pruned %d jobs, %v; want %d and 0", day, forgotten, res.Pruned, err, want)
				}
				time.Sleep(24 * time.Hour)
			}

			if res, err := op.Prune(f.ctx, operator.PruneOptions{}); err != nil || res.Pruned != 1 {
				f.Errorf("after eight days, Prune = %+v, %v; want one job pruned", res, err)
			}
			if f.inventory().Has("j") {
				f.Error("the store still has the pruned job")
			}
		})
	}
}
