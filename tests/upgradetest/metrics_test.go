package upgradetest

import "testing"

// TestMetrics checks what dashboards and alerts select: the name, kind and unit of every
// released metric, and the attributes that it is recorded with.
func TestMetrics(t *testing.T) {
	t.Parallel()
	checkGolden(t, "metrics", func(t *testing.T, v *version) facts {
		return parseFacts(run(t, ".", v.probe(t, "metrics")))
	})
}
