package record

import (
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// controlDoc is a stored control record. The value is stored as a JSON string, because it must be
// returned byte for byte and a store may reformat JSON.
type controlDoc struct {
	Format  int    `json:"format"`
	Key     string `json:"key"` // needed for listings, because escape truncates a long key
	Version int64  `json:"version"`
	Value   string `json:"value,omitzero"`
	// Base64 replaces Value in the stored form if the record would otherwise exceed
	// maxQuotedControl. It is empty after decoding.
	Base64 []byte        `json:"base64,omitzero"`
	Others unknownFields `json:",embed"`
}

// maxQuotedControl is the size of the largest value in base64. Quoting can double the size of a
// value, whereas with base64 every control record fits in 64 KiB.
var maxQuotedControl = base64.StdEncoding.EncodedLen(store.MaxControlValue)

// damagedControl replaces a record that cannot be decoded. Its value is not a JSON object, so
// readers treat the record as damaged, and its version lets a writer overwrite the record.
var damagedControl = controlDoc{Version: 1, Value: `"damaged"`}

// decodeControl decodes the record stored under key. Empty data yields version 0.
func decodeControl(key string, data []byte) (d controlDoc, err error) {
	if len(data) == 0 {
		return d, nil
	}

	err = unmarshal(data, &d)
	if d.Base64 != nil {
		d.Value = string(d.Base64)
		d.Base64 = nil
	}

	switch {
	case err == nil && d.Format != storeFormat, d.Format > storeFormat: // a newer format also explains a decoding error
		err = checkFormat(d.Format)
	case err != nil: // keep the decoding error
	case d.Value == "" || len(d.Value) > store.MaxControlValue:
		err = fmt.Errorf("the value has %d bytes, but must have 1 to %d", len(d.Value), store.MaxControlValue)
	case d.Version < 1:
		err = fmt.Errorf("the version is %d, but must be positive", d.Version)
	case spaceIn(key).control(d.Key) != key:
		err = errors.New("the field \"key\" does not match the record's key")
	}
	if err != nil {
		return controlDoc{}, damagedError(key, err)
	}
	return d, nil
}

// successor returns the encoded record that replaces d, or nil if d does not have the version of r.
func (d controlDoc) successor(r store.ControlRecord) []byte {
	if d.Version != r.Version {
		return nil
	}

	next := controlDoc{Format: storeFormat, Key: r.Key, Version: r.Version + 1, Value: r.Value, Others: d.Others}
	if data := marshal(&next); len(data) <= maxQuotedControl {
		return data
	}

	next.Value = ""
	next.Base64 = []byte(r.Value)
	return marshal(&next)
}
