package store_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestFormatDuration(t *testing.T) {
	for text, d := range map[string]time.Duration{
		"0s": 0, "250ms": 250 * time.Millisecond, "10s": 10 * time.Second, "5m": 5 * time.Minute, "10m": 10 * time.Minute,
		"1m30s": 90 * time.Second, "1h": time.Hour, "20h": 20 * time.Hour, "1h10m": 70 * time.Minute, "1h0m10s": time.Hour + 10*time.Second,
		"-1h": -time.Hour, "8784h": store.MaxBound,
	} {
		if got := store.FormatDuration(d); got != text {
			t.Errorf("%v: got %q, want %q", d, got, text)
		}
		if back, err := time.ParseDuration(text); err != nil || back != d {
			t.Errorf("ParseDuration(%q) = %v, %v; want %v", text, back, err, d)
		}
	}
}
