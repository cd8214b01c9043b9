package model

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func controlWrite(records ...store.ControlRecord) store.PutControlRequest {
	return store.PutControlRequest{Records: records}
}

func controlRecord(key, value string, version int64) store.ControlRecord {
	return store.ControlRecord{Key: key, Value: value, Version: version}
}

func TestControlWritesCompareVersions(t *testing.T) {
	s := New(Options{Now: func() time.Time { return time.UnixMilli(7) }})
	for i, step := range []struct {
		req  store.PutControlRequest
		want []bool
	}{
		// a and b are created; c does not exist, so it has no version 1.
		{controlWrite(controlRecord("b", "1", 0), controlRecord("a", "1", 0), controlRecord("c", "1", 1)), []bool{true, true, false}},
		// a exists already; b has the stored version.
		{controlWrite(controlRecord("a", "2", 0), controlRecord("b", " 2", 1)), []bool{false, true}},
		// The version of a is too new, and that of b too old.
		{controlWrite(controlRecord("a", "3", 2), controlRecord("b", "3", 1)), []bool{false, false}},
	} {
		if a, err := s.PutControl(t.Context(), step.req); err != nil || !slices.Equal(a.Written, step.want) || a.Now != 7 {
			t.Fatalf("write %d = %+v, %v; want %v at time 7", i, a, err, step.want)
		}
	}

	if _, err := s.PutControl(t.Context(), controlWrite(controlRecord("c", "1", 0), controlRecord("d", "{", 0))); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("write of a value that is not JSON: %v; want ErrInvalid", err)
	}

	read := store.GetControlRequest{Keys: []string{"b", "c", "a", "b"}}
	want := []store.ControlRecord{controlRecord("a", "1", 1), controlRecord("b", " 2", 2)}
	if a, err := s.GetControl(t.Context(), read); err != nil || !slices.Equal(a.Records, want) || a.Now != 7 {
		t.Errorf("read = %+v, %v; want %+v at time 7", a, err, want)
	}
	if a, err := s.Namespace("other").GetControl(t.Context(), read); err != nil || len(a.Records) != 0 {
		t.Errorf("read in another namespace = %+v, %v; want no records", a, err)
	}
}

func TestControlListingIsPaged(t *testing.T) {
	s := New(Options{})
	for key, in := range map[string]*Store{"a": s, "j/1": s, "j/2": s, "j/3": s, "j/4": s, "k": s, "j/0": s.Namespace("other")} {
		if _, err := in.PutControl(t.Context(), controlWrite(controlRecord(key, "1", 0))); err != nil {
			t.Fatal(err)
		}
	}

	req := store.GetControlRequest{Prefix: "j/", Limit: 2}
	for i, keys := range [][2]string{{"j/1", "j/2"}, {"j/3", "j/4"}} {
		a, err := s.GetControl(t.Context(), req)
		want := []store.ControlRecord{controlRecord(keys[0], "1", 1), controlRecord(keys[1], "1", 1)}
		last := i == 1
		if err != nil || !slices.Equal(a.Records, want) || (a.Next == "") != last {
			t.Fatalf("page %d = %+v, %v; want %+v, last page %v", i, a, err, want, last)
		}
		req.Page = a.Next
	}
}

func TestControlIsUnsupportedInClaimOnly(t *testing.T) {
	s := New(Options{ClaimOnly: &ClaimOnly{}})
	_, getErr := s.GetControl(t.Context(), store.GetControlRequest{Limit: 1})
	_, putErr := s.PutControl(t.Context(), controlWrite(controlRecord("a", "1", 0)))
	if !errors.Is(getErr, store.ErrUnsupported) || !errors.Is(putErr, store.ErrUnsupported) {
		t.Errorf("GetControl: %v; PutControl: %v; want ErrUnsupported", getErr, putErr)
	}
}
