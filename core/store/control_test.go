package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// wantInvalidField fails the test unless err is an InvalidError for the field, or nil if field is
// empty.
func wantInvalidField(t *testing.T, name string, err error, field string) {
	t.Helper()
	got := ""
	if invalid, ok := errors.AsType[*InvalidError](err); ok {
		got = invalid.Field
	}
	if got != field || (err == nil) != (field == "") {
		t.Errorf("%s: Validate() = %v; want the invalid field %q", name, err, field)
	}
}

func TestValidateGetControl(t *testing.T) {
	longest := strings.Repeat("k", MaxControlKey)
	keys := func(n int) []string { return strings.Split(strings.Repeat("k", n), "") }
	for _, tc := range []struct {
		name  string
		req   GetControlRequest
		field string
	}{
		{"longest key, NUL", GetControlRequest{Keys: []string{longest, "\x00"}}, ""},
		{"most keys, repeated", GetControlRequest{Keys: keys(MaxControlRecords)}, ""},
		{"limit is ignored with keys", GetControlRequest{Keys: keys(1), Limit: -1}, ""},
		{"empty prefix", GetControlRequest{Limit: 1}, ""},
		{"longest prefix, largest page", GetControlRequest{Prefix: longest, Limit: MaxControlRecords}, ""},
		{"too many keys", GetControlRequest{Keys: keys(MaxControlRecords + 1)}, "number of keys"},
		{"empty key", GetControlRequest{Keys: []string{"k", ""}}, "key"},
		{"long key", GetControlRequest{Keys: []string{longest + "k"}}, "key"},
		{"key is not UTF-8", GetControlRequest{Keys: []string{"\xff"}}, "key"},
		{"keys and prefix", GetControlRequest{Keys: keys(1), Prefix: "k"}, "prefix"},
		{"long prefix", GetControlRequest{Prefix: longest + "k", Limit: 1}, "prefix"},
		{"no limit", GetControlRequest{}, "limit"},
		{"large limit", GetControlRequest{Limit: MaxControlRecords + 1}, "limit"},
	} {
		wantInvalidField(t, tc.name, tc.req.Validate(), tc.field)
	}
}

func TestValidatePutControl(t *testing.T) {
	batch := func(n, size int) []ControlRecord {
		records := make([]ControlRecord, n)
		for i := range records {
			records[i] = ControlRecord{Key: fmt.Sprint(i), Value: strings.Repeat("1", size)}
		}
		return records
	}
	one := func(key, value string, version int64) []ControlRecord { return []ControlRecord{{key, value, version}} }
	const share = MaxControlPut / MaxControlRecords

	for _, tc := range []struct {
		name    string
		records []ControlRecord
		field   string
	}{
		{"largest batch", batch(MaxControlRecords, share), ""},
		{"largest value", batch(1, MaxControlValue), ""},
		{"longest key, highest version", one(strings.Repeat("k", MaxControlKey), "null", maxControlVersion-1), ""},
		{"no records", nil, "number of records"},
		{"too many records", batch(MaxControlRecords+1, 1), "number of records"},
		{"one byte too many", append(batch(MaxControlRecords-1, share), one("k", strings.Repeat("1", share+1), 0)...), "total size of the values"},
		{"repeated key", append(batch(2, 1), batch(1, 1)...), "key"},
		{"empty key", one("", "1", 0), "key"},
		{"long key", one(strings.Repeat("k", MaxControlKey+1), "1", 0), "key"},
		{"empty value", one("k", "", 0), "value"},
		{"large value", batch(1, MaxControlValue+1), "value"},
		{"value is not JSON", one("k", "{", 0), "value"},
		{"value is not UTF-8", one("k", "\"\xff\"", 0), "value"},
		{"negative version", one("k", "1", -1), "version"},
		{"version cannot be incremented", one("k", "1", maxControlVersion), "version"},
	} {
		wantInvalidField(t, tc.name, (&PutControlRequest{Records: tc.records}).Validate(), tc.field)
	}
}
