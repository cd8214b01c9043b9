package checks

import (
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// openControl opens n processes, and skips the check if the subject keeps no control records.
func openControl(r *kit.Run, n int) []*kit.Client {
	p := r.Open(n)
	p[0].RequireControl(readOf(r.Job("probe")))
	return p
}

// supportsControl reports whether the subject keeps control records.
func supportsControl(r *kit.Run, c *kit.Client) bool {
	return c.SupportsControl(readOf(r.Job("probe")))
}

// readOf returns a request for the records with the given keys.
func readOf(keys ...string) store.GetControlRequest { return store.GetControlRequest{Keys: keys} }

// newRecords returns a record with version 0 and a distinct value for each key.
func newRecords(keys ...string) []store.ControlRecord {
	records := make([]store.ControlRecord, len(keys))
	for i, key := range keys {
		records[i] = store.ControlRecord{Key: key, Value: fmt.Sprintf(`{"n":%d}`, i)}
	}
	return records
}

func controlKeys(records []store.ControlRecord) []string {
	keys := make([]string, len(records))
	for i, record := range records {
		keys[i] = record.Key
	}
	return keys
}

// afterWrite returns the records as they are stored after a successful write.
func afterWrite(records []store.ControlRecord) []store.ControlRecord {
	records = slices.Clone(records)
	for i := range records {
		records[i].Version++
	}
	return records
}

// mustWrite fails unless every record is written. It returns the records with their new versions.
func mustWrite(r *kit.Run, c *kit.Client, records ...store.ControlRecord) []store.ControlRecord {
	put := c.PutControl(store.PutControlRequest{Records: records})
	if i := slices.Index(put.Written, false); i >= 0 {
		r.Fatalf("write of the control record %+q with its current version %d through %s: want written, got a conflict",
			records[i].Key, records[i].Version, c.Name())
	}
	return afterWrite(records)
}

// wantRecords reads the records by key, and fails unless they are stored as in want.
func wantRecords(r *kit.Run, c *kit.Client, when string, want []store.ControlRecord) {
	wantSameRecords(r, when, c.GetControl(readOf(controlKeys(want)...)).Records, want)
}

// wantSameRecords fails unless got and want hold the same records, in any order.
func wantSameRecords(r *kit.Run, when string, got, want []store.ControlRecord) {
	for _, g := range got {
		i := slices.IndexFunc(want, func(w store.ControlRecord) bool { return w.Key == g.Key })
		switch {
		case i < 0:
			r.Fatalf("control record %+q %s: want no record, got %s", g.Key, when, showRecord(g))
		case g != want[i]:
			r.Fatalf("control record %+q %s: want %s, got %s", g.Key, when, showRecord(want[i]), showRecord(g))
		}
	}

	for _, w := range want {
		if !slices.Contains(got, w) {
			r.Fatalf("control record %+q %s: want %s, got no record", w.Key, when, showRecord(w))
		}
	}
}

func showRecord(record store.ControlRecord) string {
	return fmt.Sprintf("version %d with the value %+.60q (%d bytes)", record.Version, record.Value, len(record.Value))
}
