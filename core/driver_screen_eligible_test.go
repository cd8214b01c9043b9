package core

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestWhichClaimsAreScreened passes one claim to a driver that has lost all its recent claims.
func TestWhichClaimsAreScreened(t *testing.T) {
	now := instant{wall: int64(400_000 * time.Hour), mono: 1}
	for _, tt := range []struct {
		name    string
		prepare func(*machine, *claim)
		want    bool
	}{
		{"scheduled", func(*machine, *claim) {}, true},
		{"resent", func(m *machine, c *claim) { m.sendClaim(now, c); m.drainActions() }, false},
		{"resent by a standby", func(_ *machine, c *claim) { c.origin = originResend }, false},
		{"takeover", func(_ *machine, c *claim) { c.origin, c.reason = originTakeover, store.ReasonTakeover }, false},
		{"catch-up", func(_ *machine, c *claim) { c.reason, c.checked = store.ReasonCatchUp, true }, false},
		{"manual", func(_ *machine, c *claim) { c.manual = &manualRun{} }, false},
		{"claim-only store", func(m *machine, _ *claim) { m.kind = store.KindClaimOnly }, false},
		{"old plugin", func(m *machine, _ *claim) { m.supportsJobsQuery = false }, false},
		{"outage", func(m *machine, _ *claim) { m.health.inOutage = true }, false},
	} {
		m := newMachine(machineConfig{
			instance: "a", kind: store.KindLease, supportsJobsQuery: true,
			rand: rand.New(rand.NewPCG(1, 2)), newID: store.NewClaimID,
		})
		spec, _, err := Job{Name: "job", Schedule: Every(time.Hour), Handler: func(context.Context, Run) error { return nil }}.
			validate(Timing{}, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
		if err != nil {
			t.Fatal(err)
		}
		j := newJob(spec.Name)
		m.add(now, j, spec)
		m.drainActions()

		d := &driver{Scheduler: &Scheduler{m: m}, pendingCalls: make(callGroups), actionsLeft: 100}
		d.batches.Claim = func(context.Context, []store.ClaimRequest) []store.Result[store.ClaimAnswer] { return nil }
		d.screener = newScreener(model.New(model.Options{}), d.batches)
		for range 100 {
			d.screener.policy.RecordClaim(true)
		}
		c := m.newClaim(j, now.ms(), store.ReasonScheduled, never)
		m.beginRun(c)
		tt.prepare(m, c)
		m.sendClaim(now, c)
		actions := m.drainActions()
		if len(actions) != 1 || actions[0].kind != doClaim {
			t.Fatalf("%s: the actions are %+v; want one claim", tt.name, actions)
		}
		d.perform(&actions[0])
		if held, queued := len(d.screener.candidates) > 0, len(d.pendingCalls) > 0; held != tt.want || queued == held {
			t.Errorf("%s: held for a read: %v, queued: %v; want %v and %v", tt.name, held, queued, tt.want, !tt.want)
		}
	}
}
