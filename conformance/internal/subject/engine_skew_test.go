package subject

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestEngineSkew(t *testing.T) {
	for _, tc := range []struct{ skew, latency time.Duration }{
		{skew: 0, latency: 5 * time.Second},
		{skew: -3 * time.Second},
		{skew: -12 * time.Hour},
		{skew: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			date := func(context.Context, ...string) (string, error) {
				time.Sleep(tc.latency)
				now := time.Now().Add(tc.skew)
				time.Sleep(tc.latency)
				return fmt.Sprintln(now.Unix()), nil
			}
			if got := engineSkew(t.Context(), date); got != tc.skew {
				t.Errorf("engineSkew with a latency of %v = %v, want %v", tc.latency, got, tc.skew)
			}
		})
	}
}
