package croncmd

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
)

var (
	escapeHelp       = strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace
	escapeLabelValue = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`).Replace
)

// formatPrometheus returns the metrics of package telemetry in the Prometheus text format, under the
// names that OpenTelemetry's Prometheus exporter gives them. That exporter is not used, because it
// would add the Prometheus client to the module graph of every program that imports this module.
func formatPrometheus(collected metricdata.ResourceMetrics) []byte {
	var b bytes.Buffer
	for _, scope := range collected.ScopeMetrics {
		for _, m := range scope.Metrics {
			name := prometheusName(m.Name)
			if m.Unit == "s" {
				name += "_seconds"
			}

			switch data := m.Data.(type) {
			case metricdata.Sum[int64]:
				if data.IsMonotonic {
					writePoints(&b, name+"_total", "counter", m.Description, data.DataPoints)
				} else {
					writePoints(&b, name, "gauge", m.Description, data.DataPoints)
				}
			case metricdata.Gauge[float64]:
				writePoints(&b, name, "gauge", m.Description, data.DataPoints)
			case metricdata.Histogram[float64]:
				writeHistogram(&b, name, m.Description, data.DataPoints)
			}
		}
	}
	return b.Bytes()
}

func prometheusName(name string) string { return strings.ReplaceAll(name, ".", "_") }

func writeHeader(b *bytes.Buffer, name, kind, help string) {
	fmt.Fprintf(b, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, escapeHelp(help), kind)
}

func writePoints[N int64 | float64](b *bytes.Buffer, name, kind, help string, points []metricdata.DataPoint[N]) {
	writeHeader(b, name, kind, help)
	for _, p := range points {
		writeSample(b, name, p.Attributes.ToSlice(), float64(p.Value))
	}
}

func writeHistogram(b *bytes.Buffer, name, help string, points []metricdata.HistogramDataPoint[float64]) {
	writeHeader(b, name, "histogram", help)
	for _, p := range points {
		labels := slices.Clip(p.Attributes.ToSlice())
		var cumulative uint64
		for i, count := range p.BucketCounts {
			bound := "+Inf"
			if i < len(p.Bounds) {
				bound = formatNumber(p.Bounds[i])
			}
			cumulative += count
			writeSample(b, name+"_bucket", append(labels, attribute.String("le", bound)), float64(cumulative))
		}

		writeSample(b, name+"_sum", labels, p.Sum)
		writeSample(b, name+"_count", labels, float64(p.Count))
	}
}

func writeSample(b *bytes.Buffer, name string, labels []attribute.KeyValue, value float64) {
	b.WriteString(name)
	separator := "{"
	for _, label := range labels {
		fmt.Fprintf(b, `%s%s="%s"`, separator, prometheusName(string(label.Key)), escapeLabelValue(label.Value.AsString()))
		separator = ","
	}
	if len(labels) > 0 {
		b.WriteString("}")
	}
	fmt.Fprintf(b, " %s\n", formatNumber(value))
}

func formatNumber(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
