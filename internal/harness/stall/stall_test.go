package stall

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchReportsSlowestProbe(t *testing.T) {
	tests := []struct {
		name      string
		probes    []time.Duration // how long each probe takes; later probes are instant
		stopAfter time.Duration
		want      time.Duration
	}{
		{"idle", nil, time.Minute, 0},
		{"one stall", []time.Duration{0, 9 * time.Second, time.Second}, time.Minute, 9 * time.Second},
		{"stopped during the stall", []time.Duration{0, 9 * time.Second}, 2 * time.Second, 9 * time.Second},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				probes := tt.probes
				longest := Watch(time.Second, func() {
					if len(probes) > 0 {
						time.Sleep(probes[0])
						probes = probes[1:]
					}
				})

				time.Sleep(tt.stopAfter)
				if got := longest(); got != tt.want {
					t.Errorf("the longest delay is %v; want %v", got, tt.want)
				}
			})
		})
	}
}
