package telemetry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// probe is a Telemetry whose metrics and spans can be read.
type probe struct {
	*Telemetry
	reader *sdkmetric.ManualReader
	spans  *tracetest.SpanRecorder
}

func newProbe(t *testing.T, cfg Config) probe {
	t.Helper()
	p := probe{reader: sdkmetric.NewManualReader(), spans: tracetest.NewSpanRecorder()}
	cfg.MeterProvider = sdkmetric.NewMeterProvider(sdkmetric.WithReader(p.reader))
	cfg.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(p.spans))
	var err error
	if p.Telemetry, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	return p
}

// read returns the value of each series, keyed by NAME{key=value,…}. The value is the sum for a
// counter and the count for a histogram.
func (p probe) read(t *testing.T) map[string]float64 {
	t.Helper()
	var all metricdata.ResourceMetrics
	if err := p.reader.Collect(context.Background(), &all); err != nil {
		t.Fatal(err)
	}

	got := map[string]float64{}
	name := func(m metricdata.Metrics, set attribute.Set) string {
		return m.Name + "{" + set.Encoded(attribute.DefaultEncoder()) + "}"
	}
	for _, scope := range all.ScopeMetrics {
		for _, m := range scope.Metrics {
			switch d := m.Data.(type) {
			case metricdata.Sum[int64]:
				for _, p := range d.DataPoints {
					got[name(m, p.Attributes)] = float64(p.Value)
				}
			case metricdata.Gauge[float64]:
				for _, p := range d.DataPoints {
					got[name(m, p.Attributes)] = p.Value
				}
			case metricdata.Histogram[float64]:
				for _, p := range d.DataPoints {
					got[name(m, p.Attributes)] = float64(p.Count)
					got["sum of "+name(m, p.Attributes)] = p.Sum
				}
			default:
				t.Fatalf("%s is a %T", m.Name, d)
			}
		}
	}
	return got
}

// TestScheduler runs a real scheduler in virtual time and checks its metrics and spans.
func TestScheduler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProbe(t, Config{})
		mem := coretest.NewStore(store.KindLease)
		s, err := core.New(p.Store(mem), core.Options{OnEvent: p.OnEvent, Timing: core.Timing{Jitter: core.Disabled, CatchUp: core.Disabled}})
		if err != nil {
			t.Fatal(err)
		}

		n := 0
		err = s.Add(core.Job{Name: "hourly", Schedule: core.Every(time.Hour), Handler: p.Handler(func(ctx context.Context, run core.Run) error {
			time.Sleep(12 * time.Second)
			n++
			if n == 2 {
				return errors.New("second one fails")
			}
			return nil
		})})
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Run(ctx) }()
		time.Sleep(3*time.Hour + time.Minute)
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}

		got := p.read(t)
		for series, want := range map[string]float64{
			"anarchon.runs{anarchon.job.name=hourly,anarchon.outcome=success}":                   2,
			"anarchon.runs{anarchon.job.name=hourly,anarchon.outcome=failed}":                    1,
			"anarchon.runs.active{anarchon.job.name=hourly}":                                     0,
			"sum of anarchon.run.duration{anarchon.job.name=hourly,anarchon.outcome=failed}":     12,
			"anarchon.start.lateness{anarchon.job.name=hourly,anarchon.reason=scheduled}":        3,
			"sum of anarchon.start.lateness{anarchon.job.name=hourly,anarchon.reason=scheduled}": 0,
			"anarchon.claims{anarchon.job.name=hourly,anarchon.verdict=won}":                     3,
			"anarchon.store.operation.duration{anarchon.store.operation=claim}":                  3,
			"anarchon.store.operation.duration{anarchon.store.operation=finish}":                 3,
			"anarchon.store.operation.duration{anarchon.store.operation=heartbeat}":              6, // two in each run of 12 s
			"anarchon.lease.margin{anarchon.job.name=hourly}":                                    6,
			"sum of anarchon.lease.margin{anarchon.job.name=hourly}":                             6 * 25, // a lease of 30 s, renewed after 5 s
		} {
			if v, ok := got[series]; !ok || v != want {
				t.Errorf("%s is %v, want %v", series, v, want)
			}
		}

		if len(p.spans.Ended()) != 3 {
			t.Fatalf("got %d spans, want 3", len(p.spans.Ended()))
		}
		ok, bad := p.spans.Ended()[0], p.spans.Ended()[1]
		if ok.Name() != "run hourly" {
			t.Errorf("the first span is named %q, want run hourly", ok.Name())
		}
		if ok.Status().Code != codes.Ok {
			t.Errorf("the first span has status %v, want Ok", ok.Status())
		}
		if took := ok.EndTime().Sub(ok.StartTime()); took != 12*time.Second {
			t.Errorf("the first span took %v, want 12s", took)
		}
		if bad.Status().Code != codes.Error || bad.Status().Description != "second one fails" {
			t.Errorf("the second span has status %v, want the handler's error", bad.Status())
		}
	})
}

func TestRetryIsNeitherLateNorSkipped(t *testing.T) {
	for _, cfg := range []Config{{}, {DropRemovedJobs: true}} {
		synctest.Test(t, func(t *testing.T) {
			p := newProbe(t, cfg)
			s, err := core.New(p.Attach(coretest.NewStore(store.KindLease), core.Options{}))
			if err != nil {
				t.Fatal(err)
			}

			timing := core.Timing{Jitter: core.Disabled, CatchUp: core.Disabled, RetryFor: time.Hour}
			err = s.Add(core.Job{Name: "j", Schedule: core.Every(time.Hour), Timing: timing, Handler: func(_ context.Context, run core.Run) error {
				if run.Retry < 3 {
					return errors.New("the relay is down")
				}
				return nil
			}})
			if err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
			defer cancel()
			if err := s.Run(ctx); err != nil {
				t.Fatal(err)
			}

			got := p.read(t)
			for series, want := range map[string]float64{
				"anarchon.runs{anarchon.job.name=j,anarchon.outcome=failed}":                     1,
				"anarchon.runs{anarchon.job.name=j,anarchon.outcome=failed,anarchon.retry=true}": 2,
				"anarchon.runs{anarchon.job.name=j,anarchon.outcome=success}":                    1,
				"anarchon.start.lateness{anarchon.job.name=j,anarchon.reason=scheduled}":         1,
				"anarchon.start.lateness{anarchon.job.name=j,anarchon.reason=retry}":             3,
				"sum of anarchon.start.lateness{anarchon.job.name=j,anarchon.reason=retry}":      0,
				"anarchon.retries{anarchon.job.name=j}":                                          0,
			} {
				if got[series] != want {
					t.Errorf("%s is %v, want %v", series, got[series], want)
				}
			}
			for series, n := range got {
				if strings.HasPrefix(series, "anarchon.skips") && n > 0 {
					t.Errorf("%s is %v, want 0", series, n)
				}
			}

			var spans []string
			for _, span := range p.spans.Ended() {
				attrs := attribute.NewSet(span.Attributes()...)
				slot, _ := attrs.Value("anarchon.run.slot")
				retry, _ := attrs.Value("anarchon.run.retry")
				reason, _ := attrs.Value(keyReason)
				spans = append(spans, fmt.Sprint(slot.AsString(), " ", reason.AsString(), " ", retry.AsInt64()))
			}
			want := fmt.Sprintf("%s scheduled 0, %[1]s retry 1, %[1]s retry 2, %[1]s retry 3", "2000-01-01T01:00:00Z")
			if got := strings.Join(spans, ", "); got != want {
				t.Errorf("the spans are %s, want %s", got, want)
			}
		})
	}
}

// Seed reports a job's last success from the store before this instance has run the job.
func TestSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		began := time.Now()
		recordRun(t, mem, "old", store.OutcomeSuccess)
		time.Sleep(time.Second)
		recordRun(t, mem, "old", store.OutcomeFailed)

		p := newProbe(t, Config{})
		if err := p.Seed(t.Context(), mem, "old", "new"); err != nil {
			t.Fatal(err)
		}

		got := p.read(t)
		if v := got["anarchon.job.last_success{anarchon.job.name=old}"]; v != float64(began.Unix()) {
			t.Errorf("the last success was at %v, want %v", v, began.Unix())
		}
		if _, ok := got["anarchon.job.last_success{anarchon.job.name=new}"]; ok {
			t.Error("a job that never ran has a last success")
		}
		for _, job := range []string{"old", "new"} {
			if v, ok := got["anarchon.runs{anarchon.job.name="+job+",anarchon.outcome=success}"]; !ok || v != 0 {
				t.Errorf("%s: the counter is %v (present: %v), want 0", job, v, ok)
			}
		}

		mem.SetDown(true)
		if err := p.Seed(t.Context(), mem, "old"); err == nil {
			t.Error("Seed returned no error although the store is down")
		}
	})
}

func TestManualRunsHaveTheirOwnReason(t *testing.T) {
	for reason, want := range map[store.Reason]string{store.ReasonScheduled: "manual", store.ReasonCatchUp: "manual", store.ReasonTakeover: "takeover"} {
		if got := reasonAttr(core.Run{Manual: true, Reason: reason}).Value.AsString(); got != want {
			t.Errorf("a manual run with the reason %v has the label %q; want %q", reason, got, want)
		}
	}
}

// Each event must update the metric that the package documentation describes.
func TestEvents(t *testing.T) {
	p := newProbe(t, Config{NoJobNames: true})
	at := time.Now()
	run := core.Run{Job: "j", ScheduledAt: at, Reason: store.ReasonTakeover}
	for _, e := range []core.Event{
		core.Started{Run: run, At: at.Add(time.Second)},
		core.Interrupted{Run: run}, core.Interrupted{Run: run, HandedOver: true}, core.Lost{Run: run}, core.Unrecorded{Run: run},
		core.Skipped{Reason: core.SkipOverlap}, core.Skipped{Reason: core.SkipUnreachable}, core.Unconfirmed{Run: run}, core.Stuck{Run: run},
		core.StoreFailed{}, core.StoreBack{}, core.EventsDropped{Count: 3},
	} {
		p.OnEvent(e)
	}
	for _, e := range []storekit.Event{storekit.Ready{}, storekit.Ready{}, storekit.Down{}, storekit.EventsDropped{Count: 4}} {
		p.OnPluginEvent(e)
	}

	got := p.read(t)
	for series, want := range map[string]float64{
		"anarchon.takeovers{}": 1,
		"sum of anarchon.start.lateness{anarchon.reason=takeover}": 1,
		"anarchon.runs{anarchon.outcome=interrupted}":              1,
		"anarchon.runs{anarchon.outcome=handed_over}":              1,
		"anarchon.runs{anarchon.outcome=lost}":                     1,
		"anarchon.runs{anarchon.outcome=unrecorded}":               1,
		"anarchon.skips{anarchon.reason=overlap}":                  1,
		"anarchon.skips{anarchon.reason=store unreachable}":        1,
		"anarchon.unconfirmed{}":                                   1,
		"anarchon.stuck{}":                                         1,
		"anarchon.store.outages{}":                                 1,
		"anarchon.events.dropped{}":                                7,
		"anarchon.plugin.starts{}":                                 2,
		"anarchon.plugin.failures{}":                               1,
	} {
		if v, ok := got[series]; !ok || v != want {
			t.Errorf("%s is %v, want %v", series, v, want)
		}
	}
}

// The wrapper passes panics through and records the cause of a cancelled context.
func TestHandler(t *testing.T) {
	p := newProbe(t, Config{})
	if p.Handler(nil) != nil || p.Store(nil) != nil {
		t.Error("Handler(nil) or Store(nil) is not nil")
	}

	func() {
		defer func() {
			if v := recover(); v != "boom" {
				t.Errorf("recovered %v, want boom", v)
			}
		}()
		_ = p.Handler(func(context.Context, core.Run) error { panic("boom") })(t.Context(), core.Run{Job: "j"})
	}()

	ctx, cancel := context.WithCancelCause(t.Context())
	err := p.Handler(func(ctx context.Context, _ core.Run) error {
		cancel(core.ErrLost)
		return ctx.Err()
	})(ctx, core.Run{Job: "j"})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the handler returned %v, want context.Canceled", err)
	}

	spans := p.spans.Ended()
	if len(spans) != 2 || spans[0].Status().Code != codes.Error {
		t.Fatalf("spans = %v, want two, the first with an error", spans)
	}
	hasCause := false
	for _, e := range spans[1].Events() {
		for _, a := range e.Attributes {
			hasCause = hasCause || strings.Contains(a.Value.AsString(), core.ErrLost.Error())
		}
	}
	if !hasCause {
		t.Errorf("the cause is not among %v", spans[1].Events())
	}

	if v := p.read(t)["anarchon.runs.active{anarchon.job.name=j}"]; v != 0 {
		t.Errorf("%v runs are still counted as active", v)
	}
}

// Alerting counters exist before the first failure. An outage counts once even if its cause
// changes, and a refusal for a single job is not an outage.
func TestCountersBeginAtZero(t *testing.T) {
	p := newProbe(t, Config{})
	p.OnEvent(core.Added{Job: "j"})
	got := p.read(t)
	for _, series := range []string{
		"anarchon.runs{anarchon.job.name=j,anarchon.outcome=lost}", "anarchon.skips{anarchon.job.name=j,anarchon.reason=store unreachable}",
		"anarchon.stuck{anarchon.job.name=j}", "anarchon.unconfirmed{anarchon.job.name=j}", "anarchon.store.outages{}", "anarchon.store.failing{}",
	} {
		if v, ok := got[series]; !ok || v != 0 {
			t.Errorf("%s is %v, %v; want 0", series, v, ok)
		}
	}

	type outages struct{ count, failing float64 }
	wantOutages := func(want outages) {
		t.Helper()
		series := p.read(t)
		got := outages{count: series["anarchon.store.outages{}"], failing: series["anarchon.store.failing{}"]}
		if got != want {
			t.Errorf("outages = %+v, want %+v", got, want)
		}
	}

	p.OnEvent(core.StoreFailed{Job: "j"})
	wantOutages(outages{count: 0, failing: 0})

	p.OnEvent(core.StoreFailed{})
	p.OnEvent(core.StoreFailed{})
	wantOutages(outages{count: 1, failing: 1})

	p.OnEvent(core.StoreBack{})
	wantOutages(outages{count: 1, failing: 0})
	if v := p.read(t)["anarchon.store.refusals{anarchon.job.name=j}"]; v != 1 {
		t.Errorf("got %v refusals, want 1", v)
	}
}

// The zero series must leave room for real events within the SDK's default cardinality limit.
func TestManyJobsStayWithinCardinalityLimit(t *testing.T) {
	p := newProbe(t, Config{})
	const jobs = 1000
	for n := range jobs {
		p.OnEvent(core.Added{Job: fmt.Sprint("j", n)})
	}
	for n := range jobs {
		p.OnEvent(core.Succeeded{Run: core.Run{Job: fmt.Sprint("j", n)}})
		p.OnEvent(core.Skipped{Job: fmt.Sprint("j", n), Reason: core.SkipLate})
	}

	got := p.read(t)
	for _, series := range []string{
		"anarchon.runs{anarchon.job.name=j999,anarchon.outcome=success}",
		"anarchon.skips{anarchon.job.name=j999,anarchon.reason=late}",
	} {
		if got[series] != 1 {
			t.Errorf("%s is %v, want 1: the job's name is lost", series, got[series])
		}
	}
}

// Failed calls are timed with their error class, and their responses are not counted.
func TestStoreErrors(t *testing.T) {
	p := newProbe(t, Config{})
	mem := coretest.NewStore(store.KindLease)
	s := p.Store(mem)
	if _, err := s.Claim(t.Context(), store.ClaimRequest{}); !errors.Is(err, store.ErrInvalid) {
		t.Fatal(err)
	}
	mem.SetDown(true)
	if _, err := s.Unfinished(t.Context(), store.UnfinishedRequest{}); err == nil {
		t.Fatal("no error")
	}

	got := p.read(t)
	if got["anarchon.store.operation.duration{anarchon.store.operation=claim,error.type=invalid}"] != 1 {
		t.Errorf("series = %v, want one timed claim with the error type invalid", got)
	}

	down := 0.0
	for series, v := range got {
		if strings.HasPrefix(series, "anarchon.store.operation.duration{anarchon.store.operation=unfinished,error.type=") {
			down += v
		}
		if strings.HasPrefix(series, "anarchon.claims") {
			t.Errorf("%s was counted", series)
		}
	}
	if down != 1 {
		t.Errorf("series = %v, want one timed failure of unfinished", got)
	}
}

// The wrapper must support the optional interfaces of the wrapped store. It must also be
// comparable, so that it can be a map key.
func TestStoreKeepsOptionalInterfaces(t *testing.T) {
	s := newProbe(t, Config{}).Store(coretest.NewStore(store.KindLease))
	if same := map[store.Store]bool{s: true}; !same[s] {
		t.Error("the wrapped store is not equal to itself")
	}
	if _, err := store.SetPause(t.Context(), s, store.PauseRequest{Job: "j", Until: store.Forever, By: "ann"}); err != nil {
		t.Error(err)
	}
	if a, err := store.Jobs(t.Context(), s, store.JobsRequest{Jobs: []string{"j"}}); err != nil || len(a.Jobs) != 1 {
		t.Errorf("Jobs = %+v, %v; want one job", a, err)
	}
}

// Leases of runs whose Finish never succeeded must not accumulate.
func TestLeasesAreSwept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProbe(t, Config{})
		m := newStoreObserver(p.Telemetry)
		for i := range 10 * minSweepSize {
			m.trackLease(attemptKey{job: "j", slot: int64(i), token: 1}, lease{time.Now(), time.Second})
			time.Sleep(time.Second)
		}
		if len(m.leases) > 2*minSweepSize {
			t.Errorf("%d leases are still tracked", len(m.leases))
		}
	})
}
