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

func TestLostRunNamesItsCause(t *testing.T) {
	kitTest(t)
	causes := map[string]string{
		"expires-with-lease":         "the slot's expiry depends on the claim's Lease",
		"expires-with-max-late":      "or MaxLate (2s)",
		"expires-until-finish":       "until the finish, the slot's expiry depends on the claim's Lease",
		"start-ends-expired-runs":    "the start of a plugin, a sweeper or a TTL ends",
		"cache-hides-short-memory":   "only in the plugin's own memory",
		"cache-hides-lost-claim":     "before its journal has the write",
		"start-deletes-stale-claims": "the plugin deletes old claims when it starts",
	}

	for _, m := range mutants.List() {
		want, ok := causes[m.Name]
		if !ok {
			continue
		}
		delete(causes, m.Name)

		c, _ := checks.Get(m.Check)
		for _, skew := range []time.Duration{0, mutants.TestSkew, -mutants.TestSkew} {
			setting := mutantSetting(m, 0)
			setting.Skew = skew

			res := runAsUser(t, 0, c, 0, func() kit.Subject { return m.Open(setting) })
			if res.Outcome != kit.Fail {
				t.Errorf("%s, skew %v: want a failure, got\n%s", m.Name, skew, res.Text())
			} else if !strings.Contains(res.LikelyCause(), want) {
				t.Errorf("%s, skew %v: likely cause = %q, want it to contain %q", m.Name, skew, res.LikelyCause(), want)
			}
		}
	}

	for name := range causes {
		t.Errorf("there is no mutant %s", name)
	}
}

// The suite measures the skew at its start, so a later change makes a slot with a short MaxLate late.
func TestClockChangeDoesNotFailTheObservation(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/age")
	observe := c.Do

	for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
		var s *inprocess.Memory
		c.Do = func(r *kit.Run) {
			s.Clock(time.Minute)
			observe(r)
		}

		res := runAsUser(t, 1, c, 0, func() kit.Subject {
			s = mutants.Model(kind, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
			return s
		})
		if res.Outcome != kit.Pass {
			t.Errorf("%v: want a pass\n%s", kind, res.Text())
		}
		if len(res.Advice()) == 0 {
			t.Errorf("%v: got no advice, want a remark that the short MaxLate was not tested", kind)
		}
	}
}

// inOrder is a process of a correct claim-only store that decides by the job's newest slot and its
// open runs. Any other claim of an older slot returns superseded, as R-CLAIM-4 allows.
type inOrder struct {
	*wrap.Store
	claims *sync.Mutex // shared by all processes; makes a claim atomic
}

func (s inOrder) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	if err := q.Validate(); err != nil {
		return store.ClaimAnswer{}, err
	}

	s.claims.Lock()
	defer s.claims.Unlock()

	newest, err := s.To.History(ctx, store.HistoryRequest{Job: q.Job, Limit: 1})
	if err != nil {
		return store.ClaimAnswer{}, err
	}
	if len(newest.Attempts) == 0 || q.Slot >= newest.Attempts[0].Slot {
		return s.To.Claim(ctx, q)
	}

	q.After = 1 // the model then grants only a repeated claim of an open run
	a, err := s.To.Claim(ctx, q)
	if a.Verdict == store.VerdictFinished {
		a = store.ClaimAnswer{Verdict: store.VerdictSuperseded, Slot: newest.Attempts[0].Slot, Fingerprint: a.Fingerprint, Now: a.Now}
	}
	return a, err
}

// RemoveNamespace is called by [inprocess.Memory].
func (s inOrder) RemoveNamespace(name string) {
	s.To.(interface{ RemoveNamespace(string) }).RemoveNamespace(name)
}

func TestStoreThatSupersedesOlderSlotsPasses(t *testing.T) {
	kitTest(t)
	t.Parallel()
	forward := func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) { return do(ctx) }

	// memory/granted-slots has different steps for a store that declares a number of runs.
	for name, memory := range map[string]store.Memory{"forever": {Forever: true}, "bounded": bounded.Memory} {
		for _, c := range checks.For(store.KindClaimOnly) {
			if name == "bounded" && !strings.HasPrefix(c.ID, "memory/") {
				continue
			}

			setting := mutants.Setting{Lag: func() time.Duration { return time.Millisecond }}
			setting.ClaimOnly.Memory = memory
			if c.Needs&kit.NeedSkew != 0 {
				setting.Skew = mutants.TestSkew
			}

			res := runAsUser(t, 1, c, 0, func() kit.Subject {
				s := mutants.Model(store.KindClaimOnly, model.NoFault, setting).(*inprocess.Memory)
				open := s.Process
				claims := new(sync.Mutex)
				s.Process = func(namespace string) store.Store {
					return inOrder{Store: &wrap.Store{To: open(namespace), By: forward}, claims: claims}
				}
				return s
			})
			if res.Outcome != kit.Pass {
				t.Errorf("memory %s: want a pass\n%s", name, res.Text())
			}
		}
	}
}
