package modelwalk

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// batch returns one request, or sometimes up to limit requests.
func batch[Q any](w *Walk, ns *Namespace, limit int, next func(*Namespace) Q) []Q {
	requests := []Q{next(ns)}
	if w.Rand.IntN(3) == 0 {
		for range w.Rand.IntN(limit) {
			requests = append(requests, next(ns))
		}
	}
	return requests
}

// claim sends a batch of claims to the backend, and its items one by one to the models.
func (w *Walk) claim(ns *Namespace) {
	backend := Pick(w.Rand, ns.Instances)
	requests := batch(w, ns, w.MaxClaimBatch, w.requests.claim)
	if w.AdjustClaims != nil {
		w.AdjustClaims(requests)
	}

	results := backend.ClaimBatch(w.t.Context(), requests)
	for i, req := range requests {
		got := results[i]
		w.check(ns, func(ref *reference, m *model.Store) error {
			if w.AcceptClaim != nil && w.AcceptClaim(m, req, got.Answer) {
				return nil
			}

			req := req
			if w.NoJobState {
				req.Schedule = ""
				req.ByHand = false
			}

			want, err := m.Claim(w.t.Context(), req)
			if w.ServerTokensAndTimes {
				if err := ref.tokens.translateClaim(ns, got.Answer, &want); err != nil {
					return fmt.Errorf("claim %+v: %w", req, err)
				}
			}
			return inBatch(i, len(requests), difference(req, got.Answer, got.Err, want, err))
		})
		w.recordClaim(ns, req, got)
	}

	if w.AfterClaim != nil {
		for i, req := range requests {
			w.AfterClaim(ns, req, results[i].Answer)
		}
	}
}

// recordClaim counts an answer and keeps a grant, so that later requests can refer to it.
func (w *Walk) recordClaim(ns *Namespace, req store.ClaimRequest, got store.Result[store.ClaimAnswer]) {
	answer := got.Answer
	isSameGrant := func(g grant) bool {
		sameRun := g.Job == req.Job && g.Slot == req.Slot
		return sameRun && g.ID == req.ID && g.token == answer.Token
	}

	kind := answer.Verdict.String()
	switch {
	case got.Err != nil:
		kind = "invalid claim"
	case answer.Verdict == store.VerdictFinished:
		w.Counts["finished "+answer.Status.String()]++
	case answer.Verdict == store.VerdictWon && slices.ContainsFunc(ns.grants, isSameGrant):
		kind = "won again"
	case answer.Verdict == store.VerdictWon:
		ns.grants = append(ns.grants, grant{ClaimRequest: req, token: answer.Token})
	}

	w.Counts[kind]++
	if answer.Paused {
		w.Counts["paused"]++
	}
}

func (w *Walk) heartbeat(ns *Namespace) {
	w.CompareHeartbeats(ns, batch(w, ns, w.MaxUpdateBatch, w.requests.heartbeat)...)
}

// CompareHeartbeats sends heartbeats to the backend and the models, and compares the answers.
func (w *Walk) CompareHeartbeats(ns *Namespace, requests ...store.HeartbeatRequest) {
	for i, got := range sendHeartbeats(w.t.Context(), Pick(w.Rand, ns.Instances), requests) {
		w.check(ns, func(_ *reference, m *model.Store) error {
			want, err := m.Heartbeat(w.t.Context(), requests[i])
			return inBatch(i, len(requests), difference(requests[i], got.Answer, got.Err, want, err))
		})
		if got.Err == nil {
			w.Counts[fmt.Sprint("renewed ", got.Answer.Renewed)]++
		}
	}
}

func sendHeartbeats(ctx context.Context, backend Backend, requests []store.HeartbeatRequest) (results []store.Result[store.HeartbeatAnswer]) {
	type heartbeatBatcher interface {
		HeartbeatBatch(context.Context, []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer]
	}
	if batcher, ok := backend.(heartbeatBatcher); ok {
		return batcher.HeartbeatBatch(ctx, requests)
	}

	for _, req := range requests {
		answer, err := backend.Heartbeat(ctx, req)
		results = append(results, store.Result[store.HeartbeatAnswer]{Answer: answer, Err: err})
	}
	return results
}

func (w *Walk) finish(ns *Namespace) {
	w.CompareFinishes(ns, batch(w, ns, w.MaxUpdateBatch, w.requests.finish)...)
}

// CompareFinishes sends finishes to the backend and the models, and compares the answers.
func (w *Walk) CompareFinishes(ns *Namespace, requests ...store.FinishRequest) {
	results := Pick(w.Rand, ns.Instances).FinishBatch(w.t.Context(), requests)
	for i, req := range requests {
		got := results[i]
		w.check(ns, func(ref *reference, m *model.Store) error {
			translated := req
			if w.ServerTokensAndTimes {
				translated.Token = ref.tokens.toModel[scopedToken{namespace: ns, token: req.Token}]
			}
			want, err := m.Finish(w.t.Context(), translated)
			return inBatch(i, len(requests), difference(req, got.Answer, got.Err, want, err))
		})
		if got.Err == nil {
			w.Counts[fmt.Sprint("recorded ", got.Answer.Recorded)]++
		}
	}
}

func (w *Walk) pause(ns *Namespace) {
	now := w.clock.Now()
	req := store.PauseRequest{
		Job:   w.job(),
		By:    Pick(w.Rand, instanceNames),
		Why:   Pick(w.Rand, []string{"", "bad data\x00é", "<a % b>", "="}),
		Until: Pick(w.Rand, []int64{0, 0, now - 1, now, now + w.Rand.Int64N(60_000), now + w.Rand.Int64N(60_000), store.Forever}),
	}

	got, gotErr := Pick(w.Rand, ns.Instances).(store.Pauser).Pause(w.t.Context(), req)
	w.check(ns, func(_ *reference, m *model.Store) error {
		want, err := m.Pause(w.t.Context(), req)
		return difference(req, got, gotErr, want, err)
	})
}

// difference returns an error that describes how two results differ, or nil.
func difference[A any](request any, got A, gotErr error, want A, wantErr error) error {
	if reflect.DeepEqual(got, want) && SameError(gotErr, wantErr) {
		return nil
	}
	return fmt.Errorf("%T %+v\n got %+v, %v\nwant %+v, %v", request, request, got, gotErr, want, wantErr)
}

func inBatch(index, size int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("item %d of %d: %w", index+1, size, err)
}

// SameError reports whether both errors are nil, both are [store.ErrUnsupported], or
// both reject the same value of the same field.
func SameError(got, want error) bool {
	var gotInvalid, wantInvalid *store.InvalidError
	switch {
	case got == nil || want == nil:
		return got == nil && want == nil
	case errors.As(got, &gotInvalid) && errors.As(want, &wantInvalid):
		return gotInvalid.Field == wantInvalid.Field && gotInvalid.Value == wantInvalid.Value
	}
	return errors.Is(got, store.ErrUnsupported) && errors.Is(want, store.ErrUnsupported)
}
