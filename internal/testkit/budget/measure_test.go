package budget

import (
	"context"
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

func TestAlternateDiscardsTheFirstRound(t *testing.T) {
	calls := 0.0
	next := func() float64 { calls++; return calls }
	if got, want := Alternate(2, next, next), [][]float64{{3, 5}, {4, 6}}; !reflect.DeepEqual(got, want) {
		t.Errorf("Alternate = %v; want %v", got, want)
	}
}

func TestRateAndLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work := func() { time.Sleep(100 * time.Millisecond) }
		rate := Rate(t, 3, 2*time.Second, func(context.Context, int) (int, error) { work(); return 2, nil })
		if rate != 60 {
			t.Errorf("3 callers with 2 operations every 100 ms reach %v per second; want 60", rate)
		}
		if got := Latency(3, work); got != 100 {
			t.Errorf("Latency = %v ms; want 100", got)
		}
	})
}
