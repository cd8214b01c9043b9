package wire

import (
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// GetControl encodes a read of control records.
func GetControl(r store.GetControlRequest) *pb.GetControlRequest {
	return &pb.GetControlRequest{Keys: Texts(r.Keys), Prefix: Text(r.Prefix), Limit: clampInt32(r.Limit), Page: []byte(r.Page)}
}

// ToGetControl decodes a read of control records. The error is a [store.InvalidError].
func ToGetControl(p *pb.GetControlRequest) (store.GetControlRequest, error) {
	r := store.GetControlRequest{Keys: p.GetKeys(), Prefix: p.GetPrefix(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
	return r, r.Validate()
}

// GetControlAnswer encodes the control records that were read.
func GetControlAnswer(a store.GetControlAnswer) *pb.GetControlResponse {
	p := &pb.GetControlAnswer{Records: Each(a.Records, encodeControlRecord), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.GetControlResponse{Result: &pb.GetControlResponse_Answer{Answer: p}}
}

// ToGetControlAnswer decodes the answer to req. An error means that the peer violated the protocol.
// Values are not validated, because one damaged record must not hide the others.
func ToGetControlAnswer(req store.GetControlRequest, p *pb.GetControlAnswer) (store.GetControlAnswer, error) {
	r := new(reader)
	a := store.GetControlAnswer{
		Records: readList(r, p.GetRecords(), toControlRecord),
		Next:    string(p.GetNext()),
		Now:     r.time("now", p.GetNowMs()),
	}
	r.fail(checkControlRecords(req, a))
	return checked(r, "answered a read of control records", a)
}

// checkControlRecords returns an error if a is not a possible answer to req.
func checkControlRecords(req store.GetControlRequest, a store.GetControlAnswer) error {
	isListing := len(req.Keys) == 0
	switch {
	case isListing && len(a.Records) > req.Limit:
		return fmt.Errorf("%d records for a limit of %d", len(a.Records), req.Limit)
	case !isListing && a.Next != "":
		return errors.New("a next page, although the request had keys")
	}

	requested := make(map[string]bool, len(req.Keys))
	for _, key := range req.Keys {
		requested[key] = true
	}

	seen := make(map[string]bool, len(a.Records))
	for _, record := range a.Records {
		switch key := record.Key; {
		case key == "" || len(key) > store.MaxControlKey:
			return fmt.Errorf("a key of %d bytes; it must have 1 to %d", len(key), store.MaxControlKey)
		case isListing && !strings.HasPrefix(key, req.Prefix), !isListing && !requested[key]:
			return fmt.Errorf("the key %q, which was not requested", key)
		case seen[key]:
			return fmt.Errorf("the key %q twice", key)
		case record.Version < 1:
			return fmt.Errorf("version %d for the key %q; it must be at least 1", record.Version, key)
		}
		seen[record.Key] = true
	}
	return nil
}

// PutControl encodes a write of control records.
func PutControl(r store.PutControlRequest) *pb.PutControlRequest {
	return &pb.PutControlRequest{Records: Each(r.Records, encodeControlRecord)}
}

// ToPutControl decodes a write of control records. The error is a [store.InvalidError].
func ToPutControl(p *pb.PutControlRequest) (store.PutControlRequest, error) {
	r := store.PutControlRequest{Records: readList(new(reader), p.GetRecords(), toControlRecord)}
	return r, r.Validate()
}

// PutControlResponse encodes the answer to a write of control records, or its error.
func PutControlResponse(a store.PutControlAnswer, err error) *pb.PutControlResponse {
	if err != nil {
		return &pb.PutControlResponse{Result: &pb.PutControlResponse_Error{Error: Error(err)}}
	}
	answer := &pb.PutControlAnswer{Written: a.Written, NowMs: a.Now}
	return &pb.PutControlResponse{Result: &pb.PutControlResponse_Answer{Answer: answer}}
}

// ToPutControlAnswer decodes the answer to req. An error means that the peer violated the protocol.
func ToPutControlAnswer(req store.PutControlRequest, p *pb.PutControlAnswer) (store.PutControlAnswer, error) {
	r := new(reader)
	a := store.PutControlAnswer{Written: p.GetWritten(), Now: r.time("now", p.GetNowMs())}
	if len(a.Written) != len(req.Records) {
		r.fail(fmt.Errorf("%d outcomes for %d records", len(a.Written), len(req.Records)))
	}
	return checked(r, "answered a write of control records", a)
}

func encodeControlRecord(r *store.ControlRecord) *pb.ControlRecord {
	return &pb.ControlRecord{Key: Text(r.Key), Value: Text(r.Value), Version: r.Version}
}

func toControlRecord(p *pb.ControlRecord) store.ControlRecord {
	return store.ControlRecord{Key: p.GetKey(), Value: p.GetValue(), Version: p.GetVersion()}
}
