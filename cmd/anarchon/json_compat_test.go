package main

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestDoctorKeepsReleasedJSONFields checks the durations in the formats of both releases.
func TestDoctorKeepsReleasedJSONFields(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(jobs, []byte("jobs:\n- {name: a, schedule: every 5m}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	_, out, errs := runCommand(t, "doctor", "-json", "-plugin", plugin, "-config", "path="+path, "-jobs", jobs)
	var report struct {
		RoundTripNanoseconds int64
		RoundTripSeconds     float64
		Jobs                 []map[string]any
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Jobs) != 1 {
		t.Fatalf("got %v, want a JSON report with one job:\n%s%s", err, out, errs)
	}

	if ns := report.RoundTripNanoseconds; ns <= 0 || math.Abs(float64(ns)-report.RoundTripSeconds*1e9) > 1 {
		t.Errorf("roundTripNanoseconds = %d, roundTripSeconds = %v; want the same positive duration", ns, report.RoundTripSeconds)
	}
	for field, want := range map[string]any{
		"smallestGap": "5m", "smallestGapSeconds": 300.0, "mustBeRemembered": "1m22s", "mustBeRememberedSeconds": 82.0,
	} {
		if got := report.Jobs[0][field]; got != want {
			t.Errorf("%s = %#v, want %#v", field, got, want)
		}
	}
}
