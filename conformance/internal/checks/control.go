package checks

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// controlChecks tests the writes of the optional control records.
var controlChecks = only(promise.Lease, []kit.Check{{
	ID:       "control/versions",
	Promises: []string{"R-CONTROL-1", "R-CONTROL-2", "R-DESCRIBE-2"},
	Says: "a batch mixes new records, current versions, and versions that are too old or too new: " +
		"exactly the records with the stored version are written, " +
		"each write adds 1 to the version even if the value is unchanged, and every response carries the store's time",
	Causes: "an upsert ignores the version; one conflict rolls back the batch; the results are in key order; " +
		"the store's own revision is returned as the version; an UPDATE that changes no value counts no row",
	Do: func(r *kit.Run) {
		c := openControl(r, 1)[0]
		record := func(key, value string, version int64) store.ControlRecord {
			return store.ControlRecord{Key: r.Job(key), Value: value, Version: version}
		}

		stored := mustWrite(r, c, record("a", "1", 0), record("b", "1", 0), record("c", "1", 0), record("d", "1", 0), record("e", "1", 0))
		copy(stored, mustWrite(r, c, stored[:2]...)) // a and b have version 2

		batch := []store.ControlRecord{ // not in key order
			record("f", "2", 0),       // new
			record("a", "2", 1),       // too old
			record("e", "2", 1),       // current
			record("missing", "2", 1), // too new
			record("d", "2", 0),       // too old
			record("b", "2", 2),       // current
			record("c", "2", 2),       // too new
		}
		wantWritten := map[string]bool{r.Job("f"): true, r.Job("e"): true, r.Job("b"): true}

		start := storeNow(r, c)
		put := c.PutControl(store.PutControlRequest{Records: batch})
		for i := range batch {
			if want := wantWritten[batch[i].Key]; put.Written[i] != want {
				r.Fatalf("a and b have version 2, c, d and e have version 1, and no other record exists; "+
					"write of %q with version %d: want written=%v, got %v",
					batch[i].Key, batch[i].Version, want, put.Written[i])
			}
		}

		want := []store.ControlRecord{
			stored[0],
			record("b", "2", 3),
			stored[2],
			stored[3],
			record("e", "2", 2),
			record("f", "2", 1),
		}
		got := c.GetControl(store.GetControlRequest{Keys: append(controlKeys(batch), batch[0].Key)}) // one key twice
		wantSameRecords(r, "after a batch with conflicts", got.Records, want)

		refused := c.PutControl(store.PutControlRequest{Records: batch[:1]})
		empty := c.GetControl(readOf(r.Job("missing")))
		end := storeNow(r, c)
		for _, now := range []int64{put.Now, got.Now, refused.Now, empty.Now} {
			if slack := kit.Slack.Milliseconds(); now < start-slack || now > end+slack {
				r.Fatalf("Now in a response for control records: want the store's time, between %d and %d, got %d",
					start, end, now)
			}
		}
	},
}, {
	ID:       "control/one-winner",
	Promises: []string{"R-CONTROL-1"},
	Says: "several processes concurrently create the same two records, and then repeatedly update them: " +
		"exactly one write of each version succeeds, and its value is stored",
	Causes: "the version is read and the record is written in separate steps; " +
		"a missing row cannot be locked; the lock is local to one process",
	Do: func(r *kit.Run) {
		const writers, rounds = 4, 6
		procs := openControl(r, writers)
		for version := range int64(rounds) {
			var mu sync.Mutex
			var winners []store.ControlRecord
			keys := []string{r.Job("a"), r.Job("b")}
			r.Parallel(writers, func(i int) {
				value := fmt.Sprintf(`{"writer":%d,"round":%d}`, i, version)
				// Half of the writers list the keys in the opposite order.
				batch := []store.ControlRecord{
					{Key: keys[i%2], Value: value, Version: version},
					{Key: keys[1-i%2], Value: value, Version: version},
				}
				a := procs[i].PutControl(store.PutControlRequest{Records: batch})

				mu.Lock()
				defer mu.Unlock()
				for k, record := range afterWrite(batch) {
					if a.Written[k] {
						winners = append(winners, record)
					}
				}
			})

			if got := slices.Sorted(slices.Values(controlKeys(winners))); !slices.Equal(got, keys) {
				r.Fatalf("%d processes wrote two records with version %d: "+
					"want one successful write of each record, got %+v",
					writers, version, winners)
			}
			wantRecords(r, procs[0], "after concurrent writes", winners)
		}
	},
}, {
	ID:       "control/visible",
	Promises: []string{"R-CONTROL-3"},
	Says: "two processes take turns to write a record, and each write is immediately read by the other; " +
		"a process that starts after the writer has exited reads the record too",
	Causes: "reads come from a cache or a replica; records are kept in the plugin's RAM",
	Do: func(r *kit.Run) {
		procs := []*kit.Client{r.OpenOwn("writer"), openControl(r, 1)[0]}
		records := newRecords(r.Job("k"))
		for i := range 5 {
			records[0].Value = fmt.Sprint(i)
			records = mustWrite(r, procs[i%2], records...)
			wantRecords(r, procs[1-i%2], "after a write by another process", records)
		}

		r.Close(procs[0])
		wantRecords(r, r.OpenOwn("restarted"), "after a restart of the plugin", records)
	},
}, {
	ID:       "control/restart",
	Promises: []string{"R-CONTROL-3"},
	Says: "the store is killed directly after a write, and restarted: " +
		"the records keep their values and versions, and can be written again",
	Causes: "the write is acknowledged before it is durable; the table or script is missing after a restart",
	Needs:  kit.NeedCrash,
	Limit:  3 * time.Minute,
	Alone:  true,
	Do: func(r *kit.Run) {
		c := openControl(r, 1)[0]
		server := r.Server()
		restart := once(func() { controlServer(r, "starting the store again", server.Again) })
		defer restart()

		records := mustWrite(r, c, newRecords(r.Job("updated"))...)
		records = mustWrite(r, c, append(records, newRecords(r.Job("created"))...)...)

		controlServer(r, "killing the store", server.Crash)
		restart()
		awaitRecovery(r, c) // a server that is still starting would refuse a new process

		c = r.OpenOwn("restarted") // the pool of an older process may still hold broken connections
		awaitRecovery(r, c)

		wantRecords(r, c, "after the store was killed and restarted", records)
		mustWrite(r, c, records...)
	},
}, {
	ID:       "control/invalid",
	Promises: []string{"R-ERROR-1"},
	Says: "requests for control records that exceed a limit, repeat a key or have a value that is not JSON fail as invalid, " +
		"and the valid records of such a request are not written",
	Causes: "a batch is validated while it is written; the request's Validate method is not called",
	Do: func(r *kit.Run) {
		c := openControl(r, 1)[0]
		valid := newRecords(r.Job("valid"))[0]
		other := r.Job("other")
		long := padded(r.Job(""), store.MaxControlKey+1, "")
		wantInvalid := func(what, field string, err error) {
			if !errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrUnsupported) || !strings.Contains(err.Error(), field) {
				r.Unexpected(err, "%s: want an error that wraps store.ErrInvalid and names the field %q, got %v",
					what, field, err)
			}
		}

		for _, bad := range []struct {
			what, field string
			record      store.ControlRecord
		}{
			{"an empty key", "key", store.ControlRecord{Value: "1"}},
			{"a key that is too long", "key", store.ControlRecord{Key: long, Value: "1"}},
			{"a repeated key", "key", valid},
			{"a value that is not JSON", "value", store.ControlRecord{Key: other, Value: "{"}},
			{"a value that is too large", "value", store.ControlRecord{Key: other, Value: padded(`"`, store.MaxControlValue+1, `"`)}},
			{"a negative version", "version", store.ControlRecord{Key: other, Value: "1", Version: -1}},
		} {
			req := store.PutControlRequest{Records: []store.ControlRecord{valid, bad.record}}
			_, err := store.PutControl(r.Context(), c.Store(), req)
			wantInvalid("a write with "+bad.what, bad.field, err)
		}

		_, err := store.GetControl(r.Context(), c.Store(), readOf(long))
		wantInvalid("a read with a key that is too long", "key", err)
		_, err = store.GetControl(r.Context(), c.Store(), store.GetControlRequest{Keys: []string{other}, Prefix: "a"})
		wantInvalid("a read with keys and a prefix", "prefix", err)

		wantSameRecords(r, "after invalid writes", c.GetControl(readOf(valid.Key, other)).Records, nil)
	},
}})

// controlSupportChecks tests which backends may implement control records.
var controlSupportChecks = []kit.Check{{
	ID:       "control/unsupported",
	Promises: []string{"R-CONTROL-7", "R-ERROR-2"},
	Says: "a lease backend implements both GetControl and PutControl or neither, " +
		"and a claim-only backend returns unsupported for both",
	Causes: "a verb that is not implemented returns an empty response; " +
		"a claim-only strategy shares the code of a lease strategy",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		records := newRecords(r.Job("k"))
		if supportsControl(r, c) {
			if !r.Leases() {
				r.Fatalf("GetControl on a claim-only backend: want store.ErrUnsupported, got a response")
			}
			mustWrite(r, c, records...)
			return
		}

		_, err := store.PutControl(r.Context(), c.Store(), store.PutControlRequest{Records: records})
		if !errors.Is(err, store.ErrUnsupported) {
			r.Unexpected(err, "PutControl on a backend without GetControl: want store.ErrUnsupported, got %v", err)
		}
	},
}}
