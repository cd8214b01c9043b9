package croncmd

import (
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

func TestFormatPrometheus(t *testing.T) {
	job := attribute.NewSet(attribute.String("job.name", "a\"b\\c\nd"))
	counter := metricdata.Sum[int64]{IsMonotonic: true, DataPoints: []metricdata.DataPoint[int64]{{Attributes: job, Value: 3}}}
	upDownCounter := metricdata.Sum[int64]{DataPoints: []metricdata.DataPoint[int64]{{Value: 1}}}
	gauge := metricdata.Gauge[float64]{DataPoints: []metricdata.DataPoint[float64]{{Value: 1798362000.25}}}
	histogram := metricdata.Histogram[float64]{DataPoints: []metricdata.HistogramDataPoint[float64]{
		{Bounds: []float64{0.5, 1}, BucketCounts: []uint64{1, 0, 2}, Count: 3, Sum: 4.5},
	}}
	metrics := []metricdata.Metrics{
		{Name: "x.runs", Unit: "{run}", Description: "Runs.", Data: counter},
		{Name: "x.active", Description: "Two\nlines.", Data: upDownCounter},
		{Name: "x.last", Unit: "s", Description: "Time.", Data: gauge},
		{Name: "x.took", Unit: "s", Description: "Took.", Data: histogram},
	}

	got := formatPrometheus(metricdata.ResourceMetrics{ScopeMetrics: []metricdata.ScopeMetrics{{Metrics: metrics}}})
	const want = `# HELP x_runs_total Runs.
# TYPE x_runs_total counter
x_runs_total{job_name="a\"b\\c\nd"} 3
# HELP x_active Two\nlines.
# TYPE x_active gauge
x_active 1
# HELP x_last_seconds Time.
# TYPE x_last_seconds gauge
x_last_seconds 1798362000.25
# HELP x_took_seconds Took.
# TYPE x_took_seconds histogram
x_took_seconds_bucket{le="0.5"} 1
x_took_seconds_bucket{le="1"} 1
x_took_seconds_bucket{le="+Inf"} 3
x_took_seconds_sum 4.5
x_took_seconds_count 3
`
	if string(got) != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
