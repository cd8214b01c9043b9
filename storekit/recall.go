package storekit

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// Unfinished implements [store.Store]. More names than one message holds are
// asked for in several calls; Now is then the first one's.
func (c *Client) Unfinished(ctx context.Context, req store.UnfinishedRequest) (all store.UnfinishedAnswer, _ error) {
	invalid := req.Validate()
	for _, req.Jobs = range chunks(req.Jobs, maxMessage/4) {
		a, err := recall(ctx, c, invalid, wire.Unfinished(req), (*pb.RecallResult).GetUnfinished, wire.ToUnfinishedAnswer)
		if err != nil {
			return store.UnfinishedAnswer{}, err
		}
		all.Runs, all.Now = append(all.Runs, a.Runs...), cmp.Or(all.Now, a.Now)
	}
	return all, nil
}

// chunks splits names into lists of at most so many bytes; no names are one
// chunk.
func chunks(names []string, most int) (out [][]string) {
	from, size := 0, 0
	for i, n := range names {
		if size += len(n) + 8; size > most {
			out, from, size = append(out, names[from:i]), i, len(n)+8
		}
	}
	return append(out, names[from:])
}

// History implements [store.Store]. A page may hold fewer attempts than asked for
// although more follow: Next tells.
func (c *Client) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	a, err := recall(ctx, c, req.Validate(), wire.History(req), (*pb.RecallResult).GetHistory, wire.ToHistoryAnswer)
	if err == nil && len(a.Attempts) > req.Limit {
		return store.HistoryAnswer{}, c.broken("recall", fmt.Errorf("it returned %d attempts where %d were asked for", len(a.Attempts), req.Limit))
	}
	return a, err
}

// Jobs implements [store.JobsRecaller]. A plugin that can't tell, or is of a version that
// does not know the question, answers [store.ErrUnsupported]. More names than one message
// takes are asked for in several calls; Now is then the first one's. A page may hold fewer
// jobs than asked for although more follow: Next tells.
func (c *Client) Jobs(ctx context.Context, req store.JobsRequest) (all store.JobsAnswer, _ error) {
	invalid := req.Validate()
	if len(req.Jobs) == 0 {
		a, err := recall(ctx, c, invalid, wire.Jobs(req), (*pb.RecallResult).GetJobs, wire.ToJobsAnswer)
		if err == nil && len(a.Jobs) > req.Limit {
			return store.JobsAnswer{}, c.broken("recall", fmt.Errorf("it returned %d jobs where %d were asked for", len(a.Jobs), req.Limit))
		}
		return a, err
	}
	names := slices.Clone(req.Jobs)
	slices.Sort(names)
	for some := range slices.Chunk(slices.Compact(names), maxBatch) {
		a, err := recall(ctx, c, invalid, wire.Jobs(store.JobsRequest{Jobs: some}), (*pb.RecallResult).GetJobs, wire.ToJobsAnswer)
		if err != nil {
			return store.JobsAnswer{}, err
		}
		all.Jobs, all.Now = append(all.Jobs, a.Jobs...), cmp.Or(all.Now, a.Now)
	}
	return all, nil
}

// recall asks one question.
func recall[P, A any](ctx context.Context, c *Client, invalid error, item *pb.Recall, pick func(*pb.RecallResult) *P, decode func(*P) (A, error)) (A, error) {
	resp, err := rpcRecall.alone(ctx, c, invalid, &pb.RecallRequest{Recalls: []*pb.Recall{item}})
	return only(answers(c, "recall", 1, resp.GetResults(), err, pick, decode))
}

// Describe implements [store.Store].
func (c *Client) Describe(ctx context.Context) (store.Description, error) {
	resp, err := rpcDescribe.alone(ctx, c, nil, &pb.DescribeRequest{})
	d, err := only(answers(c, "describe", 1, []*pb.DescribeResponse{resp}, err, (*pb.DescribeResponse).GetDescription, wire.ToDescription))
	if err == nil {
		c.leases.Store(d.Kind == store.KindLease)
	}
	return d, err
}
