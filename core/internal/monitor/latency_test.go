package monitor

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
)

func TestLatencyDistinguishesOverloadFromDistance(t *testing.T) {
	const near, far = time.Millisecond, 200 * time.Millisecond
	var l Latency
	for _, step := range []struct {
		when     string
		at, took time.Duration
		wantSlow bool
	}{
		{"on a distant store", time.Second, far, false},
		{"on a nearby store", 2 * time.Second, near, true},
		{"during an overload", roundTripPeriod, far, true},
		{"after the store has moved", 3 * roundTripPeriod, far, false},
	} {
		l.Record(monotonic.Time(step.at), step.took)
		if got := l.IsSlow(3 * far); got != step.wantSlow {
			t.Errorf("%s, IsSlow(%v) = %v; want %v", step.when, 3*far, got, step.wantSlow)
		}
	}
}

func TestLatencyIsKeptAcrossTheEndOfAPeriod(t *testing.T) {
	var l Latency
	l.Record(1, time.Millisecond)
	l.Record(monotonic.Time(roundTripPeriod+time.Second), time.Second)
	if !l.IsSlow(500 * time.Millisecond) {
		t.Error("the first call of a period was taken for the round trip")
	}
}

func TestLatencyAfterStartDuringOverload(t *testing.T) {
	var l Latency
	l.Record(1, time.Second)
	if !l.IsSlow(time.Second) {
		t.Error("a call of a second was taken for the round trip")
	}
}
