package conformance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// templateMistakes selects the bugs of a [templateStore]. The zero value is a correct store.
type templateMistakes struct {
	refusesRepeat bool
	localTime     bool          // the key has the slot in the process's time zone
	unshared      bool          // each process reaches its own node
	noSeconds     bool          // the key has only the slot's minute
	claimExpiry   time.Duration // replaces the window at the claim
	finishExpiry  time.Duration // replaces the remaining window at the finish
}

// templateNode is a server with keys that expire.
type templateNode struct {
	mu     sync.Mutex
	grants map[string]templateGrant
}

type templateGrant struct {
	id       store.ClaimID
	finished bool
	expires  time.Time
}

// templateStore is one process of a backend that works like the claim-only template.
type templateStore struct {
	store.Store // has the calls that a claim-only store does not support
	templateMistakes
	node *templateNode
	zone time.Duration
}

// open returns a subject whose processes make the mistakes.
func (m templateMistakes) open() kit.Subject {
	subject := mutants.Model(store.KindClaimOnly, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
	openModel := subject.Process
	shared := &templateNode{grants: map[string]templateGrant{}}

	var mu sync.Mutex
	var zone time.Duration
	subject.Process = func(namespace string) store.Store {
		mu.Lock()
		defer mu.Unlock()
		zone += time.Hour

		s := &templateStore{Store: openModel(namespace), templateMistakes: m, node: shared, zone: zone}
		if m.unshared {
			s.node = &templateNode{grants: map[string]templateGrant{}}
		}
		return s
	}
	return subject
}

func (s *templateStore) Describe(context.Context) (store.Description, error) {
	return store.Description{
		Kind:    store.KindClaimOnly,
		Clock:   store.ClockNone,
		Memory:  store.Memory{Window: coveredWindow},
		Product: "template",
		Format:  1,
	}, nil
}

func (s *templateStore) key(job string, slot int64) string {
	if s.localTime {
		slot += s.zone.Milliseconds()
	}
	if s.noSeconds {
		slot /= time.Minute.Milliseconds()
	}
	return fmt.Sprintf("%q:%d", job, slot)
}

func (s *templateStore) Claim(_ context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()

	key := s.key(r.Job, r.Slot)
	g := s.node.grants[key]
	isRepeat := g.id == r.ID && !g.finished
	switch {
	case time.Now().After(g.expires):
		s.node.grants[key] = templateGrant{id: r.ID, expires: time.Now().Add(cmp.Or(s.claimExpiry, coveredWindow))}
	case !isRepeat || s.refusesRepeat:
		return store.ClaimAnswer{Verdict: store.VerdictFinished}, nil
	}
	return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1}, nil
}

func (s *templateStore) Finish(_ context.Context, r store.FinishRequest) (store.FinishAnswer, error) {
	s.node.mu.Lock()
	defer s.node.mu.Unlock()

	key := s.key(r.Job, r.Slot)
	g := s.node.grants[key]
	if g.id != r.ID {
		return store.FinishAnswer{}, nil
	}

	g.finished = true
	if s.finishExpiry > 0 {
		g.expires = time.Now().Add(s.finishExpiry)
	}
	s.node.grants[key] = g
	return store.FinishAnswer{Recorded: true}, nil
}

func TestClaimOnlyMistakeGetsItsCause(t *testing.T) {
	kitTest(t)
	t.Parallel()
	order := slices.DeleteFunc(checks.For(store.KindClaimOnly), func(c kit.Check) bool {
		return !c.Basic && c.ID != "taken/keeps-running"
	})

	for name, test := range map[string]struct {
		mistakes     templateMistakes
		check, cause string // of the first failure; empty if there is none
	}{
		"none":          {},
		"put if absent": {templateMistakes{refusesRepeat: true}, "describe/now", "Claim does not recognize its own repeat"},
		"local time":    {templateMistakes{localTime: true}, "describe/now", "one process does not see the grant of another"},
		"two nodes":     {templateMistakes{unshared: true}, "describe/now", "one process does not see the grant of another"},
		"no seconds":    {templateMistakes{noSeconds: true}, "claim/one-winner", "the key lacks the slot or its seconds"},
		"short finish":  {templateMistakes{finishExpiry: 20 * time.Second}, "taken/keeps-running", "Finish shortens the grant's expiry"},
		"short claim":   {templateMistakes{claimExpiry: 20 * time.Second}, "taken/keeps-running", "Claim sets too short an expiry"},
	} {
		t.Run(name, func(t *testing.T) {
			var first kit.Result
			for _, c := range order {
				if res := runCheck(t, 1, c, test.mistakes.open); res.Outcome.Bad() {
					first = res
					break
				}
			}

			if first.Check.ID != test.check {
				t.Fatalf("first failure = %q, want %q\n%s", first.Check.ID, test.check, first.Text())
			}
			if test.check == "" {
				return
			}

			screen := report.FirstObservation(first)
			if first.EndsRun() {
				screen, _ = render(t, first)
			}
			wantOutput(t, screen, "likely cause: "+test.cause)
		})
	}
}
