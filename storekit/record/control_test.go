package record

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// onBothStores runs a test on a transactional store and on Cells.
func onBothStores(t *testing.T, test func(t *testing.T, s Store)) {
	t.Run("steps", func(t *testing.T) { test(t, newMemory(noon)) })
	t.Run("cells", func(t *testing.T) { test(t, Steps(newCells(noon))) })
}

func mustPutControl(t *testing.T, b *backend, records ...store.ControlRecord) []bool {
	t.Helper()
	a, err := b.PutControl(t.Context(), store.PutControlRequest{Records: records})
	if err != nil || a.Now != noon {
		t.Fatalf("PutControl: %+v, %v", a, err)
	}
	return a.Written
}

// readControl returns the records of all pages by key.
func readControl(t *testing.T, b *backend, q store.GetControlRequest) map[string]store.ControlRecord {
	t.Helper()
	all := map[string]store.ControlRecord{}
	for {
		a, err := b.GetControl(t.Context(), q)
		if err != nil || a.Now != noon {
			t.Fatalf("GetControl(%+v) = %+v, %v; want an answer at noon", q, a, err)
		}
		if len(q.Keys) == 0 && len(a.Records) > q.Limit {
			t.Fatalf("a page has %d records, want at most %d", len(a.Records), q.Limit)
		}

		for _, r := range a.Records {
			all[r.Key] = r
		}
		q.Page = a.Next
		if q.Page == "" {
			return all
		}
	}
}

func newControlRecords(n int) (records []store.ControlRecord) {
	for i := range n {
		records = append(records, store.ControlRecord{Key: fmt.Sprint("job/", i), Value: "{}"})
	}
	return records
}

func TestControlKeysAndValuesArePreserved(t *testing.T) {
	long := strings.Repeat("É", store.MaxControlKey/2-1)
	keys := []string{"a", "A", "a-", "a.b", "a/b", "a=2eb", "\x00", `a,"value":`, long + "x", long + "yz", long[:40]}
	values := []string{"1", " {\n\"b\" : 1.0,\"value\":\"\\u00e9<é\"}\t", `"` + strings.Repeat(`\"`, store.MaxControlValue/2-1) + `"`}
	onBothStores(t, func(t *testing.T, s Store) {
		b := open(t, s, strings.Repeat("N", store.MaxNameBytes))
		other := open(t, s, "n")
		mustPutControl(t, other, store.ControlRecord{Key: "a", Value: "0"})

		want := map[string]store.ControlRecord{}
		for i, key := range keys {
			r := store.ControlRecord{Key: key, Value: values[i%len(values)]}
			mustPutControl(t, b, r)
			r.Version++
			want[key] = r
		}

		if got := readControl(t, b, store.GetControlRequest{Keys: append(keys, "a", "missing")}); !maps.Equal(got, want) {
			t.Errorf("by key: got %.500q, want %.500q", fmt.Sprint(got), fmt.Sprint(want))
		}

		for _, prefix := range append(keys, "", "a.", long, "missing") {
			matching := maps.Clone(want)
			maps.DeleteFunc(matching, func(key string, _ store.ControlRecord) bool { return !strings.HasPrefix(key, prefix) })
			if got := readControl(t, b, store.GetControlRequest{Prefix: prefix, Limit: 2}); !maps.Equal(got, matching) {
				t.Errorf("prefix %q: got %.500q, want %.500q", prefix, fmt.Sprint(got), fmt.Sprint(matching))
			}
		}

		if _, err := b.GetControl(t.Context(), store.GetControlRequest{Limit: 1, Page: "é."}); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("with an invalid page: %v; want ErrInvalid", err)
		}
		if jobs, err := b.Jobs(t.Context(), store.JobsRequest{Limit: 10}); err != nil || len(jobs.Jobs) != 0 {
			t.Errorf("Jobs: %+v, %v; want no jobs", jobs, err)
		}
	})
}

func TestControlWritesAreIndependent(t *testing.T) {
	onBothStores(t, func(t *testing.T, s Store) {
		b := open(t, s, "n")
		records := newControlRecords(store.MaxControlRecords)
		mustPutControl(t, b, records[0], records[500], records[1000])

		// Three writes have the wrong version: records 0 and 500 exist, and record 1 does not.
		records[1].Version, records[1000].Version = 1, 1
		for i, written := range mustPutControl(t, b, records...) {
			if want := i != 0 && i != 1 && i != 500; written != want {
				t.Errorf("record %d: written is %v, want %v", i, written, want)
			}
		}

		got := readControl(t, b, store.GetControlRequest{Keys: mapSlice(records, func(r store.ControlRecord) string { return r.Key })})
		if want := len(records) - 1; len(got) != want {
			t.Errorf("%d records are stored, want %d", len(got), want)
		}
		for key, want := range map[string]int64{"job/1000": 2, "job/500": 1} {
			if version := got[key].Version; version != want {
				t.Errorf("%s has version %d, want %d", key, version, want)
			}
		}
	})
}

func TestControlConflictOnCells(t *testing.T) {
	m := newCells(noon)
	b := open(t, Steps(m), "n")
	r := store.ControlRecord{Key: "k", Value: "1"}
	m.set = func(_ Record, write func()) error { // Another writer wins between the read and the write.
		m.set = nil
		mustPutControl(t, b, store.ControlRecord{Key: "k", Value: "2"})
		write()
		return nil
	}

	if mustPutControl(t, b, r)[0] || readControl(t, b, store.GetControlRequest{Limit: 9})["k"].Value != "2" {
		t.Error("the write replaced a concurrent write")
	}

	m.set = func(Record, func()) error { // The conflicting write is never stored.
		m.set = nil
		return ErrChanged
	}
	r.Version = 1
	if !mustPutControl(t, b, r)[0] {
		t.Error("the write was refused although the stored version matched")
	}
}

func TestControlErrorClasses(t *testing.T) {
	lost := errors.New("connection lost")
	for _, c := range []struct {
		name          string
		first, others error
		wantUnknown   bool
	}{
		{"nothing written", store.ErrNotApplied, store.ErrNotApplied, false},
		{"partly written", nil, store.ErrNotApplied, true},
		{"one response lost", lost, store.ErrNotApplied, true},
	} {
		var calls atomic.Int64
		commit := func(write func()) error {
			if calls.Add(1) > 1 {
				return c.others
			}
			if c.first == nil {
				write()
			}
			return c.first
		}

		steps, cells := newMemory(noon), newCells(noon)
		backends := map[string]*backend{"steps": open(t, steps, "n"), "cells": open(t, Steps(cells), "n")}
		steps.after = commit
		cells.set = func(_ Record, write func()) error { return commit(write) }

		for name, b := range backends {
			calls.Store(0)
			_, err := b.PutControl(t.Context(), store.PutControlRequest{Records: newControlRecords(maxStepJobs + 1)})
			if err == nil || errors.Is(err, store.ErrNotApplied) == c.wantUnknown {
				t.Errorf("%s, %s: %v; want unknown: %v", c.name, name, err, c.wantUnknown)
			}
		}
	}
}

func TestDamagedAndNewerControlRecords(t *testing.T) {
	onBothStores(t, func(t *testing.T, s Store) {
		b := open(t, s, "n")
		overwrite := func(data string) {
			if err := b.put(t.Context(), "control.n.k", Record{"control.n.k", []byte(data)}); err != nil {
				t.Fatal(err)
			}
		}

		// A damaged record hides no other record, and can be replaced.
		mustPutControl(t, b, store.ControlRecord{Key: "good", Value: "{}"})
		for _, data := range []string{
			`{}`,
			`"text"`,
			`{"format":1,"key":"k","version":3}`,
			`{"format":1,"key":"good","version":3,"value":"{}"}`,
			`{"format":1,"key":"k","value":"{}"}`,
		} {
			overwrite(data)
			got := readControl(t, b, store.GetControlRequest{Keys: []string{"k", "good"}})
			listed := readControl(t, b, store.GetControlRequest{Limit: 9})
			if len(got) != 2 || got["k"].Value != damagedControl.Value {
				t.Errorf("%s: read %v, want both records, with k marked as damaged", data, got)
			}
			if len(listed) != 1 || listed["good"].Version != 1 {
				t.Errorf("%s: listed %v, want only version 1 of good", data, listed)
			}

			if !mustPutControl(t, b, store.ControlRecord{Key: "k", Value: "{}", Version: got["k"].Version})[0] {
				t.Errorf("%s was not replaced", data)
			}
		}

		// An unknown field survives a write.
		overwrite(`{"format":1,"key":"k","version":3,"later":[1],"value":"{}"}`)
		mustPutControl(t, b, store.ControlRecord{Key: "k", Value: "[]", Version: 3})
		found, _, err := b.read(t.Context(), keyRange("control.n.k"))
		if got, want := string(found["control.n.k"]), `{"format":1,"key":"k","version":4,"value":"[]","later":[1]}`; err != nil || got != want {
			t.Errorf("stored %s, %v; want %s", got, err, want)
		}

		// A record of a newer format is neither read nor written.
		overwrite(`{"format":2}`)
		_, getErr := b.GetControl(t.Context(), store.GetControlRequest{Keys: []string{"k"}})
		_, putErr := b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "k", Value: "{}", Version: 1}}})
		if !errors.Is(getErr, store.ErrStoreFormat) || !errors.Is(putErr, store.ErrStoreFormat) {
			t.Errorf("with a newer format: %v and %v; want ErrStoreFormat", getErr, putErr)
		}
	})
}

func TestRemoveDeletesControlRecords(t *testing.T) {
	onBothStores(t, func(t *testing.T, s Store) {
		b := open(t, s, "default")
		other := open(t, s, "default2")
		mustPutControl(t, b, newControlRecords(3)...)
		mustPutControl(t, other, newControlRecords(3)...)

		cfg, err := storekit.ParseConfig(b.Info().Options, []byte(`{}`))
		if err == nil {
			err = b.Remove(t.Context(), cfg)
		}

		all := store.GetControlRequest{Limit: 9}
		if left, kept := readControl(t, b, all), readControl(t, other, all); err != nil || len(left) != 0 || len(kept) != 3 {
			t.Errorf("%v; left %v, and kept %q in the other namespace", err, left, slices.Collect(maps.Keys(kept)))
		}
	})
}
