package telemetry

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/anarchon-go/anarchon/core"
)

// Handler wraps h so that each run gets a span and is counted in anarchon.runs.active. The span
// reflects the handler's own result. The metrics reflect the outcome that the store recorded.
func (t *Telemetry) Handler(h core.Handler) core.Handler {
	if h == nil {
		return nil // let core.Scheduler.Add report the nil handler
	}
	return func(ctx context.Context, run core.Run) (err error) {
		attrs := t.jobAttrs(run.Job)
		ctx, span := t.tracer.Start(ctx, "run "+run.Job, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
			keyJob.String(run.Job),
			attribute.String("anarchon.run.slot", run.ScheduledAt.Format(time.RFC3339Nano)),
			attribute.Int("anarchon.run.attempt", run.Attempt),
			attribute.Int64("anarchon.run.token", int64(run.Token)),
			reasonAttr(run),
			attribute.String("anarchon.instance", run.Instance),
		))
		t.m.active.Add(ctx, 1, attrs)
		returned := false
		defer func() {
			t.m.active.Add(ctx, -1, attrs)
			if cause := context.Cause(ctx); cause != nil {
				span.AddEvent("context cancelled", trace.WithAttributes(attribute.String("anarchon.cause", cause.Error())))
			}
			switch {
			case !returned: // do not recover: core reports the panic
				span.SetStatus(codes.Error, "the handler panicked or called runtime.Goexit")
			case err != nil:
				span.RecordError(err)
				span.SetStatus(codes.Error, err.Error())
			default:
				span.SetStatus(codes.Ok, "")
			}
			span.End()
		}()
		err = h(ctx, run)
		returned = true
		return err
	}
}
