package store

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
)

// Controller is implemented by lease stores that keep control records: small versioned JSON
// documents in which tools and instances exchange job definitions and operator requests. The store
// does not interpret them, and they never affect a claim. Call it through [GetControl] and
// [PutControl].
type Controller interface {
	GetControl(ctx context.Context, req GetControlRequest) (GetControlAnswer, error)
	PutControl(ctx context.Context, req PutControlRequest) (PutControlAnswer, error)
}

// Limits of control records.
const (
	MaxControlKey     = 220      // bytes of a key
	MaxControlValue   = 40 << 10 // bytes of a value
	MaxControlRecords = 1024     // keys or records in a request, and records in a page
	MaxControlPut     = 2 << 20  // bytes of all values in a PutControlRequest
)

// ControlRecord is a control record of a namespace. Records are deleted only with their namespace,
// or by [Prune].
type ControlRecord struct {
	Key   string // 1 to MaxControlKey bytes of UTF-8, compared byte by byte
	Value string // UTF-8 JSON text, which the store returns byte for byte
	// Version is the number of times that the record has been written. It is 0 for a record that
	// does not exist.
	Version int64
}

// GetControlRequest requests the records with the given keys, which are returned in a single
// response. If Keys is empty, it requests one page of the records whose keys begin with Prefix.
// The response reflects every write that completed before the call, so it must not come from a
// lagging replica.
type GetControlRequest struct {
	Keys   []string
	Prefix string // may be empty; must be empty if Keys is not
	Limit  int    // maximum number of records per page, 1 to MaxControlRecords; ignored with Keys
	Page   string // empty for the first page; otherwise Next from the previous page
}

// GetControlAnswer holds those of the requested records that exist, in any order and without
// duplicates. A page may be short or empty without being the last, and a record may appear on
// several pages. Every record that exists throughout a listing appears on at least one page.
type GetControlAnswer struct {
	Records []ControlRecord
	Next    string // cursor of the next page; empty on the last page and if the request had Keys
	Now     int64  // the store's clock during the call, as in [ClaimAnswer]
}

// PutControlRequest is a batch of independent compare-and-set writes with distinct keys. A record
// is written only if its stored version equals its Version, and then has the version Version+1.
//
// After [ErrUnknown], any of the records may have been written, or may still be. Read them again
// to find out: a repeated request cannot tell its own earlier write from that of another writer.
type PutControlRequest struct {
	Records []ControlRecord
}

// PutControlAnswer reports the outcome of each write. The written records are durable.
type PutControlAnswer struct {
	Written []bool // in request order; false if the stored version differed
	Now     int64  // as in [ClaimAnswer]
}

// GetControl reads control records. It returns [ErrUnsupported] if the store does not keep them.
// A store that reads records by key may still return ErrUnsupported for a listing.
func GetControl(ctx context.Context, s Store, req GetControlRequest) (GetControlAnswer, error) {
	if c, ok := s.(Controller); ok {
		return c.GetControl(ctx, req)
	}
	return GetControlAnswer{}, ErrUnsupported
}

// PutControl writes control records. It returns [ErrUnsupported] if the store does not keep them.
func PutControl(ctx context.Context, s Store, req PutControlRequest) (PutControlAnswer, error) {
	if c, ok := s.(Controller); ok {
		return c.PutControl(ctx, req)
	}
	return PutControlAnswer{}, ErrUnsupported
}

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *GetControlRequest) Validate() error {
	if len(r.Keys) == 0 {
		return firstError(checkText("prefix", r.Prefix, 0, MaxControlKey), checkInt("limit", r.Limit, 1, MaxControlRecords))
	}

	if err := checkInt("number of keys", len(r.Keys), 1, MaxControlRecords); err != nil {
		return err
	}
	if r.Prefix != "" {
		return &InvalidError{Field: "prefix", Value: fmt.Sprintf("%.60q", r.Prefix), Rule: "empty in a request with keys"}
	}
	for _, key := range r.Keys {
		if err := checkText("key", key, 1, MaxControlKey); err != nil {
			return err
		}
	}
	return nil
}

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *PutControlRequest) Validate() error {
	if err := checkInt("number of records", len(r.Records), 1, MaxControlRecords); err != nil {
		return err
	}

	seen := make(map[string]bool, len(r.Records))
	size := 0
	for _, record := range r.Records {
		if err := record.validate(); err != nil {
			return err
		}
		if seen[record.Key] {
			return &InvalidError{Field: "key", Value: fmt.Sprintf("%.60q", record.Key), Rule: "unique in the request"}
		}
		seen[record.Key] = true
		size += len(record.Value)
	}

	return checkInt("total size of the values", size, 1, MaxControlPut)
}

// maxControlVersion is the largest integer that Lua and JSON numbers represent exactly.
const maxControlVersion = 1<<53 - 1

func (r ControlRecord) validate() error {
	if err := firstError(checkText("key", r.Key, 1, MaxControlKey), checkText("value", r.Value, 1, MaxControlValue)); err != nil {
		return err
	}
	if !json.Valid([]byte(r.Value)) {
		return &InvalidError{Field: "value", Value: fmt.Sprintf("%.60q", r.Value), Rule: "JSON text"}
	}
	if r.Version < 0 || r.Version >= maxControlVersion {
		return &InvalidError{
			Field: "version",
			Value: strconv.FormatInt(r.Version, 10),
			Rule:  "the version that was read, or 0 for a new record",
		}
	}
	return nil
}
