package storekit

import (
	"cmp"
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// GetControl implements [store.Controller]. It returns [store.ErrUnsupported] if the plugin does not
// keep control records. If the records might not fit in one message, it makes several calls, and Now
// is that of the first response. A page may be shorter than Limit even if more records follow, so
// check Next.
func (c *Client) GetControl(ctx context.Context, req store.GetControlRequest) (all store.GetControlAnswer, _ error) {
	if err := req.Validate(); err != nil {
		return all, c.annotate(rpcGetControl.verb, err)
	}
	if len(req.Keys) <= maxControlKeys {
		return c.getControl(ctx, req)
	}

	ctx, cancel := c.withCallTimeout(ctx) // one deadline for all parts
	defer cancel()
	release, err := c.admitRead(ctx, c.controlReads, rpcGetControl.verb, len(req.Keys))
	if err != nil {
		return all, err
	}
	defer release()

	distinct := slices.Compact(slices.Sorted(slices.Values(req.Keys)))
	for keys := range slices.Chunk(distinct, maxControlKeys) {
		a, err := c.getControl(ctx, store.GetControlRequest{Keys: keys})
		if err != nil {
			return store.GetControlAnswer{}, err
		}
		all.Records = append(all.Records, a.Records...)
		all.Now = cmp.Or(all.Now, a.Now)
	}
	return all, nil
}

// getControl sends one valid request and checks its response.
func (c *Client) getControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	resp, err := rpcGetControl.callUnbatched(ctx, c, nil, wire.GetControl(req))
	decode := func(p *pb.GetControlAnswer) (store.GetControlAnswer, error) { return wire.ToGetControlAnswer(req, p) }
	responses := []*pb.GetControlResponse{resp}
	results := decodeResults(c, rpcGetControl.verb, 1, responses, err, (*pb.GetControlResponse).GetAnswer, decode)
	return singleResult(results)
}

// PutControl implements [store.Controller]. It returns [store.ErrUnsupported] if the plugin does not
// keep control records.
func (c *Client) PutControl(ctx context.Context, req store.PutControlRequest) (store.PutControlAnswer, error) {
	resp, err := rpcPutControl.callUnbatched(ctx, c, req.Validate(), wire.PutControl(req))
	decode := func(p *pb.PutControlAnswer) (store.PutControlAnswer, error) { return wire.ToPutControlAnswer(req, p) }
	responses := []*pb.PutControlResponse{resp}
	results := decodeResults(c, rpcPutControl.verb, 1, responses, err, (*pb.PutControlResponse).GetAnswer, decode)
	return singleResult(results)
}
