package telemetry

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	sdkmetric "go.opentelemetry.io/otel/sdk/metric"

	"github.com/anarchon-go/anarchon/core"
)

func (p probe) expect(t *testing.T, want map[string]float64) {
	t.Helper()
	got := p.read(t)
	for series, value := range want {
		if v, ok := got[series]; !ok || v != value {
			t.Errorf("%s is %v (present: %v), want %v", series, v, ok, value)
		}
	}
}

// metricsOf returns the sorted names of the metrics that have a series with the job label.
func (p probe) metricsOf(t *testing.T, label string) []string {
	names := map[string]bool{}
	for series := range p.read(t) {
		if name, attrs, _ := strings.Cut(series, "{"); strings.HasPrefix(attrs, "anarchon.job.name="+label) {
			names[strings.TrimPrefix(name, "sum of ")] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func TestRemovedJobKeepsOnlyHistograms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const successes = "anarchon.runs{anarchon.job.name=j,anarchon.outcome=success}"
		p := newProbe(t, Config{DropRemovedJobs: true})
		run := core.Run{Job: "j"}
		p.OnEvent(core.Added{Job: "j"})
		handler := p.Handler(func(context.Context, core.Run) error {
			time.Sleep(time.Hour)
			return nil
		})
		go handler(t.Context(), run)

		// The series remain while the removed job still runs.
		p.OnEvent(core.Removed{Job: "j"})
		time.Sleep(time.Hour - time.Second)
		p.expect(t, map[string]float64{"anarchon.runs.active{anarchon.job.name=j}": 1})

		// They remain for the retention after its last event, and no longer.
		time.Sleep(2 * time.Second)
		p.OnEvent(core.Succeeded{Run: run})
		time.Sleep(retention - time.Second)
		p.expect(t, map[string]float64{successes: 1})

		time.Sleep(time.Second)
		if got, want := p.metricsOf(t, "j"), []string{"anarchon.run.duration"}; !slices.Equal(got, want) {
			t.Errorf("the removed job has the metrics %q, want %q", got, want)
		}
		if s := p.series; len(s.labels)+len(s.index)+len(s.all)+s.zeroed != 0 {
			t.Errorf("the removed job left state behind: %+v", s)
		}

		// A job that is added again keeps its series, which start at zero.
		for _, e := range []core.Event{core.Added{Job: "j"}, core.Removed{Job: "j"}, core.Added{Job: "j"}} {
			p.OnEvent(e)
		}
		time.Sleep(2 * retention)
		p.expect(t, map[string]float64{successes: 0})
	})
}

func TestGroupSharesSeriesUntilItsLastJobIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe{reader: sdkmetric.NewManualReader()}
		cfg := Config{DropRemovedJobs: true, MeterProvider: sdkmetric.NewMeterProvider(sdkmetric.WithReader(p.reader))}
		var err error
		p.Telemetry, err = NewGrouped(cfg, func(job string) string {
			group, _, _ := strings.Cut(job, "/")
			return group
		})
		if err != nil {
			t.Fatal(err)
		}

		for _, job := range []string{"g/a", "g/b"} {
			run := core.Run{Job: job}
			for _, e := range []core.Event{core.Added{Job: job}, core.Missed{Job: job}, core.Retrying{Run: run}, core.Succeeded{Run: run}} {
				p.OnEvent(e)
			}
		}
		now := float64(time.Now().Unix())
		if got := p.metricsOf(t, "g/"); len(got) != 0 {
			t.Errorf("%q have the name of a job instead of its group", got)
		}

		p.OnEvent(core.Removed{Job: "g/a"})
		time.Sleep(retention)
		p.expect(t, map[string]float64{
			"anarchon.retries{anarchon.job.name=g}":                               2,
			"anarchon.skips{anarchon.job.name=g,anarchon.reason=missed}":          2,
			"anarchon.run.duration{anarchon.job.name=g,anarchon.outcome=success}": 2,
			"anarchon.job.last_success{anarchon.job.name=g}":                      now,
			"anarchon.job.last_missed{anarchon.job.name=g}":                       now,
		})

		p.OnEvent(core.Removed{Job: "g/b"})
		time.Sleep(retention)
		if got, want := p.metricsOf(t, "g"), []string{"anarchon.run.duration"}; !slices.Equal(got, want) {
			t.Errorf("the empty group has the metrics %q, want %q", got, want)
		}
	})
}

func TestSameSeriesOverflowInEveryCollection(t *testing.T) {
	p := newProbe(t, Config{DropRemovedJobs: true})
	for n := range 2100 { // more than the SDK's default cardinality limit of 2000
		p.OnEvent(core.Stuck{Run: core.Run{Job: fmt.Sprint("j", n)}})
	}

	first := p.read(t)
	if first["anarchon.stuck{otel.metric.overflow=true}"] == 0 {
		t.Fatal("the cardinality limit was not reached")
	}
	if !maps.Equal(first, p.read(t)) {
		t.Error("two collections returned different series")
	}
}

func TestDropRemovedJobsKeepsNamesAndValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, noJobNames := range []bool{false, true} {
			record := func(drop bool) map[string]float64 {
				p := newProbe(t, Config{NoJobNames: noJobNames, DropRemovedJobs: drop})
				run := core.Run{Job: "j"}
				for _, e := range []core.Event{core.Added{Job: "j"}, core.Missed{Job: "j"}, core.Retrying{Run: run}, core.Succeeded{Run: run}} {
					p.OnEvent(e)
				}
				if err := p.Handler(func(context.Context, core.Run) error { return nil })(t.Context(), run); err != nil {
					t.Fatal(err)
				}
				return p.read(t)
			}

			if got, want := record(true), record(false); !maps.Equal(got, want) {
				t.Errorf("NoJobNames %v: got %v, want %v", noJobNames, got, want)
			}
		}
	})
}
