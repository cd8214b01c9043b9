package checks

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// controlKeyChecks tests the keys, values and listings of the optional control records.
var controlKeyChecks = only(promise.Lease, []kit.Check{{
	ID:       "control/exact",
	Promises: []string{"R-CONTROL-4"},
	Says: "keys that differ only in case, trailing spaces, NUL, " +
		"wildcard characters or their 220th byte are different records, and values are returned byte for byte",
	Causes: "the key column has a collation or is too short; a key is not encoded; " +
		"the value is stored in a JSON column, or decoded and encoded again",
	Do: func(r *kit.Run) {
		c := openControl(r, 1)[0]
		base := r.Job("")
		keys := append(trickyKeys(base), padded(base, store.MaxControlKey, "a"), padded(base, store.MaxControlKey, "b"),
			base+strings.Repeat("😀", (store.MaxControlKey-len(base))/4))
		records := newRecords(keys...)
		for i, value := range []string{
			` { "b" : 1.0, "a":1e2, "a":[ ], "c":{} }` + "\n\t ", `"\u0000 \u00e9 é 😀 <&> \/ \\ '"`, `12345678901234567890.10`, `null`, `""`,
		} {
			records[i].Value = value
		}

		records = mustWrite(r, c, records...)
		wantRecords(r, c, "after writing similar keys", records)

		records[0] = mustWrite(r, c, records[0])[0]
		wantRecords(r, c, "after updating one of several similar keys", records)
		wantRecords(r, c, "when reading one of several similar keys", records[:1])
	},
}, {
	ID:       "control/largest",
	Promises: []string{"R-CONTROL-4", "R-CONTROL-5"},
	Says: "one request writes almost 2 MiB in values of 40 KiB, " +
		"and another has 1,024 records, of which 64 have the stored version; " +
		"each batch is read back in one request, and all records are listed in the largest pages",
	Causes: "the value column is too short; a statement or script has too many parameters; " +
		"a query has a default limit; the batch is sent as one message that exceeds the store's limit",
	Do: func(r *kit.Run) {
		c := openControl(r, 1)[0]
		numbered := func(name string, n int) []store.ControlRecord {
			keys := make([]string, n)
			for i := range keys {
				keys[i] = r.Job(fmt.Sprintf("%s%04d", name, i))
			}
			return newRecords(keys...)
		}

		large := numbered("large", store.MaxControlPut/store.MaxControlValue)
		for i := range large {
			large[i].Value = padded(`"`, store.MaxControlValue, fmt.Sprintf(`%d"`, i))
		}
		large = mustWrite(r, c, large...)
		wantRecords(r, c, "after writing the largest values", large)

		// A store may sync each record separately, so no single call has to write 1,024 of them.
		const writesPerCall = 64
		batch := numbered("small", store.MaxControlRecords)
		var stored []store.ControlRecord
		for chunk := range slices.Chunk(batch, writesPerCall) {
			stored = append(stored, mustWrite(r, c, chunk...)...)
		}

		// Give writesPerCall evenly spaced records the stored version. The others keep version 0, and conflict.
		for i := len(batch) - 1; i >= 0; i -= len(batch) / writesPerCall {
			batch[i].Version = 1
			stored[i].Version = 2
		}
		for i, written := range c.PutControl(store.PutControlRequest{Records: batch}).Written {
			if want := batch[i].Version == 1; written != want {
				r.Fatalf("record %d of a batch of %d, with version %d for the stored version 1: want written=%v, got %v",
					i+1, len(batch), batch[i].Version, want, written)
			}
		}
		wantRecords(r, c, "after the largest batch", stored)

		if c.SupportsControl(store.GetControlRequest{Prefix: r.Job(""), Limit: 1}) {
			wantListing(r, c, r.Job(""), store.MaxControlRecords, append(stored, large...))
		}
	},
}, {
	ID:       "control/list",
	Promises: []string{"R-CONTROL-5"},
	Says: "a listing returns exactly the records whose keys begin with its prefix, " +
		"in small and large pages, also if the prefix contains wildcard characters or is a whole key",
	Causes: "the prefix is used as a LIKE or glob pattern; the end of the key range excludes keys with high bytes; " +
		"a full page has no next page; the cursor skips a record",
	Do: func(r *kit.Run) {
		base := r.Job("")
		openControl(r, 1)[0].RequireControl(store.GetControlRequest{Prefix: base, Limit: 1})
		c, _ := openIsolated(r) // a backend may scan the whole namespace for each listing
		records := mustWrite(r, c, newRecords(trickyKeys(base)...)...)

		wantListing(r, c, base, 1, records)
		wantListing(r, c, base, 7, records)
		for _, prefix := range []string{"", "a", "A", "a ", "a\x00", "a%", "a_", "a*", "a?", "a[", "a\\", "a.", "a/", "é", "none"} {
			wantListing(r, c, base+prefix, store.MaxControlRecords, records)
		}
	},
}, {
	ID:       "control/isolated",
	Promises: []string{"R-CONTROL-6", "R-NAME-2"},
	Says: "two namespaces use the same keys, and a job has the same name as a key: " +
		"each namespace sees only its own records, a record creates no job and blocks no claim, and a run changes no record",
	Causes: "the key lacks the namespace, or is appended to it without a separator; " +
		"control records share a key range with the records of jobs",
	Do: func(r *kit.Run) {
		openControl(r, 1)
		// The namespace "c" with the key "2j" must differ from the namespace "c2" with the key "j".
		c := mustOpenNamespace(r, r.Namespace("c"))
		other := mustOpenNamespace(r, r.Namespace("c2"))

		records := mustWrite(r, c, newRecords("j", "2j", "job/j")...)
		wantSameRecords(r, "in another namespace", other.GetControl(readOf(controlKeys(records)...)).Records, nil)
		otherRecords := mustWrite(r, other, store.ControlRecord{Key: "j", Value: `"other"`})

		if _, err := store.Jobs(r.Context(), c.Store(), store.JobsRequest{Limit: 1}); !errors.Is(err, store.ErrUnsupported) {
			if jobs := listJobs(r, c, 10); len(jobs) > 0 {
				r.Fatalf("recall of jobs in a namespace that has only control records: want no jobs, got %+v", jobs)
			}
		}

		g := c.Win(r.Ask("j", 0, "a"))
		records = mustWrite(r, c, records...)
		wantHolder(r, c.Unfinished(), g)
		c.Record(g, store.OutcomeSuccess, "")

		wantRecords(r, c, "after a run of a job with the same name", records)
		wantRecords(r, other, "after writes in another namespace", otherRecords)
		if c.SupportsControl(store.GetControlRequest{Limit: 1}) {
			wantListing(r, c, "", store.MaxControlRecords, records)
			wantListing(r, other, "", store.MaxControlRecords, otherRecords)
		}
	},
}})

// trickyKeys returns keys that a collation, a pattern or a careless encoding confuses. All of them
// begin with base.
func trickyKeys(base string) []string {
	keys := []string{
		"a", "A", "a ", "a  ", "a\x00", "a\x00b", "a\n", "ab", "a%", "a%b", "a_", "a_b", "a*", "a?", "a[b]", "a\\", "a\\b",
		"a.b", "a.>", "a/", "a/b", "a:b", "a'", "a\"", "a😀", "a\U0010ffff", "b", "e", "é", "e\u0301",
	}
	for i, key := range keys {
		keys[i] = base + key
	}
	return keys
}

// wantListing reads all pages of a listing, and fails unless they hold exactly the stored records
// whose keys begin with prefix. A record may appear on several pages.
func wantListing(r *kit.Run, c *kit.Client, prefix string, limit int, stored []store.ControlRecord) {
	var got []store.ControlRecord
	req := store.GetControlRequest{Prefix: prefix, Limit: limit}
	for {
		a := c.GetControl(req)
		got = append(got, a.Records...)
		if a.Next == "" {
			break
		}

		if a.Next == req.Page {
			r.Fatalf("paging through control records makes no progress: the page %q names itself as the next page", req.Page)
		}
		req.Page = a.Next
	}

	want := slices.DeleteFunc(slices.Clone(stored), func(record store.ControlRecord) bool {
		return !strings.HasPrefix(record.Key, prefix)
	})
	wantSameRecords(r, fmt.Sprintf("in a listing with the prefix %+q and pages of %d", prefix, limit), got, want)
}
