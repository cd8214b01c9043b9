package schedulertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// recordStore is a store whose job records can be slow or failing. It counts the writes.
type recordStore struct {
	*model.Store
	delay     time.Duration // of each read and write of control records
	err       atomic.Pointer[error]
	attempted atomic.Int64 // records in PutControl requests
}

func (s *recordStore) fail(err error) { s.err.Store(&err) }

func (s *recordStore) begin(ctx context.Context) error {
	select {
	case <-time.After(s.delay):
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *recordStore) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if slices.Equal(req.Keys, []string{control.NamespaceKey}) { // the poll, which these tests leave alone
		return s.Store.GetControl(ctx, req)
	}
	if err := s.begin(ctx); err != nil {
		return store.GetControlAnswer{}, err
	}
	return s.Store.GetControl(ctx, req)
}

func (s *recordStore) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	if req.Records[0].Key == control.NamespaceKey {
		return s.Store.PutControl(ctx, req)
	}
	if err := s.begin(ctx); err != nil {
		return store.PutControlAnswer{}, err
	}
	s.attempted.Add(int64(len(req.Records)))
	return s.Store.PutControl(ctx, req)
}

// deploy starts an instance that uses st directly. Its stop function waits for Run to return.
func (w *world) deploy(st store.Store, jobs ...core.Job) *instance {
	w.t.Helper()
	return w.deployWith(st, core.Options{}, jobs...)
}

func (w *world) deployWith(st store.Store, opts core.Options, jobs ...core.Job) *instance {
	w.t.Helper()
	in := &instance{w: w}
	opts.Logger = discard
	opts.OnEvent = in.note
	s, err := core.New(st, opts)
	if err != nil {
		w.t.Fatal(err)
	}

	for _, j := range jobs {
		if err := s.Add(j); err != nil {
			w.t.Fatal(err)
		}
	}

	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	in.Scheduler = s
	in.stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(in.stop)
	return in
}

func (w *world) jobRecord(job string) control.Versioned[control.Job] {
	w.t.Helper()
	records, err := operator.Read(w.t.Context(), w.st, job)
	if err != nil {
		w.t.Fatal(err)
	}
	return records.Jobs[job]
}

func (w *world) putRecord(r store.ControlRecord) {
	w.t.Helper()
	ans, err := w.st.PutControl(w.t.Context(), store.PutControlRequest{Records: []store.ControlRecord{r}})
	if err != nil || !ans.Written[0] {
		w.t.Fatalf("PutControl = %+v, %v", ans, err)
	}
}

func (w *world) editJobRecord(job string, edit func(*control.Job)) {
	w.t.Helper()
	r := w.jobRecord(job)
	edit(&r.Value)
	w.putRecord(r.Encode(control.JobKey(job)))
}

// namedJobs returns n jobs that are named "0", "1" and so on, and are due only every 1,000 hours.
func namedJobs(n int) (jobs []core.Job) {
	for i := range n {
		jobs = append(jobs, core.Job{Name: fmt.Sprint(i), Schedule: core.Every(1000 * time.Hour), Timing: core.Timing{CatchUp: core.Disabled},
			Handler: func(context.Context, core.Run) error { return nil }})
	}
	return jobs
}

func TestRegistrationWritesOnlyDifferences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		jobs := namedJobs(2)
		at(time.Minute)
		in := w.deploy(w.st, jobs[0])
		at(2 * time.Minute)
		if err := in.Add(jobs[1]); err != nil {
			t.Fatal(err)
		}
		at(3 * time.Minute)
		w.deploy(w.st, jobs...)

		at(3 * time.Hour)
		for i, job := range jobs {
			r := w.jobRecord(job.Name)
			want := fmt.Sprintf(`{"definition":{"schedule":%q,"fingerprint":"every 1000h0m0s","since":%d,"jitter":2000000000,"lease":30000000000,`+
				`"heartbeat":5000000000,"maxLate":60000000000,"catchUp":0,"stopTimeout":30000000000,"overlap":"skip","maxAttempts":3,"historySize":100,"noMaxRuns":true}}`,
				job.Schedule, midnight.Add(time.Duration(i+1)*time.Minute).UnixMilli())
			if got := r.Encode("").Value; got != want || r.Version != 1 {
				t.Errorf("version %d is %s; want version 1 with %s", r.Version, got, want)
			}
		}
	})
}

func TestRegistrationRestoresForgottenJobsUnlessRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		forget := func(j *control.Job) { j.ForgottenAt = 1 }
		in := w.deploy(&recordStore{Store: w.st, delay: time.Second}, namedJobs(2)...)

		at(time.Second / 2) // the registrar's read is in flight
		if err := in.Remove("0"); err != nil {
			t.Fatal(err)
		}
		w.editJobRecord("0", forget)

		at(time.Minute)
		w.editJobRecord("1", forget)
		at(62 * time.Minute)
		if removed, kept := w.jobRecord("0").Value, w.jobRecord("1").Value; removed.ForgottenAt == 0 || kept.ForgottenAt != 0 {
			t.Errorf("ForgottenAt is %d for the removed job and %d for the other; want 1 and 0", removed.ForgottenAt, kept.ForgottenAt)
		}
	})
}

func TestRegistrationRetriesAfterAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		w.deploy(&recordStore{Store: w.st, delay: time.Second}, namedJobs(1)...)
		at(3 * time.Second / 2) // between the read and the write
		w.editJobRecord("0", func(j *control.Job) { j.Pauses = control.Spans{{From: 1, Until: 2}} })
		at(10 * time.Second)
		if j := w.jobRecord("0").Value; j.Definition == nil || len(j.Pauses) != 1 {
			t.Errorf("the record is %+v; want the definition and the pause", j)
		}
	})
}

func TestInstancesShareTheRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		st := &recordStore{Store: w.st, delay: time.Millisecond}
		jobs := namedJobs(2000)
		for range 5 {
			w.deploy(st, jobs...)
		}

		at(5 * time.Second)
		for _, j := range jobs {
			if v := w.jobRecord(j.Name).Version; v != 1 {
				t.Fatalf("job %s was written %d times; want once", j.Name, v)
			}
		}
		if n := st.attempted.Load(); n > 2*int64(len(jobs)) {
			t.Errorf("5 instances sent %d writes for %d jobs; want at most 2 per job", n, len(jobs))
		}
	})
}

func TestRegistrationOutlastsErrors(t *testing.T) {
	for err, want := range map[error]int{store.ErrUnsupported: 0, store.ErrNotApplied: 1} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, model.Options{})
			st := &recordStore{Store: w.st}
			st.fail(err)
			in := w.deploy(st, hourly(w.working(0)))

			at(70 * time.Minute)
			st.fail(nil)
			at(72 * time.Minute)

			if warnings := warningsAbout(in, "cannot register"); len(warnings) != want {
				t.Errorf("after %q: warnings are %v, want %d", err, warnings, want)
			}
			if n := len(w.ran()); n != 1 {
				t.Errorf("after %q: %d runs, want 1", err, n)
			}
			if w.jobRecord("job").Value.Definition == nil {
				t.Errorf("after %q: the job has no registered definition", err)
			}
		})
	}
}

func TestShutdownWaitsBrieflyForRegistration(t *testing.T) {
	for delay, want := range map[time.Duration]bool{500 * time.Millisecond: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, model.Options{})
			in := w.deploy(&recordStore{Store: w.st, delay: delay}, namedJobs(1)...)
			synctest.Wait()
			in.stop()

			got := w.jobRecord("0").Value.Definition != nil
			if took := since(time.Now()); got != want || took > 2*time.Second {
				t.Errorf("with calls of %v: registered is %v after %v; want %v within 2s", delay, got, took, want)
			}
		})
	}
}
