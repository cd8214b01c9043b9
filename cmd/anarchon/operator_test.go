package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// The runs command opens the plugin read-only, which is a different path from the other commands.
func TestCommandsShareControlRecords(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute) // the job n
	record := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: "every 1h"}}}
	if _, err := open(t, plugin, path).PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("daily"))}}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ line, want string }{
		{"runs daily", "daily: the job is registered and has not run yet."},
		{"runs dayly", "Did you mean daily?"},
		{"pause daily -why w -for 1h", "daily: paused"},
		{"pause -all -why w -no-wait", "the pause of daily ends before the pause of all jobs"},
		{"pause n -why w -for 1h", "the pause of n ends before the pause of all jobs"},
		{"runs", "The namespace is paused"},
		{"forget daily", "to end the pause of daily: anarchon resume"},
		{"runs -overview", "daily"},
	} {
		code, out, errs := runCommand(t, append(strings.Fields(c.line), "-plugin", plugin, "-config", "path="+path)...)
		if code != 0 || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit code %d\n%s%swant %q", c.line, code, out, errs, c.want)
		}
	}
}

func TestForgetWarnsAboutRecentRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "n")
		run, err := handOverRun(t, s, "n")
		if err == nil {
			_, err = store.EndRun(t.Context(), s, run, "kim", store.ClosedBy+"kim")
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			o, _, errs := newTestOperator(t, s)
			if err := o.forget(t.Context(), []string{"n"}); err != nil || strings.Contains(errs.String(), "n ran in the last 24 hours") != want {
				t.Errorf("forget: %v, %q; want a warning: %t", err, errs, want)
			}
			time.Sleep(25 * time.Hour)
		}
	})
}

func TestTriggerTimeoutNamesTheRunInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "n")
		if _, err := s.Claim(t.Context(), due("n")); err != nil {
			t.Fatal(err)
		}
		o, _, _ := newTestOperator(t, s)
		err := o.trigger(t.Context(), operator.TriggerRequest{Job: "n", Expiry: 3 * time.Second})
		if err == nil || !strings.Contains(err.Error(), "slot 2000-01-01T00:00:00Z is still in progress on host-b") {
			t.Errorf("trigger: %v", err)
		}
	})
}

func TestTriggerOmitsNeedlessOverlapWarnings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _, errs := newTestOperator(t, storeWithDefinitions(t, "n"))
		if err := o.trigger(t.Context(), operator.TriggerRequest{Job: "n", Rerun: 1}); err == nil || errs.Len() > 0 {
			t.Errorf("bad slot: %v, %q", err, errs)
		}
		o.warnTriggerEffects("n", &operator.Inventory{Now: time.Now().UnixMilli(), States: map[string]store.JobState{"n": {Schedule: "0 14 * * * UTC"}}})
		if errs.Len() > 0 {
			t.Errorf("distant slot: %q", errs)
		}
	})
}
