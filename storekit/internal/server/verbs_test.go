package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

func TestBadItemsDoNotFailTheirNeighbours(t *testing.T) {
	bad := claim("a")
	bad.MaxAttempts = 0
	noID := wire.Claim(new(claim("b")))
	noID.Id = []byte("short")
	for name, backend := range map[string]Backend{"native": newBatching(), "loop": fake{}} {
		s := configured(t, backend)
		req := claims(claim("one"), bad, claim("error:x"), claim("two"))
		req.Claims = append(req.Claims, noID, nil)

		resp, err := s.Claim(t.Context(), req)
		if err != nil || len(resp.Results) != 6 {
			t.Fatalf("%s: %d results, %v", name, len(resp.GetResults()), err)
		}
		for i, want := range []string{"", "max attempts is 0", "the store said x", "", "claim id is 5 bytes", "claim id is 0 bytes"} {
			r := resp.Results[i]
			if (want == "" && r.GetAnswer().GetVerdict() != pb.Verdict_VERDICT_WON) || !strings.Contains(r.GetError().GetMessage(), want) {
				t.Errorf("%s: result %d is %v; want %q", name, i, r, want)
			}
		}
	}
}

// countingBackend accepts every heartbeat, finish, pause and recall, and counts these calls.
type countingBackend struct {
	Backend
	calls int
}

func (b *countingBackend) Heartbeat(context.Context, store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	b.calls++
	return store.HeartbeatAnswer{}, nil
}

func (b *countingBackend) Finish(context.Context, store.FinishRequest) (store.FinishAnswer, error) {
	b.calls++
	return store.FinishAnswer{}, nil
}

func (b *countingBackend) Pause(context.Context, store.PauseRequest) (store.PauseAnswer, error) {
	b.calls++
	return store.PauseAnswer{}, nil
}

func (b *countingBackend) Unfinished(context.Context, store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	b.calls++
	return store.UnfinishedAnswer{}, nil
}

func (b *countingBackend) History(context.Context, store.HistoryRequest) (store.HistoryAnswer, error) {
	b.calls++
	return store.HistoryAnswer{}, nil
}

func (b *countingBackend) Jobs(context.Context, store.JobsRequest) (store.JobsAnswer, error) {
	b.calls++
	return store.JobsAnswer{}, nil
}

func TestInvalidRequestsDoNotReachTheBackend(t *testing.T) {
	b := &countingBackend{Backend: fake{}}
	s := configured(t, b)
	send := func(message any) (result, error) {
		switch m := message.(type) {
		case *pb.Heartbeat:
			resp, err := s.Heartbeat(t.Context(), &pb.HeartbeatRequest{Heartbeats: []*pb.Heartbeat{m}})
			return onlyResult(resp.GetResults(), err)
		case *pb.Finish:
			resp, err := s.Finish(t.Context(), &pb.FinishRequest{Finishes: []*pb.Finish{m}})
			return onlyResult(resp.GetResults(), err)
		case *pb.Pause:
			resp, err := s.Pause(t.Context(), &pb.PauseRequest{Pauses: []*pb.Pause{m}})
			return onlyResult(resp.GetResults(), err)
		default:
			resp, err := s.Recall(t.Context(), &pb.RecallRequest{Recalls: []*pb.Recall{m.(*pb.Recall)}})
			return onlyResult(resp.GetResults(), err)
		}
	}

	for _, tt := range []struct {
		name    string
		message any
		field   string // the invalid field
	}{
		{"heartbeat without a lease", &pb.Heartbeat{Job: "a", SlotMs: 1, Token: 1}, "lease"},
		{"finish without a job", &pb.Finish{SlotMs: 1, Token: 1, Outcome: pb.Outcome_OUTCOME_SUCCESS}, "job"},
		{"pause with a negative end", &pb.Pause{Job: "a", UntilMs: -1, By: "ann"}, "until"},
		{"unfinished with an empty name", wire.Unfinished(store.UnfinishedRequest{Jobs: []string{""}}), "job"},
		{"history without a limit", wire.History(store.HistoryRequest{Job: "a"}), "limit"},
		{"jobs without a limit", wire.Jobs(store.JobsRequest{}), "limit"},
		{"jobs with too many names", wire.Jobs(store.JobsRequest{Jobs: slices.Repeat([]string{"a"}, wire.MaxBatch+1)}), "jobs"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b.calls = 0
			r, err := send(tt.message)
			if err != nil {
				t.Fatal(err)
			}
			if e := r.GetError(); e.GetClass() != pb.ErrorClass_ERROR_CLASS_INVALID || e.GetField() != tt.field {
				t.Errorf("the result is %v; want ERROR_CLASS_INVALID for the field %q", r, tt.field)
			}
			if b.calls != 0 {
				t.Errorf("the backend received %d calls; want 0", b.calls)
			}
		})
	}
}

// result is the result of any verb.
type result interface{ GetError() *pb.Error }

// onlyResult returns the result of a call with one request.
func onlyResult[R result](results []R, err error) (result, error) {
	if err != nil || len(results) != 1 {
		return nil, fmt.Errorf("%d results, %v; want 1 result", len(results), err)
	}
	return results[0], nil
}

func TestTooManyItems(t *testing.T) {
	s := configured(t, fake{})
	resp, err := s.Claim(t.Context(), &pb.ClaimRequest{Claims: make([]*pb.Claim, wire.MaxBatch+1)})
	if err != nil || len(resp.Results) != wire.MaxBatch+1 {
		t.Fatalf("%d results, %v; want one for each item", len(resp.GetResults()), err)
	}
	for i, r := range resp.Results {
		if field := r.GetError().GetField(); field != "batch" {
			t.Fatalf("result %d rejects the field %q, want batch", i, field)
		}
	}
}
