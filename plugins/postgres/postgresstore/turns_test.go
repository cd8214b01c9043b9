package postgresstore

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurns(t *testing.T) {
	for name, c := range map[string]struct {
		lost         bool
		takes, waits time.Duration
	}{
		"alone":           {false, time.Millisecond, 0},
		"among others":    {true, time.Millisecond, time.Millisecond},
		"one hangs ahead": {true, time.Hour, longestTurn},
	} {
		synctest.Test(t, func(t *testing.T) {
			var line turns
			line.take(t.Context())(c.lost)
			end, began := line.take(t.Context()), time.Now()
			defer time.AfterFunc(c.takes, func() { end(c.lost) }).Stop()
			line.take(t.Context())
			if got := time.Since(began); got != c.waits {
				t.Errorf("%s: a batch waited %v; want %v", name, got, c.waits)
			}
		})
	}
}
