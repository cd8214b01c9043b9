package telemetry

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// scope is the OpenTelemetry instrumentation scope of this package.
const scope = "github.com/anarchon-go/anarchon/telemetry"

// Config configures where metrics and spans are sent. The zero value uses the global providers.
type Config struct {
	MeterProvider  metric.MeterProvider // nil means the global provider
	TracerProvider trace.TracerProvider // nil means the global provider
	// NoJobNames omits the attribute anarchon.job.name from the metrics. Set it if the service has
	// too many jobs for one series per job.
	NoJobNames bool
}

// Telemetry records metrics and spans for one scheduler. Its methods are safe for concurrent use.
type Telemetry struct {
	cfg    Config
	tracer trace.Tracer
	m      instruments

	failing atomic.Bool // the scheduler has reported a store outage that has not ended

	zeroed *zeroedJobs
}

// zeroedJobs is the set of jobs whose counters have been initialized to 0. Telemetry holds it by
// pointer so that Telemetry remains a comparable type.
type zeroedJobs struct {
	mu   sync.Mutex
	jobs map[string]struct{}
}

// add adds job to the set. It returns false if job is already present or the set is full.
func (z *zeroedJobs) add(job string) bool {
	z.mu.Lock()
	defer z.mu.Unlock()
	if _, done := z.jobs[job]; done || len(z.jobs) == maxZeroedJobs {
		return false
	}
	z.jobs[job] = struct{}{}
	return true
}

// New creates the metric instruments. It fails only if the MeterProvider refuses an instrument.
func New(cfg Config) (*Telemetry, error) {
	if cfg.MeterProvider == nil {
		cfg.MeterProvider = otel.GetMeterProvider()
	}
	if cfg.TracerProvider == nil {
		cfg.TracerProvider = otel.GetTracerProvider()
	}
	t := &Telemetry{zeroed: &zeroedJobs{jobs: map[string]struct{}{}}, cfg: cfg, tracer: cfg.TracerProvider.Tracer(scope)}
	var err error
	if t.m, err = newInstruments(cfg.MeterProvider.Meter(scope)); err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	ctx := context.Background()
	for _, c := range []metric.Int64Counter{t.m.outages, t.m.pluginStarts, t.m.pluginFailures, t.m.dropped} {
		c.Add(ctx, 0)
	}
	t.m.failing.Add(ctx, 0)
	return t, nil
}

// abnormalSkips lists the skip reasons that indicate a problem, as opposed to skips that the job's
// configuration calls for.
var abnormalSkips = []core.SkipReason{
	core.SkipLate, core.SkipEarly, core.SkipCapacity, core.SkipUnreachable, core.SkipUnknown, core.SkipRefused, core.SkipExhausted,
}

// maxZeroedJobs limits the number of jobs whose counters initCounters initializes. The SDK keeps
// 2000 series per counter and merges later ones without the job name, so the zero series must leave
// room for the series of real events.
const maxZeroedJobs = 100

// initCounters initializes the job's alerting counters to 0, because a series that first appears
// with the value 1 shows no increase.
func (t *Telemetry) initCounters(job string) {
	if !t.zeroed.add(job) {
		return
	}
	ctx := context.Background()
	for _, outcome := range []string{"success", "failed", "handed_over", "interrupted", "lost", "unrecorded"} {
		t.m.runs.Add(ctx, 0, t.jobAttrs(job, keyOutcome.String(outcome)))
	}
	for _, reason := range abnormalSkips {
		t.m.skips.Add(ctx, 0, t.jobAttrs(job, keyReason.String(string(reason))))
	}
	for _, c := range []metric.Int64Counter{t.m.takeovers, t.m.unconfirmed, t.m.stuck, t.m.refusals} {
		c.Add(ctx, 0, t.jobAttrs(job))
	}
}

// Attribute keys.
const (
	keyJob       = attribute.Key("anarchon.job.name")
	keyOutcome   = attribute.Key("anarchon.outcome")
	keyReason    = attribute.Key("anarchon.reason")
	keyVerdict   = attribute.Key("anarchon.verdict")
	keyOperation = attribute.Key("anarchon.store.operation")
	keyError     = attribute.Key("error.type") // from the OpenTelemetry semantic conventions
)

// jobAttrs returns the attributes of a per-job measurement: more, and the job name unless
// NoJobNames is set.
func (t *Telemetry) jobAttrs(job string, more ...attribute.KeyValue) metric.MeasurementOption {
	if !t.cfg.NoJobNames {
		more = append(more, keyJob.String(job))
	}
	return metric.WithAttributeSet(attribute.NewSet(more...))
}

// reasonAttr returns why an attempt started. The first attempt of a manual run has a reason of its
// own.
func reasonAttr(run core.Run) attribute.KeyValue {
	if run.Manual && run.Reason != store.ReasonTakeover {
		return keyReason.String("manual")
	}
	return keyReason.String(run.Reason.String())
}

// OnEvent records the metrics for a scheduler event. Use it as [core.Options.OnEvent].
func (t *Telemetry) OnEvent(e core.Event) {
	ctx := context.Background()
	switch e := e.(type) {
	case core.Added:
		t.initCounters(e.Job)
	case core.Started:
		lateness := e.At.Sub(e.Run.ScheduledAt)
		if e.Run.Rerun { // the age of the slot says nothing about the scheduler
			lateness = 0
		}
		t.m.lateness.Record(ctx, lateness.Seconds(), t.jobAttrs(e.Run.Job, reasonAttr(e.Run)))
		if e.Run.Reason == store.ReasonTakeover {
			t.m.takeovers.Add(ctx, 1, t.jobAttrs(e.Run.Job))
		}
	case core.Succeeded:
		t.recordRunEnd(e.Run.Job, "success", e.Took)
		t.recordSuccess(e.Run.Job, time.Now())
	case core.Failed:
		t.recordRunEnd(e.Run.Job, "failed", e.Took)
	case core.Interrupted:
		outcome := "interrupted"
		if e.HandedOver {
			outcome = "handed_over"
		}
		t.recordRunEnd(e.Run.Job, outcome, e.Took)
	case core.Lost:
		t.m.runs.Add(ctx, 1, t.jobAttrs(e.Run.Job, keyOutcome.String("lost")))
	case core.Unrecorded:
		t.m.runs.Add(ctx, 1, t.jobAttrs(e.Run.Job, keyOutcome.String("unrecorded")))
	case core.Skipped:
		t.m.skips.Add(ctx, 1, t.jobAttrs(e.Job, keyReason.String(string(e.Reason))))
	case core.Unconfirmed:
		t.m.unconfirmed.Add(ctx, 1, t.jobAttrs(e.Run.Job))
	case core.Stuck:
		t.m.stuck.Add(ctx, 1, t.jobAttrs(e.Run.Job))
	case core.StoreFailed:
		switch {
		case e.Job != "":
			t.m.refusals.Add(ctx, 1, t.jobAttrs(e.Job))
		case !t.failing.Swap(true): // count an outage once, even if its cause changes
			t.m.outages.Add(ctx, 1)
			t.m.failing.Add(ctx, 1)
		}
	case core.StoreBack:
		if t.failing.Swap(false) {
			t.m.failing.Add(ctx, -1)
		}
	case core.EventsDropped:
		t.m.dropped.Add(ctx, int64(e.Count))
	}
}

func (t *Telemetry) recordRunEnd(job, outcome string, took time.Duration) {
	ctx := context.Background()
	how := t.jobAttrs(job, keyOutcome.String(outcome))
	t.m.runs.Add(ctx, 1, how)
	t.m.duration.Record(ctx, took.Seconds(), how)
}

func (t *Telemetry) recordSuccess(job string, at time.Time) {
	t.m.lastSuccess.Record(context.Background(), float64(at.UnixMilli())/1000, metric.WithAttributes(keyJob.String(job)))
}

// seedHistoryLimit is the number of a job's most recent attempts that Seed searches for a success.
const seedHistoryLimit = 100

// Seed reads the time of each job's last success from the store and initializes the job's counters
// to 0. Without it, an alert for a job that has not run could fail to fire, or fire wrongly, after
// a restart. Call Seed once the jobs are known. If the backend keeps no history, Seed only
// initializes the counters.
func (t *Telemetry) Seed(ctx context.Context, s store.Store, jobs ...string) error {
	d, err := s.Describe(ctx)
	if err != nil {
		return fmt.Errorf("telemetry: %w", err)
	}
	for _, job := range jobs {
		t.initCounters(job)
		for _, outcome := range []string{"success", "failed"} {
			t.m.runs.Add(ctx, 0, t.jobAttrs(job, keyOutcome.String(outcome)))
		}
		if !d.History {
			continue
		}
		ans, err := s.History(ctx, store.HistoryRequest{Job: job, Limit: seedHistoryLimit})
		if err != nil {
			return fmt.Errorf("telemetry: history of %q: %w", job, err)
		}
		for _, a := range ans.Attempts {
			if a.Status == store.StatusSuccess && a.EndedAt != 0 {
				t.recordSuccess(job, store.Time(a.EndedAt))
				break
			}
		}
	}
	return nil
}

// OnPluginEvent records the metrics for a plugin lifecycle event. Use it as
// [storekit.Plugin.OnEvent].
func (t *Telemetry) OnPluginEvent(e storekit.Event) {
	ctx := context.Background()
	switch e := e.(type) {
	case storekit.Ready:
		t.m.pluginStarts.Add(ctx, 1)
	case storekit.Down:
		t.m.pluginFailures.Add(ctx, 1)
	case storekit.EventsDropped:
		t.m.dropped.Add(ctx, int64(e.Count))
	}
}

// errorType returns the value of the error.type attribute for a store error.
func errorType(err error) string {
	switch {
	case errors.Is(err, store.ErrInvalid):
		return "invalid"
	case errors.Is(err, store.ErrNotApplied):
		return "not_applied"
	}
	return "unknown"
}
