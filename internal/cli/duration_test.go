package cli

import (
	"testing"
	"time"
)

func TestDaysDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{ // 0 for an error
		"90m": 90 * time.Minute, "3d": 72 * time.Hour, "1d12h": 36 * time.Hour, "0.5d": 12 * time.Hour,
		"d": 0, "1d-1h": 0, "1h2d": 0, "-1d": 0, "1d1d": 0, "200000d": 0, "": 0,
	} {
		var got DaysDuration
		if err := got.Set(text); time.Duration(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %v, %v; want %v", text, time.Duration(got), err, want)
		}
	}
}
