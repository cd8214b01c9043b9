package storekit

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// Prune implements [store.Pruner]. It returns [store.ErrUnsupported] if the plugin cannot delete
// jobs. The call bypasses the queues of claims and heartbeats, so it does not delay them.
func (c *Client) Prune(ctx context.Context, req store.PruneRequest) (store.PruneAnswer, error) {
	resp, err := rpcPrune.callUnbatched(ctx, c, req.Validate(), wire.Prune(req))
	decode := func(p *pb.PruneAnswer) (store.PruneAnswer, error) { return wire.ToPruneAnswer(req, p) }
	responses := []*pb.PruneResponse{resp}
	results := decodeResults(c, rpcPrune.verb, 1, responses, err, (*pb.PruneResponse).GetAnswer, decode)
	return singleResult(results)
}
