package operatorcmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

func TestForgetWarnsAboutRecentRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "n")
		run, err := handOverRun(t, s, "n")
		if err == nil {
			_, err = operator.EndRun(t.Context(), s, run, "kim", control.ClosedBy+"kim")
		}
		if err != nil {
			t.Fatal(err)
		}

		// The run is recent at first, but not 25 hours later.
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
		if _, err := s.Claim(t.Context(), cmdtest.Due("n")); err != nil {
			t.Fatal(err)
		}

		o, _, _ := newTestOperator(t, s)
		err := o.trigger(t.Context(), operator.TriggerRequest{Job: "n", Expiry: 3 * time.Second})
		if err == nil || !strings.Contains(err.Error(), "slot 2000-01-01T00:00:00Z is still in progress on host-b") {
			t.Errorf("err = %v, want it to name the run on host-b", err)
		}
	})
}

func TestTriggerOmitsNeedlessOverlapWarnings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _, errs := newTestOperator(t, storeWithDefinitions(t, "n"))
		if err := o.trigger(t.Context(), operator.TriggerRequest{Job: "n", Rerun: 1}); err == nil || errs.Len() > 0 {
			t.Errorf("bad slot: %v, %q; want an error and no warning", err, errs)
		}

		o.warnTriggerEffects(t.Context(), "n", &operator.Inventory{Now: time.Now().UnixMilli(), States: map[string]store.JobState{"n": {Schedule: "0 14 * * * UTC"}}})
		if errs.Len() > 0 {
			t.Errorf("distant slot: %q, want no warning", errs)
		}
	})
}
