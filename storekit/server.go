package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// server serves one backend: it checks what comes in, keeps the order of the
// backend's life, and turns panics into errors.
type server struct {
	pb.UnimplementedStoreServiceServer
	backend Backend
	logger  *slog.Logger

	claimOnly bool // the backend knows no leases; fixed once it is configured

	atInfo func() // Info is the first call of a host

	claims     batchOf[store.ClaimRequest, store.ClaimAnswer]
	heartbeats batchOf[store.HeartbeatRequest, store.HeartbeatAnswer]
	finishes   batchOf[store.FinishRequest, store.FinishAnswer]

	// base ends the contexts of all calls when stopping takes too long.
	base    context.Context
	endBase context.CancelFunc

	mu      sync.Mutex
	phase   phase
	calls   sync.WaitGroup // verbs in flight; added to while it is ready
	stopped chan struct{}  // closed when the backend is closed
	stopErr error          // valid once stopped is closed
}

// phase is where a backend is in its life.
type phase int

const (
	fresh       phase = iota
	configuring       // also for good, if that failed: the backend opened nothing
	ready
	stopping
)

func newServer(backend Backend, logger *slog.Logger) *server {
	s := &server{backend: backend, logger: logger, atInfo: func() {}, stopped: make(chan struct{})}
	s.base, s.endBase = context.WithCancel(context.Background())
	s.claims = batched(s, "Claim", backend.Claim, ClaimBatcher.ClaimBatch)
	s.heartbeats = batched(s, "Heartbeat", backend.Heartbeat, HeartbeatBatcher.HeartbeatBatch)
	s.finishes = batched(s, "Finish", backend.Finish, FinishBatcher.FinishBatch)
	return s
}

func (s *server) Info(context.Context, *pb.InfoRequest) (*pb.InfoResponse, error) {
	s.atInfo()
	return guard(s, "Info", store.ErrNotApplied, func() (*pb.InfoResponse, error) {
		return infoToProto(s.backend.Info()), nil
	})
}

func (s *server) Configure(ctx context.Context, req *pb.ConfigureRequest) (*pb.ConfigureResponse, error) {
	if err := s.configure(ctx, settings{req.GetConfig(), req.GetFiles()}); err != nil {
		return &pb.ConfigureResponse{Error: wire.Error(err), Away: isAway(err)}, nil
	}
	return &pb.ConfigureResponse{}, nil
}

func (s *server) configure(ctx context.Context, given settings) error {
	info, err := guard(s, "Info", store.ErrNotApplied, func() (Info, error) { return s.backend.Info(), nil })
	if err != nil {
		return err
	}
	cfg, err := parseConfig(info.Options, given)
	if err != nil {
		return fmt.Errorf("%w: %w", store.ErrInvalid, err)
	}
	if !s.advance(fresh, configuring) {
		return fmt.Errorf("%w: the plugin was configured before; it can be once", store.ErrInvalid)
	}
	_, err = guard(s, "Configure", store.ErrNotApplied, func() (struct{}, error) {
		return struct{}{}, s.backend.Configure(ctx, cfg)
	})
	if err != nil {
		return err
	}
	about, err := guard(s, "Describe", store.ErrNotApplied, func() (store.Description, error) { return s.backend.Describe(ctx) })
	s.claimOnly = err == nil && about.Kind == store.KindClaimOnly
	if !s.advance(configuring, ready) {
		err := fmt.Errorf("%w: the plugin is stopping", store.ErrNotApplied)
		return errors.Join(err, s.closeBackend(context.WithoutCancel(ctx))) // stop found nothing to close
	}
	return nil
}

func (s *server) closeBackend(ctx context.Context) error {
	_, err := guard(s, "Close", store.ErrUnknown, func() (struct{}, error) { return struct{}{}, s.backend.Close(ctx) })
	return err
}

func (s *server) advance(from, to phase) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != from {
		return false
	}
	s.phase = to
	return true
}

func (s *server) Describe(ctx context.Context, _ *pb.DescribeRequest) (*pb.DescribeResponse, error) {
	ctx, leave, err := s.enter(ctx)
	defer leave()
	if err == nil {
		var d store.Description
		d, err = guard(s, "Describe", store.ErrNotApplied, func() (store.Description, error) { return s.backend.Describe(ctx) })
		if err == nil {
			return &pb.DescribeResponse{Result: &pb.DescribeResponse_Description{Description: wire.Description(d)}}, nil
		}
	}
	return &pb.DescribeResponse{Result: &pb.DescribeResponse_Error{Error: wire.Error(err)}}, nil
}

func (s *server) Health(context.Context, *pb.HealthRequest) (*pb.HealthResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &pb.HealthResponse{Ready: s.phase == ready}, nil
}

func (s *server) Stop(ctx context.Context, req *pb.StopRequest) (*pb.StopResponse, error) {
	timeout := stopGrace
	if ms := req.GetTimeoutMs(); ms > 0 && ms < stopGrace.Milliseconds() {
		timeout = time.Duration(ms) * time.Millisecond
	}
	if err := s.stop(ctx, timeout); err != nil {
		return &pb.StopResponse{Error: wire.Error(err)}, nil
	}
	return &pb.StopResponse{}, nil
}

// stop ends the backend: it refuses new calls, waits for those in flight, cancels
// them when half of the time is over, and closes the backend. Later callers
// wait for the first one's result.
func (s *server) stop(ctx context.Context, timeout time.Duration) error {
	s.mu.Lock()
	before := s.phase
	s.phase = stopping
	s.mu.Unlock()
	if before != stopping {
		s.stopErr = s.end(ctx, timeout, before)
		close(s.stopped)
	} else if !closedWithin(timeout, s.stopped) {
		return fmt.Errorf("%w: the store is still being closed", store.ErrUnknown)
	}
	return s.stopErr
}

func (s *server) end(ctx context.Context, timeout time.Duration, before phase) error {
	defer s.endBase()
	if before != ready {
		return nil // nothing was opened
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	defer time.AfterFunc(time.Until(deadline)/2, s.endBase).Stop()
	if !endsWithin(time.Until(deadline), s.calls.Wait) {
		return fmt.Errorf("%w: calls in flight did not end; the store was not closed", store.ErrUnknown)
	}
	var err error
	if !endsWithin(time.Until(deadline), func() { err = s.closeBackend(ctx) }) {
		return fmt.Errorf("%w: the store did not close in time", store.ErrUnknown)
	}
	return err
}
