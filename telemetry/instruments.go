package telemetry

import (
	"errors"

	"go.opentelemetry.io/otel/metric"
)

// instruments holds the metric instruments. The package documentation describes each metric.
type instruments struct {
	// jobSeries holds the values of the observable instruments.
	runs, retries, takeovers, skips, unconfirmed, stuck, claims, refusals, active metric.Int64Observable
	lastSuccess, lastMissed                                                       metric.Float64Observable

	outages, pluginStarts, pluginFailures, dropped   metric.Int64Counter
	failing                                          metric.Int64UpDownCounter
	duration, lateness, operation, margin, remaining metric.Float64Histogram
}

// Histogram bucket boundaries, in seconds except for fractionBounds. Runs take milliseconds to
// hours, starts are delayed by at least the jitter, store calls take milliseconds, and a lease
// margin is at most the lease length.
var (
	runBounds       = []float64{0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 4 * 3600}
	latenessBounds  = []float64{0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60, 300, 3600}
	operationBounds = []float64{0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5}
	fractionBounds  = []float64{0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1}
	marginBounds    = []float64{0, 1, 2, 5, 10, 15, 20, 25, 30, 60, 120}
)

// newInstruments creates the instruments, and registers observe as the callback of the observable ones.
func newInstruments(m metric.Meter, observe metric.Callback) (i instruments, err error) {
	var errs []error
	var observables []metric.Observable
	jobCounter := func(into *metric.Int64Observable, name, unit, text string) {
		var err error
		*into, err = m.Int64ObservableCounter(name, metric.WithUnit(unit), metric.WithDescription(text))
		errs, observables = append(errs, err), append(observables, *into)
	}
	jobTime := func(into *metric.Float64Observable, name, text string) {
		var err error
		*into, err = m.Float64ObservableGauge(name, metric.WithUnit("s"), metric.WithDescription(text))
		errs, observables = append(errs, err), append(observables, *into)
	}
	counter := func(into *metric.Int64Counter, name, unit, text string) {
		var err error
		*into, err = m.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(text))
		errs = append(errs, err)
	}
	histogram := func(into *metric.Float64Histogram, name, unit, text string, bounds []float64) {
		var err error
		*into, err = m.Float64Histogram(name, metric.WithUnit(unit), metric.WithDescription(text), metric.WithExplicitBucketBoundaries(bounds...))
		errs = append(errs, err)
	}
	jobCounter(&i.runs, "anarchon.runs", "{run}", "Runs that ended, by outcome.")
	jobCounter(&i.retries, "anarchon.retries", "{retry}", "Failed handler calls for which core.Retry scheduled another call.")
	jobCounter(&i.takeovers, "anarchon.takeovers", "{run}", "Runs that this instance took over.")
	jobCounter(&i.skips, "anarchon.skips", "{slot}", "Slots that this instance did not run, by reason.")
	jobCounter(&i.unconfirmed, "anarchon.unconfirmed", "{run}", "Running handlers whose lease expired before it was renewed.")
	jobCounter(&i.stuck, "anarchon.stuck", "{run}", "Handlers that ignored their cancelled context past the stop timeout.")
	jobCounter(&i.claims, "anarchon.claims", "{claim}", "Claims that received a verdict, by verdict.")
	counter(&i.outages, "anarchon.store.outages", "{outage}", "Store outages that this instance observed.")
	jobCounter(&i.refusals, "anarchon.store.refusals", "{job}", "Jobs for which the store refuses a valid takeover or history request.")
	counter(&i.pluginStarts, "anarchon.plugin.starts", "{start}", "Times that the plugin's process became ready.")
	counter(&i.pluginFailures, "anarchon.plugin.failures", "{failure}", "Times that the plugin died, hung or did not start.")
	counter(&i.dropped, "anarchon.events.dropped", "{event}", "Events that were dropped because their consumer was too slow.")
	i.active, err = m.Int64ObservableUpDownCounter("anarchon.runs.active", metric.WithUnit("{run}"), metric.WithDescription("Handlers currently running in this instance."))
	errs, observables = append(errs, err), append(observables, i.active)
	i.failing, err = m.Int64UpDownCounter("anarchon.store.failing", metric.WithUnit("{store}"), metric.WithDescription("1 while this instance's store calls are failing, otherwise 0."))
	errs = append(errs, err)
	jobTime(&i.lastSuccess, "anarchon.job.last_success", "Unix time of the job's last successful run known to this instance.")
	jobTime(&i.lastMissed, "anarchon.job.last_missed", "Unix time at which this instance last found missed slots of the job.")
	histogram(&i.duration, "anarchon.run.duration", "s", "Time from a handler's start to its end.", runBounds)
	histogram(&i.lateness, "anarchon.start.lateness", "s", "Time from a slot to its handler's start.", latenessBounds)
	histogram(&i.operation, "anarchon.store.operation.duration", "s", "Duration of a store call.", operationBounds)
	histogram(&i.margin, "anarchon.lease.margin", "s", "Time left on a lease when its renewal was confirmed.", marginBounds)
	histogram(&i.remaining, "anarchon.lease.remaining", "1", "Fraction of a lease left when its renewal was confirmed.", fractionBounds)
	if err := errors.Join(errs...); err != nil {
		return i, err
	}
	_, err = m.RegisterCallback(observe, observables...)
	return i, err
}
