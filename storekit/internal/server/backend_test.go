package server

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// fake is a backend that grants every claim, unless the job's name selects another behavior.
type fake struct{ store.Store }

func (fake) Describe(context.Context) (store.Description, error) {
	return store.Description{Kind: store.KindClaimOnly}, nil
}

func (fake) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	do, arg, _ := strings.Cut(r.Job, ":")
	switch do {
	case "hang":
		<-ctx.Done()
		return store.ClaimAnswer{}, ctx.Err()
	case "error":
		return store.ClaimAnswer{}, errors.New("the store said " + arg)
	}
	return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Left: r.Lease, Now: r.Slot}, nil
}

func (fake) Close(context.Context) error { return nil }

// batching is a fake with native batches. It sends the size of each batch to sizes.
type batching struct {
	fake
	sizes chan int
}

func newBatching() batching { return batching{sizes: make(chan int, 1)} }

func (b batching) ClaimBatch(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	b.sizes <- len(reqs)
	return wire.Each(reqs, func(r *store.ClaimRequest) store.Result[store.ClaimAnswer] {
		a, err := b.Claim(ctx, *r)
		return store.Result[store.ClaimAnswer]{Answer: a, Err: err}
	})
}

// newServer returns a server that accepts every configuration except "invalid".
func newServer(b Backend) *Server {
	parse := func(req *pb.ConfigureRequest) (func(context.Context) error, error) {
		if string(req.GetConfig()) == "invalid" {
			return nil, errors.New("no such option")
		}
		return func(context.Context) error { return nil }, nil
	}
	return New(b, Setup{ParseConfig: parse}, slog.New(slog.DiscardHandler))
}

// configured returns a server that is ready for verbs.
func configured(t *testing.T, b Backend) *Server {
	t.Helper()
	s := newServer(b)
	if err := s.configure(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	return s
}

// claim returns a valid claim of a job.
func claim(job string) store.ClaimRequest {
	return store.ClaimRequest{
		Job: job, Slot: 1, ID: store.NewClaimID(), Instance: "me",
		Reason: store.ReasonScheduled, Overlap: store.OverlapSkip,
		Lease: time.Minute, MaxEarly: time.Second, MaxLate: time.Minute, MaxAttempts: 1, HistorySize: 1,
	}
}

func claims(reqs ...store.ClaimRequest) *pb.ClaimRequest {
	p := &pb.ClaimRequest{}
	for _, r := range reqs {
		p.Claims = append(p.Claims, wire.Claim(&r))
	}
	return p
}
