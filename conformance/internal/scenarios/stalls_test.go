package scenarios

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchResponsesIgnoresScriptedOutages(t *testing.T) {
	errDown := errors.New("connection refused")
	type call struct {
		kill, restart bool // what the script does during the call
		takes         time.Duration
		err           error
	}
	outage := []call{
		{takes: time.Millisecond},
		{kill: true, takes: 9 * time.Second}, // the store responds just before it dies
		{takes: 8 * time.Second, err: errDown},
		{restart: true, takes: 7 * time.Second, err: errDown},
		{takes: 6 * time.Second}, // the plugin reconnects
	}

	tests := []struct {
		name  string
		calls []call
		want  time.Duration
	}{
		{"slow response", []call{{}, {takes: 3 * time.Second}, {takes: time.Second}}, 3 * time.Second},
		{"timeout", []call{{takes: 10 * time.Second, err: context.DeadlineExceeded}}, 10 * time.Second},
		{"scripted outage", outage, time.Millisecond},
		{"slow response after an outage", append(outage, call{takes: 2 * time.Second}), 2 * time.Second},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var kills storeKills
				calls := tt.calls
				longest := watchResponses(&kills, func() error {
					if len(calls) == 0 {
						return nil
					}

					c := calls[0]
					calls = calls[1:]
					if c.kill {
						kills.killed.Add(1)
					}
					if c.restart {
						kills.restarted.Add(1)
					}
					time.Sleep(c.takes)
					return c.err
				})

				time.Sleep(time.Minute)
				if got := longest(); got != tt.want {
					t.Errorf("the longest response time is %v; want %v", got, tt.want)
				}
			})
		})
	}
}

func TestPerformSharesConcurrencyAmongStages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stages := []*Stage{{Name: "a"}, {Name: "b"}, {Name: "c"}}
		var mu sync.Mutex
		running, peak := map[string]int{}, map[string]int{}
		count := func(st *Stage, n int) {
			mu.Lock()
			defer mu.Unlock()
			running[st.Name] += n
			peak[st.Name] = max(peak[st.Name], running[st.Name])
		}
		play := func(st *Stage, s *Scenario) *Result {
			count(st, 1)
			time.Sleep(time.Second)
			count(st, -1)
			return &Result{Scenario: s}
		}

		perform(t.Context(), stages, Scenarios(), 6, play, func(*Result) {})
		if want := map[string]int{"a": 2, "b": 2, "c": 2}; !maps.Equal(peak, want) {
			t.Errorf("the peak numbers of concurrent plays are %v; want %v", peak, want)
		}
	})
}
