package telemetry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestWatch runs 103 failing jobs through a store outage and a recovery.
func TestWatch(t *testing.T) {
	const (
		perJob   = "anarchon.job.attention{anarchon.cause=failed"
		lastRead = "anarchon.attention.last_read{}"
	)

	// Only 100 jobs get a series of their own. The other 3 share one without a job name.
	first100 := map[string]float64{perJob + "}": 3}
	for n := range 100 {
		first100[fmt.Sprintf("%s,anarchon.job.name=job%03d}", perJob, n)] = 1
	}

	for name, c := range map[string]struct {
		cfg   Config
		group func(string) string
		want  map[string]float64
	}{
		"names":      {want: first100},
		"NoJobNames": {cfg: Config{NoJobNames: true}, want: map[string]float64{perJob + "}": 103}},
		"groups": {group: func(job string) string { return job[:4] },
			want: map[string]float64{perJob + ",anarchon.job.name=job0}": 100, perJob + ",anarchon.job.name=job1}": 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newProbe(t, c.cfg)
				mem := coretest.NewStore(store.KindLease)
				if c.group != nil {
					p.series.group = c.group
				}

				// check compares the per-job series and the total of failed jobs, and returns the age of the data.
				check := func(when string, named map[string]float64, failed float64) (age time.Duration) {
					t.Helper()
					want := map[string]float64{}
					maps.Copy(want, named)
					for cause, n := range map[string]float64{"blocked": 0, "missed": 0, "failed": failed, "unchecked": 0} {
						want["anarchon.attention.jobs{anarchon.cause="+cause+"}"] = n
					}

					got := p.read(t)
					age = time.Since(time.Unix(int64(got[lastRead]), 0))
					maps.DeleteFunc(got, func(key string, _ float64) bool { return key == lastRead || !strings.Contains(key, "attention") })
					if !maps.Equal(got, want) {
						t.Errorf("%s: got %v, want %v", when, got, want)
					}
					return age
				}

				s, err := core.New(mem, core.Options{Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}
				var isFixed atomic.Bool
				for n := range 103 {
					err := s.Add(core.Job{Name: fmt.Sprintf("job%03d", n), Schedule: core.Every(time.Hour), Handler: func(context.Context, core.Run) error {
						if isFixed.Load() {
							return nil
						}
						return errors.New("no space left")
					}})
					if err != nil {
						t.Fatal(err)
					}
				}

				go s.Run(t.Context())
				go p.Watch(t.Context(), s)
				time.Sleep(65*time.Minute + time.Second)
				check("after the failures", c.want, 103)

				mem.SetDown(true)
				time.Sleep(10 * time.Minute)
				if age := check("in the outage", c.want, 103); age < 10*time.Minute {
					t.Errorf("the last read is %v old after an outage of 10m", age)
				}

				mem.SetDown(false)
				isFixed.Store(true)
				time.Sleep(50 * time.Minute)
				if age := check("after the recovery", nil, 0); age > time.Minute {
					t.Errorf("the last read is %v old, want at most 1m", age)
				}
			})
		})
	}
}
