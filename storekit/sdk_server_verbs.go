package storekit

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

func (s *server) Claim(ctx context.Context, req *pb.ClaimRequest) (*pb.ClaimResponse, error) {
	return &pb.ClaimResponse{Results: serveBatch(ctx, s, req.GetClaims(), wire.ToClaim, s.claims, wire.ClaimResult)}, nil
}

func (s *server) Heartbeat(ctx context.Context, req *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	return &pb.HeartbeatResponse{Results: serveBatch(ctx, s, req.GetHeartbeats(), wire.ToHeartbeat, s.heartbeats, wire.HeartbeatResult)}, nil
}

func (s *server) Finish(ctx context.Context, req *pb.FinishRequest) (*pb.FinishResponse, error) {
	return &pb.FinishResponse{Results: serveBatch(ctx, s, req.GetFinishes(), s.toFinish, s.finishes, wire.FinishResult)}, nil
}

// Pause passes requests to the backend one at a time, because pauses are too rare to need batching.
func (s *server) Pause(ctx context.Context, req *pb.PauseRequest) (*pb.PauseResponse, error) {
	pauses := oneByOne(s, "Pause", func(ctx context.Context, r store.PauseRequest) (store.PauseAnswer, error) {
		return store.SetPause(ctx, s.backend, r)
	})
	return &pb.PauseResponse{Results: serveBatch(ctx, s, req.GetPauses(), wire.ToPause, pauses, wire.PauseResult)}, nil
}

// toFinish decodes a finish and rejects OutcomeReleased for a claim-only backend.
func (s *server) toFinish(p *pb.Finish) (store.FinishRequest, error) {
	r, err := wire.ToFinish(p)
	if err == nil && s.claimOnly && r.Outcome == store.OutcomeReleased {
		err = fmt.Errorf("outcome released: %w: a claim-only backend does not support takeover; finish it as interrupted", store.ErrUnsupported)
	}
	return r, err
}

// serveBatch decodes the items of a batch, passes the valid ones to the backend, and returns one
// result per item, in order.
func serveBatch[P, R, A, PR any](ctx context.Context, s *server, items []P, decode func(P) (R, error), verb batchFunc[R, A], encode func(A, error) *PR) []*PR {
	var none A
	ctx, leave, err := s.beginCall(ctx)
	defer leave()
	if err = cmp.Or(err, checkCount("batch", len(items), "items")); err != nil {
		return slices.Repeat([]*PR{encode(none, err)}, len(items))
	}
	results, good := make([]*PR, len(items)), make([]R, 0, len(items))
	for i, item := range items {
		if r, err := decode(item); err != nil {
			results[i] = encode(none, err)
		} else {
			good = append(good, r)
		}
	}
	if len(good) == 0 {
		return results
	}
	answers := verb(ctx, good)
	for i := range results {
		if results[i] == nil {
			results[i], answers = encode(answers[0].Answer, answers[0].Err), answers[1:]
		}
	}
	return results
}

func checkCount(field string, n int, of string) error {
	if n > maxBatch {
		return &store.InvalidError{Field: field, Value: fmt.Sprint(n, " ", of), Rule: fmt.Sprint("at most ", maxBatch)}
	}
	return nil
}

// batchFunc passes requests to the backend. It returns one result per request even if the backend
// misbehaves.
type batchFunc[R, A any] func(context.Context, []R) []store.Result[A]

// batched returns a batchFunc that calls many if the backend implements B, and otherwise calls one
// for each request.
func batched[B, R, A any](s *server, verb string, one func(context.Context, R) (A, error), many func(B, context.Context, []R) []store.Result[A]) batchFunc[R, A] {
	impl, ok := s.backend.(B)
	if !ok {
		return oneByOne(s, verb, one)
	}
	verb += "Batch"
	return func(ctx context.Context, reqs []R) []store.Result[A] {
		results, err := callBackend(s, verb, store.ErrUnknown, func() ([]store.Result[A], error) { return many(impl, ctx, reqs), nil })
		if err == nil && len(results) != len(reqs) {
			err = fmt.Errorf("%w: the backend returned %d results for %d requests", store.ErrUnknown, len(results), len(reqs))
		}
		if err != nil {
			return allFailed[A](len(reqs), err)
		}
		return results
	}
}

func oneByOne[R, A any](s *server, verb string, one func(context.Context, R) (A, error)) batchFunc[R, A] {
	return func(ctx context.Context, reqs []R) []store.Result[A] {
		results := make([]store.Result[A], len(reqs))
		for i, r := range reqs {
			if ctx.Err() != nil {
				results[i].Err = fmt.Errorf("%w: the call timed out or was canceled before this request was started", store.ErrNotApplied)
				continue
			}
			results[i].Answer, results[i].Err = callBackend(s, verb, store.ErrUnknown, func() (A, error) { return one(ctx, r) })
		}
		return results
	}
}

func (s *server) Recall(ctx context.Context, req *pb.RecallRequest) (*pb.RecallResponse, error) {
	resp := &pb.RecallResponse{}
	for _, item := range req.GetRecalls() {
		result, err := s.recall(ctx, item)
		if err != nil {
			result = &pb.RecallResult{Result: &pb.RecallResult_Error{Error: wire.Error(err)}}
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

func (s *server) recall(ctx context.Context, item *pb.Recall) (*pb.RecallResult, error) {
	ctx, leave, err := s.beginCall(ctx)
	defer leave()
	switch {
	case err != nil:
		return nil, err
	case item.GetUnfinished() != nil:
		r, invalid := wire.ToUnfinished(item.GetUnfinished())
		return servePage(s, "Unfinished", invalid, nil, wire.UnfinishedAnswer, func() (store.UnfinishedAnswer, error) { return s.backend.Unfinished(ctx, r) })
	case item.GetHistory() != nil:
		r, invalid := wire.ToHistory(item.GetHistory())
		return servePage(s, "History", invalid, &r.Limit, wire.HistoryAnswer, func() (store.HistoryAnswer, error) { return s.backend.History(ctx, r) })
	case item.GetJobs() != nil:
		r, invalid := wire.ToJobs(item.GetJobs())
		limit := &r.Limit
		if len(r.Jobs) > 0 { // a response for up to maxBatch named jobs always fits in one message
			limit, invalid = nil, cmp.Or(invalid, checkCount("jobs", len(r.Jobs), "names"))
		}
		return servePage(s, "Jobs", invalid, limit, wire.JobsAnswer, func() (store.JobsAnswer, error) { return store.Jobs(ctx, s.backend, r) })
	}
	return nil, fmt.Errorf("%w: this plugin can recall only unfinished runs, history and jobs", store.ErrUnsupported)
}

// servePage runs a query. If limit is not nil and the response is too large for one message
// (10,000 attempts with long errors are 80 MB), it lowers the limit and repeats the query. The
// caller gets the rest with the next page.
func servePage[A any, P proto.Message](s *server, verb string, invalid error, limit *int, encode func(A) P, query func() (A, error)) (none P, _ error) {
	if invalid != nil {
		return none, invalid
	}
	for {
		a, err := callBackend(s, verb, store.ErrNotApplied, query)
		if err != nil {
			return none, err
		}
		result := encode(a)
		if limit == nil || *limit == 1 || proto.Size(result) <= maxAnswer {
			return result, nil
		}
		*limit = max(1, int(int64(*limit)*maxAnswer/int64(proto.Size(result))))
	}
}

// beginCall registers a call in flight. The caller must call the returned function when the call
// ends. An error applies to every item of the batch.
func (s *server) beginCall(ctx context.Context) (context.Context, func(), error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.phase {
	case phaseReady:
	case phaseStopping:
		return nil, func() {}, fmt.Errorf("%w: the plugin is stopping", store.ErrNotApplied)
	default:
		return nil, func() {}, fmt.Errorf("%w: the plugin is not configured", store.ErrNotApplied)
	}
	s.calls.Add(1)
	ctx, cancel := context.WithCancel(ctx)
	unhook := context.AfterFunc(s.base, cancel)
	return ctx, func() {
		unhook()
		cancel()
		s.calls.Done()
	}, nil
}

// callBackend calls f. If f panics, callBackend logs the stack and returns an error of the given
// class.
func callBackend[T any](s *server, what string, class error, f func() (T, error)) (_ T, err error) {
	defer func() {
		if r := recover(); r != nil {
			s.logger.Error("the backend panicked", "in", what, "panic", fmt.Sprint(r), "stack", string(debug.Stack()))
			err = fmt.Errorf("%w: the backend panicked in %s: %v (its stack is in the log)", class, what, r)
		}
	}()
	return f()
}
