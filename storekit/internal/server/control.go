package server

import (
	"cmp"
	"context"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

func (s *Server) GetControl(ctx context.Context, req *pb.GetControlRequest) (*pb.GetControlResponse, error) {
	r, invalid := wire.ToGetControl(req)
	limit := &r.Limit    // encodePage lowers the limit and repeats the query if the response is too large
	if len(r.Keys) > 0 { // the response for the keys that a host sends in one request always fits in one message
		limit = nil
	}

	query := func(ctx context.Context) (store.GetControlAnswer, error) { return store.GetControl(ctx, s.backend, r) }
	resp, err := encodePage(limit, wire.GetControlAnswer, func() (store.GetControlAnswer, error) {
		return serveQuery(ctx, s, "GetControl", invalid, query)
	})
	if err != nil {
		resp = &pb.GetControlResponse{Result: &pb.GetControlResponse_Error{Error: wire.Error(err)}}
	}
	return resp, nil
}

func (s *Server) PutControl(ctx context.Context, req *pb.PutControlRequest) (*pb.PutControlResponse, error) {
	ctx, leave, notReady := s.beginCall(ctx)
	defer leave()

	r, invalid := wire.ToPutControl(req)
	if err := cmp.Or(notReady, invalid); err != nil {
		return wire.PutControlResponse(store.PutControlAnswer{}, err), nil
	}

	answer, err := callBackend(s, "PutControl", store.ErrUnknown, func() (store.PutControlAnswer, error) {
		return store.PutControl(ctx, s.backend, r)
	})
	return wire.PutControlResponse(answer, err), nil
}
