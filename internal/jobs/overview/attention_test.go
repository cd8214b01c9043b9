package overview_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

func TestCheckReadsOnlyNeededHistories(t *testing.T) {
	wantAlarms(t, "one job of 51 is running", "", func(f *fleet) {
		jobs := []core.Job{f.job("running", "1 * * * *", time.Hour)}
		for i := range 50 {
			jobs = append(jobs, f.job(fmt.Sprint(i), "1 * * * *", time.Second))
		}
		f.start(1, jobs...)
		f.watch(time.Minute)

		var reads atomic.Int64
		failHistory := func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, isHistory := request.(store.HistoryRequest); isHistory {
				reads.Add(1)
				return nil, store.ErrUnavailable
			}
			return call(ctx)
		}

		_, err := overview.Check(f.Context(), &wrap.Store{To: f.store, By: failHistory}, overview.CheckOptions{})
		if reads.Load() != 1 || err == nil {
			f.Errorf("read %d histories with the error %v, want one read and its error", reads.Load(), err)
		}
	})
}

// Check cannot compute the slots of a schedule in the zone "Local". The job is therefore unchecked,
// unless the caller supplies that same schedule.
func TestCheckUsesCallersSchedule(t *testing.T) {
	wantAlarms(t, "local zone", "", func(f *fleet) {
		j := f.job("j", "* * * * *", time.Second)
		// Not time.Local: if TZ is set, it has that zone's name, and Check needs no help to parse it.
		local, err := cron.Parse("* * * * *", time.FixedZone("Local", 0))
		f.must(err)
		j.Schedule = local

		f.start(1, j)
		time.Sleep(time.Minute)
		f.instances[0].stop()
		time.Sleep(10 * time.Minute)

		for own, want := range map[core.Schedule]overview.Cause{nil: "", core.Every(time.Minute): "", local: overview.Missed} {
			r, err := overview.Check(f.Context(), f.store, overview.CheckOptions{Schedule: func(string) core.Schedule { return own }})
			switch {
			case err != nil || len(r.Findings) != 1:
				f.Errorf("with the schedule %v: got %+v, %v; want one finding", own, r.Findings, err)
			case r.Findings[0].Cause != want:
				f.Errorf("with the schedule %v: Cause = %q, want %q", own, r.Findings[0].Cause, want)
			case r.Findings[0].Unchecked != (want == ""):
				f.Errorf("with the schedule %v: Unchecked = %t, want %t", own, r.Findings[0].Unchecked, want == "")
			}
		}
	})
}
