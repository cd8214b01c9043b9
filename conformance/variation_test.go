package conformance

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// These tests verify that a store passes if it differs from the model only in ways that the
// protocol allows.

// ignoresAfter is a claim-only store that treats every claim as a first attempt.
type ignoresAfter struct{ store.Store }

func (s ignoresAfter) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	req.After = 0
	return s.Store.Claim(ctx, req)
}

func TestClaimOnlyWinsAttemptOne(t *testing.T) {
	kitTest(t)
	c := kit.Check{ID: "own/after", Do: func(r *kit.Run) {
		req := r.Ask(r.Job("j"), 0, "a")
		req.After = 1
		r.Open(1)[0].Win(req)
	}}
	wantPass(t, c, store.KindClaimOnly, func(m *inprocess.Memory) {
		m.Front = func(s store.Store) store.Store { return ignoresAfter{s} }
	})
}

// staleFingerprint is a store whose responses carry the fingerprint of the job's first claim, as
// those of a process do that answers from a copy that lags behind the store.
type staleFingerprint struct {
	store.Store
	namespace string
	first     *sync.Map // fingerprints by namespace and job
}

func (s staleFingerprint) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	answer, err := s.Store.Claim(ctx, req)
	first, loaded := s.first.LoadOrStore([2]string{s.namespace, req.Job}, req.Fingerprint)
	if loaded && err == nil {
		answer.Fingerprint = first.(string)
	}
	return answer, err
}

func TestOnlyClaimOnlyMayReturnEarlierFingerprint(t *testing.T) {
	kitTest(t)
	for _, id := range []string{"explore/rules", "claim/fingerprint"} {
		c, _ := checks.Get(id)
		for kind, want := range map[store.Kind]kit.Outcome{store.KindClaimOnly: kit.Pass, store.KindLease: kit.Fail} {
			res := runCheck(t, 1, c, func() kit.Subject {
				m := mutants.Model(kind, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
				first := &sync.Map{}
				open := m.Process
				m.Process = func(namespace string) store.Store {
					return staleFingerprint{
						Store:     open(namespace),
						namespace: namespace,
						first:     first,
					}
				}
				return m
			})

			wrongReason := want == kit.Fail && !strings.Contains(res.Reason, "fingerprint")
			if res.Outcome != want || wrongReason {
				t.Errorf("%v store: want %v, got: %s", kind, want, res.Text())
			}
		}
	}
}

// ignoresOpenSlot is a store that never filters the recall of jobs.
type ignoresOpenSlot struct{ store.Store }

func (s ignoresOpenSlot) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	req.OpenSlot = 0
	return store.Jobs(ctx, s.Store, req)
}

func TestOpenSlotMayBeIgnored(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("recall/open-slot")
	wantPass(t, c, store.KindLease, func(m *inprocess.Memory) {
		m.Front = func(s store.Store) store.Store { return ignoresOpenSlot{s} }
	})
}

// A store may evaluate each job of a prune in a step of its own, so the response's Now can lie on
// the other side of the end of a pause.
func TestPauseMayEndDuringPrune(t *testing.T) {
	kitTest(t)
	const gap = 100 * time.Millisecond // longer than the explorer's short pauses
	c, _ := checks.Get("explore/rules")
	for name, shift := range map[string]time.Duration{"clock read first": -gap, "clock read last": gap} {
		pruneSlowly := func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
			if _, ok := request.(store.PruneRequest); !ok {
				return do(ctx)
			}

			time.Sleep(max(0, -shift))
			response, err := do(ctx)
			time.Sleep(max(0, shift))

			answer := response.(store.PruneAnswer)
			if err == nil {
				answer.Now += shift.Milliseconds()
			}
			return answer, err
		}

		for seed := range uint64(4) {
			res := runCheck(t, seed, c, func() kit.Subject {
				m := mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
				m.Front = func(s store.Store) store.Store { return &wrap.Store{To: s, By: pruneSlowly} }
				return m
			})
			if res.Outcome != kit.Pass {
				t.Errorf("%s, seed %d: %s", name, seed, res.Text())
			}
		}
	}
}

// renewOnTamper simulates stores in which any write to a record, including tampering, restarts its
// lease.
type renewOnTamper struct{ inprocess.FreshStores }

func (f renewOnTamper) Tamper(name string, what kit.Tampering) ([]string, error) {
	time.Sleep(time.Second)
	s, _ := f.Open(name)
	u, _ := s.Unfinished(context.Background(), store.UnfinishedRequest{})
	for _, run := range u.Runs {
		s.Heartbeat(context.Background(), store.HeartbeatRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Lease: kit.Long})
	}
	return f.FreshStores.Tamper(name, what)
}

func TestTamperingMayMoveALease(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("format/unknown-kept")
	wantPass(t, c, store.KindLease, func(m *inprocess.Memory) { m.Fresh = renewOnTamper{m.Fresh} })
}

func TestWindowMayPassAmongOtherJobs(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/other-job")
	slow := mutants.Setting{
		ClaimOnly: model.ClaimOnly{Memory: store.Memory{Window: 30 * time.Second}},
		Lag:       func() time.Duration { return 9 * time.Second }, // too slow for even one wave of runs
	}
	res := runCheck(t, 1, c, func() kit.Subject { return mutants.Model(store.KindClaimOnly, model.NoFault, slow) })
	if !res.Disturbed {
		t.Errorf("forgetting a run after the memory window must give a disturbed result, got: %s", res.Text())
	}
}

func wantPass(t *testing.T, c kit.Check, kind store.Kind, change func(*inprocess.Memory)) {
	t.Helper()
	res := runCheck(t, 1, c, func() kit.Subject {
		m := mutants.Model(kind, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
		change(m)
		return m
	})
	if res.Outcome != kit.Pass {
		t.Error(res.Text())
	}
}
