package storekit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

func TestControlRecordsInBothForms(t *testing.T) {
	for name, p := range map[string]Plugin{"process": testPlugin(t, "model", nil), "in process": inProcessPlugin(t, newModel, nil)} {
		t.Run(name, func(t *testing.T) {
			c := open(t, p)
			records := []store.ControlRecord{{Key: "job/\x00é", Value: ` {"a": "é"}`}, {Key: "job/b", Value: "1"}, {Key: "stale", Value: "2", Version: 1}}
			put, err := c.PutControl(t.Context(), store.PutControlRequest{Records: records})
			if err != nil || put.Now == 0 {
				t.Fatalf("PutControl = %+v, %v; want an answer with the store's time", put, err)
			}
			if want := []bool{true, true, false}; !slices.Equal(put.Written, want) {
				t.Fatalf("Written = %v, want %v", put.Written, want)
			}

			records[0].Version, records[1].Version = 1, 1
			a, err := c.GetControl(t.Context(), store.GetControlRequest{Keys: []string{records[0].Key, "stale"}})
			if err != nil || a.Now == 0 || !slices.Equal(a.Records, records[:1]) {
				t.Errorf("by key: %+v, %v", a, err)
			}

			for i := range 2 {
				a, err = c.GetControl(t.Context(), store.GetControlRequest{Prefix: "job/", Limit: 1, Page: a.Next})
				if err != nil || !slices.Equal(a.Records, records[i:i+1]) {
					t.Errorf("page %d: %+v, %v", i, a, err)
				}
			}
		})
	}
}

// fullController returns a record of the maximum size for every key, and full pages.
type fullController struct {
	modelBackend
	maxKeys atomic.Int64 // the largest number of keys in one request
}

func (b *fullController) GetControl(_ context.Context, req store.GetControlRequest) (a store.GetControlAnswer, _ error) {
	b.maxKeys.Store(max(b.maxKeys.Load(), int64(len(req.Keys))))
	for i := range req.Limit {
		req.Keys = append(req.Keys, fmt.Sprint(i))
		a.Next = "more"
	}

	value := strings.Repeat("1", store.MaxControlValue)
	for _, key := range req.Keys {
		a.Records = append(a.Records, store.ControlRecord{Key: key, Value: value, Version: 1})
	}
	return a, nil
}

func TestControlResponsesFitInAMessage(t *testing.T) {
	const fit = maxMessage / (store.MaxControlValue + store.MaxControlKey + 32) // records in a message, with 32 bytes of overhead each
	b := &fullController{modelBackend: newModel(Env{}).(modelBackend)}
	c := open(t, inProcessPlugin(t, func(Env) Backend { return b }, nil))
	keys := []string{"0"} // a duplicate
	for i := range fit + 1 {
		keys = append(keys, fmt.Sprint(i))
	}

	if a, err := c.GetControl(t.Context(), store.GetControlRequest{Keys: keys}); err != nil || len(a.Records) != fit+1 || b.maxKeys.Load() > fit {
		t.Errorf("by key: %d records, up to %d per call, %v; want %d in several calls", len(a.Records), b.maxKeys.Load(), err, fit+1)
	}
	if a, err := c.GetControl(t.Context(), store.GetControlRequest{Limit: fit + 1}); err != nil || len(a.Records) == 0 || len(a.Records) > fit {
		t.Errorf("listing: %d records, %v; want 1 to %d", len(a.Records), err, fit)
	}
}

func TestControlUnsupported(t *testing.T) {
	for name, c := range map[string]*Client{
		"plugin without the calls": overPipe(t, &scriptedServer{}),
		"not a Controller":         open(t, inProcessPlugin(t, newFake, nil)),
	} {
		_, getErr := c.GetControl(t.Context(), store.GetControlRequest{Keys: []string{"k"}})
		_, putErr := c.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "k", Value: "{}"}}})
		if !errors.Is(getErr, store.ErrUnsupported) || !errors.Is(putErr, store.ErrUnsupported) {
			t.Errorf("%s: %v and %v; want ErrUnsupported", name, getErr, putErr)
		}
	}
}

// controlServer returns a fixed answer to every read, and no outcomes for a write.
type controlServer struct {
	scriptedServer
	answer *pb.GetControlAnswer
}

func (s *controlServer) GetControl(context.Context, *pb.GetControlRequest) (*pb.GetControlResponse, error) {
	return &pb.GetControlResponse{Result: &pb.GetControlResponse_Answer{Answer: s.answer}}, nil
}

func (s *controlServer) PutControl(context.Context, *pb.PutControlRequest) (*pb.PutControlResponse, error) {
	return &pb.PutControlResponse{Result: &pb.PutControlResponse_Answer{Answer: &pb.PutControlAnswer{}}}, nil
}

func TestControlAnswersThatBreakTheProtocol(t *testing.T) {
	records := func(version int64, keys ...string) *pb.GetControlAnswer {
		a := &pb.GetControlAnswer{}
		for _, key := range keys {
			a.Records = append(a.Records, &pb.ControlRecord{Key: key, Value: "{}", Version: version})
		}
		return a
	}
	byKey := store.GetControlRequest{Keys: []string{"a"}}
	listing := store.GetControlRequest{Prefix: "a", Limit: 1}

	for _, test := range []struct {
		req    store.GetControlRequest
		answer *pb.GetControlAnswer
		want   string
	}{
		{byKey, records(1, "ab"), "not requested"},
		{byKey, records(1, "a", "a"), "twice"},
		{byKey, records(0, "a"), "version 0"},
		{byKey, &pb.GetControlAnswer{Next: []byte("a")}, "next page"},
		{listing, records(1, "b"), "not requested"},
		{listing, records(1, "a", "ab"), "limit of 1"},
		{store.GetControlRequest{Limit: 1}, records(1, ""), "0 bytes"},
	} {
		_, err := overPipe(t, &controlServer{answer: test.answer}).GetControl(t.Context(), test.req)
		if !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v; want ErrUnknown with %q", err, test.want)
		}
	}

	c := overPipe(t, &controlServer{})
	put := store.PutControlRequest{Records: []store.ControlRecord{{Key: "k", Value: "{}"}}}
	if _, err := c.PutControl(t.Context(), put); !errors.Is(err, store.ErrUnknown) {
		t.Errorf("a write without outcomes: %v; want ErrUnknown", err)
	}
}

func TestInvalidControlRequestsAreRejectedOnBothSides(t *testing.T) {
	c := overPipe(t, &controlServer{}) // accepts every request
	_, getErr := c.GetControl(t.Context(), store.GetControlRequest{})
	_, putErr := c.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "k", Value: "{"}}})
	if !errors.Is(getErr, store.ErrInvalid) || !errors.Is(putErr, store.ErrInvalid) {
		t.Errorf("host: %v and %v; want ErrInvalid", getErr, putErr)
	}

	s := open(t, inProcessPlugin(t, newFake, nil)).current().server // a valid request would be unsupported
	get, _ := s.GetControl(t.Context(), &pb.GetControlRequest{})
	put, _ := s.PutControl(t.Context(), &pb.PutControlRequest{})
	if get.GetError().GetField() != "limit" || put.GetError().GetField() != "number of records" {
		t.Errorf("SDK: %v and %v; want errors that name the fields", get, put)
	}
}
