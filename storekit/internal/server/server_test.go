package server

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

func TestVerbsFailBeforeConfigureAndAfterStop(t *testing.T) {
	s := newServer(fake{})
	class := func() pb.ErrorClass {
		resp, err := s.Claim(t.Context(), claims(claim("a")))
		if err != nil {
			t.Fatal(err)
		}
		return resp.Results[0].GetError().GetClass()
	}

	if got := class(); got != pb.ErrorClass_ERROR_CLASS_NOT_APPLIED {
		t.Errorf("before Configure: %v, want NOT_APPLIED", got)
	}

	if err := s.configure(t.Context(), &pb.ConfigureRequest{Config: []byte(`invalid`)}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("a wrong configuration: %v, want ErrInvalid", err)
	}
	if err := s.configure(t.Context(), &pb.ConfigureRequest{Config: []byte(`{}`)}); err != nil {
		t.Errorf("a valid configuration after an invalid one: %v", err)
	}
	if err := s.configure(t.Context(), nil); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("Configure twice: %v, want ErrInvalid", err)
	}

	if got := class(); got != pb.ErrorClass_ERROR_CLASS_UNSPECIFIED {
		t.Errorf("after Configure: %v, want no error", got)
	}
	if h, _ := s.Health(t.Context(), nil); !h.Ready {
		t.Error("not ready")
	}

	for range 2 {
		if resp, err := s.Stop(t.Context(), &pb.StopRequest{TimeoutMs: 1000}); err != nil || resp.Error != nil {
			t.Errorf("Stop: %v, %v", resp, err)
		}
	}
	if got := class(); got != pb.ErrorClass_ERROR_CLASS_NOT_APPLIED {
		t.Errorf("after Stop: %v, want NOT_APPLIED", got)
	}
	if h, _ := s.Health(t.Context(), nil); h.Ready {
		t.Error("ready after Stop")
	}
}

func TestStopWaitsForCallsAndThenCancelsThem(t *testing.T) {
	b := newBatching()
	s := configured(t, b)
	answered := make(chan *pb.ClaimResponse)
	go func() {
		resp, _ := s.Claim(context.Background(), claims(claim("hang")))
		answered <- resp
	}()
	<-b.sizes // it is in flight

	begin := time.Now()
	resp, err := s.Stop(t.Context(), &pb.StopRequest{TimeoutMs: 400})
	if err != nil || resp.Error != nil {
		t.Errorf("Stop: %v, %v", resp, err)
	}
	if took := time.Since(begin); took < 200*time.Millisecond {
		t.Errorf("the call in flight was allowed %v; want half of 400ms", took)
	}
	if e := (<-answered).Results[0].GetError(); e.GetClass() != pb.ErrorClass_ERROR_CLASS_UNKNOWN {
		t.Errorf("the canceled call: %v; want ERROR_CLASS_UNKNOWN", e)
	}
}
