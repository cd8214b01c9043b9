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

// Unfinished implements [store.Store]. If the job names do not fit in one message, it makes several
// calls, and Now is that of the first response.
func (c *Client) Unfinished(ctx context.Context, req store.UnfinishedRequest) (all store.UnfinishedAnswer, _ error) {
	invalid := req.Validate()
	for _, req.Jobs = range chunkNames(req.Jobs, maxMessage/4) {
		a, err := recall(ctx, c, invalid, wire.Unfinished(req), (*pb.RecallResult).GetUnfinished, wire.ToUnfinishedAnswer)
		if err != nil {
			return store.UnfinishedAnswer{}, err
		}
		all.Runs, all.Now = append(all.Runs, a.Runs...), cmp.Or(all.Now, a.Now)
	}
	return all, nil
}

// chunkNames splits names into lists of at most maxBytes bytes. An empty list yields one empty
// chunk.
func chunkNames(names []string, maxBytes int) (out [][]string) {
	from, size := 0, 0
	for i, n := range names {
		if size += len(n) + 8; size > maxBytes {
			out, from, size = append(out, names[from:i]), i, len(n)+8
		}
	}
	return append(out, names[from:])
}

// History implements [store.Store]. A page may be shorter than Limit even if more attempts follow,
// so check Next.
func (c *Client) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	a, err := recall(ctx, c, req.Validate(), wire.History(req), (*pb.RecallResult).GetHistory, wire.ToHistoryAnswer)
	if err == nil && len(a.Attempts) > req.Limit {
		return store.HistoryAnswer{}, c.protocolError("recall", fmt.Errorf("it returned %d attempts for a limit of %d", len(a.Attempts), req.Limit))
	}
	return a, err
}

// Jobs implements [store.JobsRecaller]. It returns [store.ErrUnsupported] if the plugin does not
// implement the query. If the job names do not fit in one message, it makes several calls, and Now
// is that of the first response. A page may be shorter than Limit even if more jobs follow, so
// check Next.
func (c *Client) Jobs(ctx context.Context, req store.JobsRequest) (all store.JobsAnswer, _ error) {
	invalid := req.Validate()
	if len(req.Jobs) == 0 {
		a, err := recall(ctx, c, invalid, wire.Jobs(req), (*pb.RecallResult).GetJobs, wire.ToJobsAnswer)
		if err == nil && len(a.Jobs) > req.Limit {
			return store.JobsAnswer{}, c.protocolError("recall", fmt.Errorf("it returned %d jobs for a limit of %d", len(a.Jobs), req.Limit))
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

// recall sends one Recall query and decodes its result.
func recall[P, A any](ctx context.Context, c *Client, invalid error, item *pb.Recall, pick func(*pb.RecallResult) *P, decode func(*P) (A, error)) (A, error) {
	resp, err := rpcRecall.callUnbatched(ctx, c, invalid, &pb.RecallRequest{Recalls: []*pb.Recall{item}})
	return singleResult(decodeResults(c, "recall", 1, resp.GetResults(), err, pick, decode))
}

// Describe implements [store.Store].
func (c *Client) Describe(ctx context.Context) (store.Description, error) {
	resp, err := rpcDescribe.callUnbatched(ctx, c, nil, &pb.DescribeRequest{})
	d, err := singleResult(decodeResults(c, "describe", 1, []*pb.DescribeResponse{resp}, err, (*pb.DescribeResponse).GetDescription, wire.ToDescription))
	if err == nil {
		c.isLeaseBackend.Store(d.Kind == store.KindLease)
	}
	return d, err
}
