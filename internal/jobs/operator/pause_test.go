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

func TestPauseAllWaitsForInstances(t *testing.T) {
	for name, c := range map[string]struct {
		length, timeout, want time.Duration
		noWait                bool
	}{
		"default":       {timeout: time.Hour, want: control.PauseDelay},
		"NoWait":        {timeout: time.Hour, noWait: true},
		"short pause":   {timeout: time.Hour, length: 10 * time.Second},
		"near deadline": {timeout: 10 * time.Second},
	} {
		withFixture(t, func(f *fixture) {
			ctx, cancel := context.WithTimeout(f.ctx, c.timeout)
			defer cancel()

			start := time.Now()
			res, err := f.op.PauseAll(ctx, c.length, operator.PauseAllOptions{NoWait: c.noWait})
			took := time.Since(start)
			if err != nil {
				f.Fatalf("%s: PauseAll: %v", name, err)
			}

			if took != c.want {
				f.Errorf("%s: PauseAll took %v, want %v", name, took, c.want)
			}
			if want := took == control.PauseDelay; res.Effective != want {
				f.Errorf("%s: Effective = %t, want %t", name, res.Effective, want)
			}
			if want := start.Add(control.PauseDelay).UnixMilli(); res.EffectiveAt != want {
				f.Errorf("%s: EffectiveAt = %d, want %d", name, res.EffectiveAt, want)
			}
			f.wantPaused("new")
		})
	}
}

// The marks, which are the pauses that PauseAll gives to each job, must follow the namespace pause.
func TestPauseAllExtendsAndNeverShortens(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start("a", time.Minute)
		f.check(f.op.Pause(f.ctx, "own", time.Minute))
		until := time.Now().Add(2 * time.Hour).UnixMilli()
		for _, length := range []time.Duration{10 * time.Second, 2 * time.Hour, time.Minute} {
			res, err := f.op.PauseAll(f.ctx, length, operator.PauseAllOptions{NoWait: true, Jobs: []string{"local"}})
			call := fmt.Sprintf("PauseAll(%v)", length)
			if err != nil {
				f.Fatalf("%s failed: %v", call, err)
			}

			if !res.Namespace {
				f.Errorf("%s: Namespace = false, want true", call)
			}
			if want := length == time.Minute; res.AlreadyPaused != want {
				f.Errorf("%s: AlreadyPaused = %t, want %t", call, res.AlreadyPaused, want)
			}
			if fmt.Sprint(res.Kept) != "[own]" {
				f.Errorf("%s: Kept = %v, want [own]", call, res.Kept)
			}
		}

		states := f.inventory().States
		for _, job := range []string{"a", "local"} {
			if got := states[job].Pause.Until; got != until {
				f.Errorf("job %s is paused until %d, want %d", job, got, until)
			}
		}
		if got := states["own"].Pause.By; got != "kim" {
			f.Errorf("job own is paused by %q, want kim", got)
		}
		if f.namespace().Pause.Until != until {
			f.Errorf("the namespace is paused until %d, want %d", f.namespace().Pause.Until, until)
		}

		f.check(f.op.ResumeAll(f.ctx))
		f.wantPaused("own")
	})
}

func TestResumeExemptsOneJob(t *testing.T) {
	for _, noMarks := range []bool{false, true} {
		withFixture(t, func(f *fixture) {
			f.register("a", "b")
			opts := operator.PauseAllOptions{NoMarks: noMarks}
			if res, err := f.op.PauseAll(f.ctx, 0, opts); err != nil || (len(res.Jobs) == 0) != noMarks {
				f.Errorf("NoMarks %t: PauseAll = %+v, %v; want marked jobs exactly without NoMarks", noMarks, res, err)
			}

			got, err := f.op.Resume(f.ctx, "a")
			f.check(nil, err)
			if p := got[0].Pause; p.By != "" || p.Until != time.Now().UnixMilli() {
				f.Errorf("after Resume, the pause is %+v; want it ended now", p)
			}
			f.wantPaused("b new")

			f.check(f.op.PauseAll(f.ctx, 0, opts))
			f.wantPaused("a b new")
		})
	}
}

func TestResumeLimitsExemptions(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))
		var jobs []string
		for i := range 120 {
			jobs = append(jobs, fmt.Sprint(strings.Repeat("x", 190), i))
		}

		if _, err := f.op.ResumeJobs(f.ctx, jobs); !errors.Is(err, store.ErrInvalid) {
			f.Errorf("ResumeJobs = %v, want ErrInvalid", err)
		}
		if n := len(f.namespace().Pause.Exempt); n != 0 {
			f.Errorf("%d jobs are exempt, want none", n)
		}
	})
}

func TestEndedPausesAreKept(t *testing.T) {
	withFixture(t, func(f *fixture) {
		first := time.Now().UnixMilli()
		f.check(f.op.Pause(f.ctx, "a", time.Minute))
		time.Sleep(time.Hour)

		second := time.Now().UnixMilli()
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))
		f.check(f.op.ResumeAll(f.ctx))
		time.Sleep(time.Hour)

		f.check(f.op.Pause(f.ctx, "a", 0))
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{}))

		// The second pause lasted for the 15 s that PauseAll waits for the instances.
		want := control.Spans{{From: first, Until: first + 60_000}, {From: second, Until: second + 15_000, ForAll: true}}
		if got := f.inventory().Records.Jobs["a"].Value.Pauses; fmt.Sprint(got) != fmt.Sprint(want) {
			f.Errorf("spans of the job = %v, want %v", got, want)
		}
		want = control.Spans{{From: second, Until: second + 15_000}}
		if got := f.namespace().Pauses; fmt.Sprint(got) != fmt.Sprint(want) {
			f.Errorf("spans of the namespace = %v, want %v", got, want)
		}
	})
}

func TestPartialPauseIsTyped(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a", "b", "c")
		f.inject(func(request any) error {
			if req, ok := request.(store.PauseRequest); ok && req.Job != "b" {
				return store.ErrUnavailable
			}
			return nil
		})

		res, err := f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{})
		p, ok := errors.AsType[*operator.PartialError](err)
		if !ok || !store.IsUnknown(err) {
			f.Fatalf("PauseAll = %v, want a PartialError with an unknown outcome", err)
		}
		if !p.Namespace {
			f.Error("Namespace = false, want true")
		}
		if p.Done != 1 || p.Total != 3 {
			f.Errorf("%d of %d jobs are done, want 1 of 3", p.Done, p.Total)
		}
		if len(res.Jobs) != 1 {
			f.Errorf("Jobs = %+v, want one", res.Jobs)
		}

		if _, err := f.op.PauseJobs(f.ctx, []string{"a", "c"}, 0); !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("pausing no job at all: %v, want not applied", err)
		}
		if _, err := f.op.Resume(f.ctx, "a"); !store.IsUnknown(err) {
			f.Errorf("resuming with a stored exemption: %v, want an unknown outcome", err)
		}
	})
}

// A user may be allowed to read control records but not to write them.
func TestResumeFailsIfTheNamespacePauseCannotBeChanged(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start("a", time.Minute)
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoWait: true}))
		f.inject(func(request any) error {
			if isPut(request) {
				return store.ErrUnsupported
			}
			return nil
		})

		_, oneErr := f.op.Resume(f.ctx, "a")
		_, allErr := f.op.ResumeAll(f.ctx)
		if !errors.Is(oneErr, store.ErrNotApplied) || !errors.Is(allErr, store.ErrNotApplied) {
			f.Errorf("Resume = %v, ResumeAll = %v; want ErrNotApplied from both", oneErr, allErr)
		}
		if p := f.inventory().States["a"].Pause; p.By == "" {
			f.Errorf("the job's mark was ended: %+v", p)
		}
	})
}

// Instances ignore a damaged namespace record, so only the marks keep the jobs paused.
func TestResumeAllEndsMarksDespiteDamagedRecord(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start("a", time.Minute)
		f.check(f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{NoWait: true}))
		damaged := store.ControlRecord{Key: control.NamespaceKey, Value: "[]", Version: f.inventory().Records.Namespace.Version}
		f.check(store.PutControl(f.ctx, f.op.Store, store.PutControlRequest{Records: []store.ControlRecord{damaged}}))

		if _, err := operator.Read(f.ctx, f.op.Store); !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("Read = %v; want ErrNotApplied", err)
		}
		if res, err := f.op.ResumeAll(f.ctx); !strings.Contains(fmt.Sprint(err), "is damaged") || res.Namespace || len(res.Jobs) != 1 {
			f.Errorf("ResumeAll = %+v, %v; want one resumed job, and an error about the record", res, err)
		}
	})
}
