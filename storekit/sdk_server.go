package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/transient"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// server serves one backend. It validates requests, enforces the order of the backend's lifecycle,
// and converts panics to errors. Its verbs take the types of package store (sdk_server_verbs.go). An
// in-process host calls them directly, and a plugin process serves them through gRPC
// (sdk_server_grpc.go).
type server struct {
	pb.UnimplementedStoreServiceServer
	backend Backend
	logger  *slog.Logger

	claimOnly bool // the backend has no leases; constant after Configure

	onInfo func() // called by Info, which is a host's first call

	claims     writeVerb[store.ClaimRequest, store.ClaimAnswer]
	heartbeats writeVerb[store.HeartbeatRequest, store.HeartbeatAnswer]
	finishes   writeVerb[store.FinishRequest, store.FinishAnswer]
	pauses     writeVerb[store.PauseRequest, store.PauseAnswer]

	// base is canceled, which cancels all calls, when stopping takes too long.
	base    context.Context
	endBase context.CancelFunc

	mu      sync.Mutex
	phase   phase
	calls   sync.WaitGroup // verbs in flight; Add only in phaseReady
	stopped chan struct{}  // closed when the backend is closed
	stopErr error          // valid once stopped is closed
}

// phase is the lifecycle state of a backend.
type phase int

const (
	phaseNew         phase = iota
	phaseConfiguring       // also the phase after a failed Configure, which leaves nothing open
	phaseReady
	phaseStopping
)

func newServer(backend Backend, logger *slog.Logger) *server {
	s := &server{backend: backend, logger: logger, onInfo: func() {}, stopped: make(chan struct{})}
	s.base, s.endBase = context.WithCancel(context.Background())
	s.claims = newWriteVerb(s, wire.CheckClaim, batched(s, "Claim", backend.Claim, ClaimBatcher.ClaimBatch))
	s.heartbeats = newWriteVerb(s, wire.CheckHeartbeat, batched(s, "Heartbeat", backend.Heartbeat, HeartbeatBatcher.HeartbeatBatch))
	s.finishes = newWriteVerb(s, s.checkFinish, batched(s, "Finish", backend.Finish, FinishBatcher.FinishBatch))
	s.pauses = newWriteVerb(s, (*store.PauseRequest).Validate, oneByOne(s, "Pause", s.pause)) // too rare to need batching
	return s
}

func (s *server) Info(context.Context, *pb.InfoRequest) (*pb.InfoResponse, error) {
	s.onInfo()
	return callBackend(s, "Info", store.ErrNotApplied, func() (*pb.InfoResponse, error) {
		return infoToProto(s.backend.Info()), nil
	})
}

func (s *server) Configure(ctx context.Context, req *pb.ConfigureRequest) (*pb.ConfigureResponse, error) {
	if err := s.configure(ctx, settings{req.GetConfig(), req.GetFiles()}); err != nil {
		return &pb.ConfigureResponse{Error: wire.Error(err), Away: isStoreUnavailable(err)}, nil
	}
	return &pb.ConfigureResponse{}, nil
}

func (s *server) configure(ctx context.Context, given settings) error {
	info, err := callBackend(s, "Info", store.ErrNotApplied, func() (Info, error) { return s.backend.Info(), nil })
	if err != nil {
		return err
	}
	cfg, err := parseConfig(info.Options, given)
	if err != nil {
		return fmt.Errorf("%w: %w", store.ErrInvalid, err)
	}
	if !s.advance(phaseNew, phaseConfiguring) {
		return fmt.Errorf("%w: the plugin is already configured; Configure may be called only once", store.ErrInvalid)
	}
	_, err = callBackend(s, "Configure", store.ErrNotApplied, func() (struct{}, error) {
		return struct{}{}, s.backend.Configure(ctx, cfg)
	})
	if err != nil {
		return err
	}
	about, err := callBackend(s, "Describe", store.ErrNotApplied, func() (store.Description, error) { return s.backend.Describe(ctx) })
	s.claimOnly = err == nil && about.Kind == store.KindClaimOnly
	if !s.advance(phaseConfiguring, phaseReady) {
		err := fmt.Errorf("%w: the plugin is stopping", store.ErrNotApplied)
		return errors.Join(err, s.closeBackend(context.WithoutCancel(ctx))) // stop ran during Configure and did not close the backend
	}
	return nil
}

func (s *server) closeBackend(ctx context.Context) error {
	_, err := callBackend(s, "Close", store.ErrUnknown, func() (struct{}, error) { return struct{}{}, s.backend.Close(ctx) })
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
	ctx, leave, err := s.beginCall(ctx)
	defer leave()
	if err == nil {
		var d store.Description
		d, err = callBackend(s, "Describe", store.ErrNotApplied, func() (store.Description, error) { return s.backend.Describe(ctx) })
		if err == nil {
			return &pb.DescribeResponse{Result: &pb.DescribeResponse_Description{Description: wire.Description(d)}}, nil
		}
	}
	return &pb.DescribeResponse{Result: &pb.DescribeResponse_Error{Error: wire.Error(err)}}, nil
}

func (s *server) Health(context.Context, *pb.HealthRequest) (*pb.HealthResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &pb.HealthResponse{Ready: s.phase == phaseReady}, nil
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

// stop shuts the backend down. It rejects new calls, waits for calls in flight, cancels them after
// half of timeout, and closes the backend. Later callers wait for the first caller's result.
func (s *server) stop(ctx context.Context, timeout time.Duration) error {
	s.mu.Lock()
	before := s.phase
	s.phase = phaseStopping
	s.mu.Unlock()
	if before != phaseStopping {
		s.stopErr = s.drainAndClose(ctx, timeout, before)
		close(s.stopped)
	} else if !closedWithin(timeout, s.stopped) {
		return fmt.Errorf("%w: the store is still being closed", store.ErrUnknown)
	}
	return s.stopErr
}

func (s *server) drainAndClose(ctx context.Context, timeout time.Duration, before phase) error {
	defer s.endBase()
	if before != phaseReady {
		return nil // nothing was opened
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	defer time.AfterFunc(time.Until(deadline)/2, s.endBase).Stop()
	if !endsWithin(time.Until(deadline), s.calls.Wait) {
		return fmt.Errorf("%w: %s; the store was not closed", store.ErrUnknown, transient.CallsNotEnded)
	}
	var err error
	if !endsWithin(time.Until(deadline), func() { err = s.closeBackend(ctx) }) {
		return fmt.Errorf("%w: %s", store.ErrUnknown, transient.StoreNotClosed)
	}
	return err
}
