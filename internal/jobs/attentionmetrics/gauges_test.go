package attentionmetrics

import (
	"maps"
	"strings"
	"testing"

	sdk "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

func TestNextRetry(t *testing.T) {
	reader := sdk.NewManualReader()
	meter := sdk.NewMeterProvider(sdk.WithReader(reader)).Meter("")
	groupByInitial := func(job string) string { return job[:1] }
	g, err := New(meter, groupByInitial)
	if err != nil {
		t.Fatal(err)
	}

	wantGauges := func(want map[string]float64, findings ...overview.Finding) {
		t.Helper()
		g.Record(overview.Report{Findings: findings})
		var data metricdata.ResourceMetrics
		if err := reader.Collect(t.Context(), &data); err != nil {
			t.Fatal(err)
		}

		got := map[string]float64{}
		for _, m := range data.ScopeMetrics[0].Metrics {
			for _, p := range m.Data.(metricdata.Gauge[float64]).DataPoints {
				if job, _ := p.Attributes.Value("anarchon.job.name"); strings.Contains(m.Name, "retry") {
					got[m.Name+" "+job.AsString()] = p.Value
				}
			}
		}

		if !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}

	retried := func(job string, number int, dueMillis int64) overview.Finding {
		return overview.Finding{Job: job, Cause: overview.Failed, NextRetry: &overview.PendingRetry{Retry: control.Retry{Number: number, Due: dueMillis}}}
	}
	notRetried := overview.Finding{Job: "b", Cause: overview.Failed}

	// The group "a" reports its earliest retry, which is number 3 of a2 and is due at 5 s.
	wantGauges(map[string]float64{"anarchon.job.next_retry a": 5, "anarchon.job.next_retry_number a": 3},
		retried("a1", 1, 9000), retried("a2", 3, 5000), retried("a3", 2, 7000), notRetried)

	// The series disappear when no retry is pending.
	wantGauges(nil, notRetried)
}
