package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestMetricsReferenceIsComplete checks that the reference lists exactly the metrics that
// Prometheus scrapes, with their types.
func TestMetricsReferenceIsComplete(t *testing.T) {
	const path = "../../docs/reference/metrics.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	listed := map[string]string{}
	metricRow := regexp.MustCompile("(?m)^\\| `(anarchon_\\w+)` \\| (counter|gauge|histogram) \\|")
	for _, row := range metricRow.FindAllStringSubmatch(string(page), -1) {
		name, kind := row[1], row[2]
		if !strings.HasPrefix(name, "anarchon_cron_") { // only anarchon cron serves these
			listed[name] = kind
		}
	}

	scraped := regexp.MustCompile(`(?m)^# TYPE (anarchon_\w+) (\w+)$`).FindAllStringSubmatch(scrape(t), -1)
	if len(scraped) == 0 {
		t.Fatal("no metric was scraped")
	}

	for _, m := range scraped {
		if name, kind := m[1], m[2]; listed[name] != kind {
			t.Errorf("%s has no row for the %s %s", path, kind, name)
		}
		delete(listed, m[1])
	}
	for name := range listed {
		t.Errorf("%s lists %s, which is not scraped", path, name)
	}
}
