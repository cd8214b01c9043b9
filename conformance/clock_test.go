package conformance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// clocksBehind are the skews of a container engine's virtual machine, in use and after a night's sleep.
var clocksBehind = []time.Duration{-3 * time.Second, -12 * time.Hour}

// fastClockCause is part of the cause that names a fast clock.
const fastClockCause = "clock runs fast"

func TestSlotsAreInThePastOfTheStore(t *testing.T) {
	kitTest(t)
	check := kit.Check{ID: "test/slot", Do: func(r *kit.Run) {
		req := r.Ask(r.Job("j"), 0, "a")
		req.MaxEarly = 0
		r.Open(1)[0].Win(req)
	}}

	for _, hasHistory := range []bool{true, false} {
		res := runCheck(t, 1, check, func() kit.Subject {
			s := mutants.Model(store.KindClaimOnly, model.NoFault, mutants.Setting{Skew: -12 * time.Hour}).(*inprocess.Memory)
			if !hasHistory {
				s.Front = func(behind store.Store) store.Store { return noHistory{Store: behind} }
			}
			return s
		})
		if res.Outcome != kit.Pass {
			t.Errorf("history %t: want a pass, got\n%s", hasHistory, res.Text())
		}
	}
}

func TestClockBehindPassesCorrectStores(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	tier.Nightly(t, "it repeats every check with other clocks")
	t.Parallel()

	for _, skew := range clocksBehind {
		for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
			t.Run(fmt.Sprintf("%v/%v", skew, kind), func(t *testing.T) {
				t.Parallel()
				setting := mutants.Setting{Skew: skew, ClaimOnly: bounded}
				for _, c := range checks.For(kind) {
					res := runCheck(t, 1, c, func() kit.Subject { return mutants.Model(kind, model.NoFault, setting) })
					if res.Outcome != kit.Pass && res.Lacks != kit.NeedSkew {
						t.Errorf("want a pass, got\n%s", res.Text())
					}
				}
			})
		}
	}
}

func TestClockBehindHidesNoMutant(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	tier.Nightly(t, "it repeats every mutant with other clocks")
	t.Parallel()

	for _, skew := range clocksBehind {
		t.Run(skew.String(), func(t *testing.T) {
			t.Parallel()
			for _, m := range mutants.List() {
				setting := mutantSetting(m, 0)
				setting.Skew = skew

				check, _ := checks.Get(m.Check)
				res := runAsUser(t, 0, check, 0, func() kit.Subject { return m.Open(setting) })
				if res.Outcome != kit.Fail {
					t.Errorf("%v/%s: want a failure, got\n%s", m.Kind, m.Name, res.Text())
				}
				if strings.Contains(res.Cause, fastClockCause) {
					t.Errorf("%v/%s: got the cause %q, want that of the bug", m.Kind, m.Name, res.Cause)
				}
			}
		})
	}
}

func TestFastClockIsNamed(t *testing.T) {
	kitTest(t)
	open := func() kit.Subject {
		time.Sleep(time.Millisecond) // virtual time starts at a whole second, which suggests a coarse clock
		start := time.Now()
		fast := func() time.Time { return time.Now().Add(time.Since(start) / 12) } // gains 5 s per minute
		all := model.New(model.Options{Now: fast})
		return &inprocess.Memory{Name: "model", Process: func(namespace string) store.Store { return all.Namespace(namespace) }}
	}

	failures := 0
	for _, c := range checks.For(store.KindLease) {
		family, _, _ := strings.Cut(c.ID, "/")
		if family != "lease" && family != "describe" {
			continue
		}

		res := runCheck(t, 1, c, open)
		if res.Outcome != kit.Fail {
			continue
		}
		failures++
		if !strings.Contains(res.Cause, fastClockCause) {
			t.Errorf("want the cause %q, got\n%s", fastClockCause, res.Text())
		}
	}
	if failures == 0 {
		t.Error("no check failed, want failures because leases expire early")
	}
}

func TestLatencyIsNotMistakenForFastClock(t *testing.T) {
	kitTest(t)
	check := kit.Check{ID: "test/fails", Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		r.Parallel(4, func(int) {
			for range 50 {
				c.Unfinished()
			}
		})
		r.Fatalf("an unrelated failure")
	}}

	for name, lag := range lags {
		setting := mutants.Setting{Lag: lag, Skew: -12 * time.Hour}
		res := runCheck(t, 1, check, func() kit.Subject { return mutants.Model(store.KindLease, model.NoFault, setting) })
		if res.Cause != "" {
			t.Errorf("latency %q: Cause = %q, want none", name, res.Cause)
		}
	}
}
