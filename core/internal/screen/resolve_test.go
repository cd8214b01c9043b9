package screen

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// walk applies random operations to one job of the model store, whose clock may also go back.
type walk struct {
	*rand.Rand
	job    *model.Job
	now    int64
	grants []store.HeartbeatRequest
}

const slotGap = 10_000 // milliseconds

// mostly returns usual, or sometimes one of the others.
func mostly[T any](w *walk, usual T, others ...T) T {
	if w.IntN(8) > 0 {
		return usual
	}
	return others[w.IntN(len(others))]
}

// newClaim returns a claim that has never been sent.
func (w *walk) newClaim() store.ClaimRequest {
	return store.ClaimRequest{
		Job: "job", ID: store.NewClaimID(), Slot: (w.now/slotGap + mostly[int64](w, 0, -2, -1, 1)) * slotGap, After: mostly(w, 0, 1, 1, 2),
		Instance: mostly(w, "a", "b"), Reason: store.ReasonScheduled, ByHand: mostly(w, false, true),
		Lease: mostly(w, 4*time.Second, time.Second, time.Minute), MaxEarly: time.Second, MaxLate: mostly(w, time.Minute, 0),
		Overlap: mostly(w, store.OverlapSkip, store.OverlapAllow), MaxAttempts: mostly(w, 3, 1),
		HistorySize: mostly(w, 3, 1), Fingerprint: mostly(w, "f", "g", ""),
	}
}

func (w *walk) step() {
	switch n := w.IntN(20); {
	case n < 7:
		w.now += mostly[int64](w, 500*w.Int64N(5), 1, -1500, 30_000, 200_000, -200_000)
	case n < 14 || len(w.grants) == 0:
		q := w.newClaim()
		if a, _ := w.job.Claim(w.now, q); a.Verdict == store.VerdictWon {
			w.grants = append(w.grants, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: a.Token, Lease: q.Lease})
		}
	case n < 16:
		w.job.Heartbeat(w.now, w.recentGrant())
	case n < 19:
		g := w.recentGrant()
		w.job.Finish(w.now, store.FinishRequest{Job: g.Job, Slot: g.Slot, Token: g.Token, Outcome: store.OutcomeSuccess + store.Outcome(w.IntN(4))})
	default:
		w.job.Pause(w.now, store.PauseRequest{Job: "job", Until: w.now + w.Int64N(8000) - 2000, By: "operator"})
	}
}

func (w *walk) recentGrant() store.HeartbeatRequest {
	return w.grants[max(0, len(w.grants)-mostly(w, 1, 2, 3))]
}

// TestResolveAgreesWithTheStore checks in random states that a resolved claim has exactly the answer
// of the model store, and that sending the claim would not have changed the store.
func TestResolveAgreesWithTheStore(t *testing.T) {
	resolved := map[store.Verdict]int{}
	for seed := range uint64(500) {
		w := &walk{Rand: rand.New(rand.NewPCG(seed, 0)), job: model.NewJob(0), now: 1e12}
		for step := range 200 {
			w.step()
			q, state := w.newClaim(), w.job.Clone().State(w.now)
			got, ok := Resolve(&q, &state, w.now)
			if !ok {
				continue
			}
			resolved[got.Verdict]++
			claimed := w.job.Clone()
			if want, err := claimed.Claim(w.now, q); got != want || err != nil {
				t.Fatalf("seed %d, step %d: resolved %+v, but the store returns %+v, %v\nclaim: %+v\njob: %v", seed, step, got, want, err, q, w.job)
			}
			// Any call clamps the lease of an older run after the clock went back. Its standbys
			// do that with their recalls.
			recalled := w.job.Clone()
			if recalled.Unfinished(w.now); !claimed.Equal(recalled) {
				t.Fatalf("seed %d, step %d: the claim %+v changes the job from %v to %v", seed, step, q, recalled, claimed)
			}
			if !Resolvable(&got, q.Fingerprint) {
				t.Fatalf("seed %d, step %d: Resolvable rejects %+v", seed, step, got)
			}
		}
	}
	if len(resolved) != 2 || resolved[store.VerdictRunning] < 1000 || resolved[store.VerdictFinished] < 1000 {
		t.Errorf("resolved %v; want at least 1000 each of running and finished, and no other verdict", resolved)
	}
}

// TestResolveRejectsIncompleteStates covers backends that omit fields, which the model never does.
func TestResolveRejectsIncompleteStates(t *testing.T) {
	const slot, now = 1000, 2000
	q := store.ClaimRequest{Slot: slot, HistorySize: 3, Fingerprint: "f"}
	running := store.JobState{
		Granted: true, Newest: slot, Unfinished: true, End: now + 500, Lease: time.Second, Fingerprint: "f", HistorySize: 3,
		Last: store.Attempt{Slot: slot, Attempt: 1, Instance: "a", Status: store.StatusRunning},
	}
	if _, ok := Resolve(&q, &running, now); !ok {
		t.Fatal("the complete state was not resolved")
	}
	for name, omit := range map[string]func(*store.JobState){
		"Last":          func(s *store.JobState) { s.Last = store.Attempt{} },
		"Last.Attempt":  func(s *store.JobState) { s.Last.Attempt = 0 },
		"Last.Instance": func(s *store.JobState) { s.Last.Instance = "" },
		"Last.Status":   func(s *store.JobState) { s.Last.Status = 0 },
		"Unfinished":    func(s *store.JobState) { s.Unfinished = false },
		"End":           func(s *store.JobState) { s.End = 0 },
		"Lease":         func(s *store.JobState) { s.Lease = 0 },
		"Fingerprint":   func(s *store.JobState) { s.Fingerprint = "" },
		"HistorySize":   func(s *store.JobState) { s.HistorySize = 0 },
		"a clamped End": func(s *store.JobState) { s.End = now + s.Lease.Milliseconds() },
	} {
		s := running
		omit(&s)
		if a, ok := Resolve(&q, &s, now); ok {
			t.Errorf("%s: resolved %+v", name, a)
		}
	}
	finished := running
	finished.Unfinished, finished.Last.Status = false, store.StatusSuccess
	if a, ok := Resolve(&q, &finished, 0); ok {
		t.Errorf("without the store's time: resolved %+v", a)
	}
}
