package rules

import (
	"errors"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestKeepReturnsTheFirstReason(t *testing.T) {
	const now, before = 200, 100
	const notKept store.KeepReason = 0
	paused := store.Pause{From: 1, Until: now + 1, By: "ann"}
	for name, tc := range map[string]struct {
		job  Job
		want store.KeepReason
	}{
		"unknown":        {Job{}, notKept},
		"old":            {Job{Granted: true, Newest: before - 1, LastToken: before - 1}, notKept},
		"recent slot":    {Job{Granted: true, Newest: before, LastToken: 1}, store.KeepRecent},
		"recent token":   {Job{Granted: true, Newest: 1, LastToken: before}, store.KeepRecent},
		"expired pause":  {Job{Pause: store.Pause{From: 1, Until: now, By: "ann"}}, notKept},
		"paused, recent": {Job{Pause: paused, Granted: true, Newest: before}, store.KeepPaused},
		"every reason":   {Job{Runs: []*Attempt{{}}, Pause: paused, Granted: true, Newest: before}, store.KeepUnfinished},
	} {
		if got := tc.job.Keep(now, before); got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestPruneTimeMustNotBeInTheFuture(t *testing.T) {
	if err := CheckPruneTime(100, 100); err != nil {
		t.Errorf("the store's time: %v", err)
	}
	if err := CheckPruneTime(100, 101); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("1 ms ahead: %v; want ErrInvalid", err)
	}
}
