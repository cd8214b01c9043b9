package telemetry

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// retention is how long the series of a removed job outlive the removal and their last update, so
// that their final values are collected.
// The series remain if the Removed event was dropped, or if OnEvent is used without Handler and a
// run ends after this time.
const retention = 5 * time.Minute

// maxZeroedLabels limits the number of job labels whose counters are initialized to 0. The SDK
// keeps 2000 series per counter and merges later ones without the job name, so the zero series must
// leave room for the series of real events.
const maxZeroedLabels = 100

// jobSeries records the per-job counters and gauges. With DropRemovedJobs they are observable
// instruments whose values jobSeries holds, because the SDK drops a series that a callback no longer
// reports, but cannot delete a series of a synchronous instrument.
type jobSeries struct {
	group      func(job string) string // maps a job's name to its label
	noJobNames bool
	observable bool

	mu     sync.Mutex
	labels map[string]*jobLabel
	index  map[seriesKey]*series
	// all is in order of creation. The SDK applies its cardinality limit again in each collection, so
	// a changing order would change which series it merges.
	all     []*series
	zeroed  int // the number of labels that are zeroed
	sweptAt time.Time
}

// jobLabel is the state of one value of anarchon.job.name, which stands for a job or a group.
type jobLabel struct {
	jobs    map[string]struct{} // the jobs that were added and not removed
	removed bool                // the last job was removed; false if no job was ever added
	zeroed  bool                // the alerting counters were initialized
	running int                 // handlers that have not returned
	updated time.Time
}

func (l *jobLabel) expired(now time.Time) bool {
	return l.removed && l.running == 0 && now.Sub(l.updated) >= retention
}

type seriesKey struct {
	// Either counter or gauge is set.
	counter *jobCounter
	gauge   *jobGauge
	owner   *jobLabel // nil for a series without a job name, which never expires
	extra   extraAttrs
}

type series struct {
	seriesKey
	attrs metric.MeasurementOption
	value int64 // a count, or Unix milliseconds for a gauge
}

func (e *series) setGauge(unixMilli int64) {
	e.value = unixMilli
	if e.gauge.synchronous != nil {
		e.gauge.synchronous.Record(context.Background(), float64(unixMilli)/1000, e.attrs)
	}
}

// extraAttrs holds the attributes of a series besides the job name. An unused element is noAttr.
type extraAttrs [2]attribute.KeyValue

// noAttr is the extra attribute of a series that has only the job name.
var noAttr attribute.KeyValue

func newJobSeries(group func(string) string, cfg Config) *jobSeries {
	return &jobSeries{
		group:      group,
		noJobNames: cfg.NoJobNames,
		observable: cfg.DropRemovedJobs,
		labels:     map[string]*jobLabel{},
		index:      map[seriesKey]*series{},
	}
}

// withLabel calls f with s.mu held and the label of job, which it creates if necessary.
func (s *jobSeries) withLabel(job string, f func(name string, l *jobLabel)) {
	name := s.group(job) // user-supplied, so it is called without the lock
	s.mu.Lock()
	defer s.mu.Unlock()

	l := s.labels[name]
	if l == nil {
		l = &jobLabel{jobs: map[string]struct{}{}}
		s.labels[name] = l
	}
	l.updated = time.Now()
	f(name, l)
}

// attrsOf returns the attributes of a series: extra, and the job label if named is set.
func attrsOf(label string, named bool, extra extraAttrs) metric.MeasurementOption {
	var attrs []attribute.KeyValue
	for _, attr := range extra {
		if attr.Valid() {
			attrs = append(attrs, attr)
		}
	}
	if named {
		attrs = append(attrs, keyJob.String(label))
	}
	return metric.WithAttributeSet(attribute.NewSet(attrs...))
}

// findOrCreate returns the series for key. The caller must hold s.mu.
func (s *jobSeries) findOrCreate(key seriesKey, name string) *series {
	if found := s.index[key]; found != nil {
		return found
	}

	created := &series{seriesKey: key, attrs: attrsOf(name, key.owner != nil, key.extra)}
	s.index[key] = created
	s.all = append(s.all, created)
	return created
}

// add adds n to a counter of job.
func (s *jobSeries) add(ctx context.Context, counter *jobCounter, job string, extra attribute.KeyValue, n int64) {
	s.addWithAttrs(ctx, counter, job, extraAttrs{extra}, n)
}

// addWithAttrs is like add for a series with two extra attributes.
func (s *jobSeries) addWithAttrs(ctx context.Context, counter *jobCounter, job string, extra extraAttrs, n int64) {
	if !s.observable {
		counter.synchronous.Add(ctx, n, attrsOf(s.group(job), !s.noJobNames, extra))
		return
	}

	s.withLabel(job, func(name string, l *jobLabel) {
		if s.noJobNames {
			l = nil
		}
		found := s.findOrCreate(seriesKey{counter: counter, owner: l, extra: extra}, name)
		found.value += n
	})
}

// setTime sets a gauge of job to at. The gauges have the job name even with NoJobNames.
func (s *jobSeries) setTime(gauge *jobGauge, job string, at time.Time) {
	s.withLabel(job, func(name string, l *jobLabel) {
		s.findOrCreate(seriesKey{gauge: gauge, owner: l}, name).setGauge(at.UnixMilli())
	})
}

// advanceTime is like setTime, but keeps a later value.
func (s *jobSeries) advanceTime(gauge *jobGauge, job string, at time.Time) {
	s.withLabel(job, func(name string, l *jobLabel) {
		found := s.findOrCreate(seriesKey{gauge: gauge, owner: l}, name)
		found.setGauge(max(found.value, at.UnixMilli()))
	})
}

// addRunning adds n to the number of running handlers, which keep the series of job from expiring.
func (s *jobSeries) addRunning(job string, n int) {
	s.withLabel(job, func(_ string, l *jobLabel) { l.running += n })
}

// markZeroed reports whether the caller should initialize the counters of job. It returns true once
// per label, for at most maxZeroedLabels labels at a time.
func (s *jobSeries) markZeroed(job string) (marked bool) {
	s.withLabel(job, func(_ string, l *jobLabel) {
		marked = !l.zeroed && s.zeroed < maxZeroedLabels
		if marked {
			l.zeroed = true
			s.zeroed++
		}
	})
	return marked
}

func (s *jobSeries) addJob(job string) {
	s.withLabel(job, func(_ string, l *jobLabel) {
		l.jobs[job] = struct{}{}
		l.removed = false
	})
}

func (s *jobSeries) removeJob(job string) {
	s.withLabel(job, func(_ string, l *jobLabel) {
		delete(l.jobs, job)
		l.removed = len(l.jobs) == 0
		if time.Since(s.sweptAt) >= retention { // free the memory even if nothing collects the metrics
			s.sweep()
		}
	})
}

// sweep deletes the expired labels and their series. The caller must hold s.mu.
func (s *jobSeries) sweep() {
	now := time.Now()
	s.sweptAt = now

	for name, l := range s.labels {
		if l.expired(now) {
			delete(s.labels, name)
			if l.zeroed && s.observable { // otherwise the SDK still has the zero series
				s.zeroed--
			}
		}
	}

	s.all = slices.DeleteFunc(s.all, func(e *series) bool {
		expired := e.owner != nil && e.owner.expired(now)
		if expired {
			delete(s.index, e.seriesKey)
		}
		return expired
	})
}

// observe is the SDK's callback. It reports a copy of the series, because store calls wait for s.mu.
func (s *jobSeries) observe(_ context.Context, o metric.Observer) error {
	s.mu.Lock()
	s.sweep()
	snapshot := make([]series, len(s.all))
	for i, e := range s.all {
		snapshot[i] = *e
	}
	s.mu.Unlock()

	for _, e := range snapshot {
		if e.counter != nil {
			o.ObserveInt64(e.counter.observable, e.value, e.attrs)
		} else {
			o.ObserveFloat64(e.gauge.observable, float64(e.value)/1000, e.attrs)
		}
	}
	return nil
}
