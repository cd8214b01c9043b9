package server

import (
	"cmp"
	"context"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

func (s *Server) Prune(ctx context.Context, req *pb.PruneRequest) (*pb.PruneResponse, error) {
	ctx, leave, notReady := s.beginCall(ctx)
	defer leave()

	r, invalid := wire.ToPrune(req)
	if err := cmp.Or(notReady, invalid); err != nil {
		return wire.PruneResponse(store.PruneAnswer{}, err), nil
	}

	answer, err := callBackend(s, "Prune", store.ErrUnknown, func() (store.PruneAnswer, error) {
		return store.Prune(ctx, s.backend, r)
	})
	return wire.PruneResponse(answer, err), nil
}
