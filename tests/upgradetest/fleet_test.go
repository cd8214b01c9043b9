package upgradetest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
	"github.com/anarchon-go/anarchon/internal/harness/history/traffic"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// fleet is a service under load whose instances are replaced.
type fleet struct {
	t         *testing.T
	config    func(instance int) map[string]any
	instances []*member
	traffic   *traffic.Traffic
	workers   []*traffic.Worker
}

// member is the store as one instance sees it, whatever plugin it has by now.
type member struct {
	store.Store
	now atomic.Pointer[storekit.Client] // the client of the instance's current plugin
}

func (m *member) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return m.now.Load().Claim(ctx, q)
}

func (m *member) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return m.now.Load().Heartbeat(ctx, q)
}

func (m *member) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return m.now.Load().Finish(ctx, q)
}

func (m *member) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	return m.now.Load().Unfinished(ctx, q)
}

func (m *member) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	return m.now.Load().History(ctx, q)
}

// same returns a function that gives every instance the same configuration.
func same(config map[string]any) func(int) map[string]any {
	return func(int) map[string]any { return config }
}

func newFleet(t *testing.T, size int, config func(int) map[string]any) *fleet {
	base := dueSlot()
	f := &fleet{t: t, config: config, traffic: &traffic.Traffic{
		Recorder: history.NewRecorder("old and new plugins", store.KindLease),
		Kind:     store.KindLease,
		Seed:     1,
		Lease:    500 * time.Millisecond,
		History:  true,
		Slot:     func(i int) int64 { return base + int64(i)*1000 },
		Job:      func(part, i int) string { return fmt.Sprintf("j%d-%d", part, i) },
	}}

	for range size {
		m := &member{}
		f.instances = append(f.instances, m)
		f.traffic.Stores = append(f.traffic.Stores, m)
	}
	f.workers = f.traffic.Workers()
	t.Cleanup(f.checkHistory) // also runs if a timeout stops the test
	return f
}

// dueSlot returns a slot that is due now.
func dueSlot() int64 { return time.Now().Truncate(time.Second).UnixMilli() }

// replace starts an instance with another plugin, and then stops the one that was there.
func (f *fleet) replace(i int, plugin string) {
	f.t.Helper()
	before := f.instances[i].now.Swap(open(f.t, plugin, f.config(i)))
	if before != nil {
		if err := before.Close(); err != nil {
			testerr.Error(f.t, err)
		}
	}
}

// during keeps all instances under load before, during and after the call to do.
func (f *fleet) during(do func()) {
	f.t.Helper()
	const around = 2 * time.Second
	work, stop := context.WithCancel(f.t.Context())
	var wg sync.WaitGroup
	for _, w := range f.workers {
		wg.Go(func() {
			if err := w.Run(f.t.Context(), work); err != nil {
				f.t.Error(err)
			}
		})
	}
	defer wg.Wait()
	defer stop()

	time.Sleep(around)
	do()
	time.Sleep(around)
}

// completeHistory adds load until every kind of event has occurred, and records the final state.
func (f *fleet) completeHistory() {
	f.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		// Count only after reading the final state, because a hand-over counts as a takeover until
		// a read shows it.
		if err := f.traffic.Settle(f.t.Context()); err != nil {
			testerr.Fatal(f.t, err)
		}

		lacks := f.traffic.Recorder.History().Stats().Lacks(store.KindLease)
		if len(lacks) == 0 {
			return
		}

		if time.Now().After(deadline) {
			inconclusive.Errorf(f.t, "too little happened to prove anything: %s", strings.Join(lacks, ", "))
			return
		}
		f.during(func() {})
	}
}

// checkHistory fails the test if the recorded calls violate the protocol's rules.
func (f *fleet) checkHistory() {
	h := f.traffic.Recorder.History()
	if j := history.Judge(h, 0); j.Verdict != history.Legal {
		f.t.Errorf("the history is %v, want %v: %s", j.Verdict, history.Legal, j.Reason)
		if j.Culprit != nil {
			f.t.Logf("\n%s", history.Ladder(j.Culprit))
		}
	}
	f.t.Logf("%v", h.Stats())
}

// checkJobState checks that a job's pause, schedule and manual flag survive calls from a
// released plugin. Instance 1 of the fleet must run the
// current plugin, and instance 2 the released one.
func checkJobState(t *testing.T, f *fleet, req store.PauseRequest) {
	t.Helper()
	base := dueSlot()
	today := f.instances[1].now.Load()
	old := f.instances[2].now.Load()
	const scheduled, manual = false, true // the values of byHand

	claim := func(c *storekit.Client, slot int64, byHand bool) store.ClaimAnswer {
		t.Helper()
		return must(c.Claim(t.Context(), store.ClaimRequest{
			Job: req.Job, Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: time.Minute,
			MaxLate: time.Hour, MaxEarly: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
			Schedule: "@hourly UTC", ByHand: byHand,
		}))(t)
	}
	state := func() store.JobState {
		t.Helper()
		a := must(today.Jobs(t.Context(), store.JobsRequest{Jobs: []string{req.Job}}))(t)
		if len(a.Jobs) != 1 {
			t.Fatalf("Jobs = %+v, want one job", a.Jobs)
		}
		return a.Jobs[0]
	}
	finish := func(c *storekit.Client, slot int64, won store.ClaimAnswer) {
		t.Helper()
		success := store.FinishRequest{Job: req.Job, Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}
		if !must(c.Finish(t.Context(), success))(t).Recorded {
			t.Error("a run can't be finished")
		}
	}

	pause := must(today.Pause(t.Context(), req))(t).Pause

	if a := claim(today, base, scheduled); a.Verdict != store.VerdictOverlap || !a.Paused {
		t.Errorf("today's plugin returned %+v for a paused job, want VerdictOverlap with Paused", a)
	}

	if a := claim(old, base, scheduled); !a.Paused {
		t.Errorf("the released plugin returned %+v for a paused job", a)
	}

	// Today's plugin grants a manual run despite the pause, and the released plugin renews and finishes it.
	won := claim(today, base+1000, manual)
	beat := store.HeartbeatRequest{Job: req.Job, Slot: base + 1000, Token: won.Token, Lease: time.Hour}
	if !must(old.Heartbeat(t.Context(), beat))(t).Renewed {
		t.Errorf("the released plugin did not renew a manual run: %+v", won)
	}
	finish(old, base+1000, won)

	const when = "after the released plugin finished a manual run"
	s := state()
	if s.Pause != pause {
		t.Errorf("%s, Pause = %+v, want %+v", when, s.Pause, pause)
	}
	if s.Schedule != "@hourly UTC" {
		t.Errorf("%s, Schedule = %q, want @hourly UTC", when, s.Schedule)
	}
	if !s.Last.ByHand {
		t.Errorf("%s, Last.ByHand = false, want true", when)
	}
	if s.Last.Status != store.StatusSuccess {
		t.Errorf("%s, Last.Status = %v, want success", when, s.Last.Status)
	}
}
