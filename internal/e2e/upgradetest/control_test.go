package upgradetest

import (
	"errors"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/storekit"
)

// checkControlIsOptional checks today's plugin on a store that has only the schema and the
// privileges of a release. Each call must succeed or return [store.ErrUnsupported], because any
// other error counts as an outage and stops scheduled jobs.
func checkControlIsOptional(t *testing.T, today *storekit.Client) {
	t.Helper()
	records := []store.ControlRecord{{Key: control.JobKey("early"), Value: "{}"}}
	_, putErr := store.PutControl(t.Context(), today, store.PutControlRequest{Records: records})
	_, readErr := store.GetControl(t.Context(), today, store.GetControlRequest{Keys: []string{control.NamespaceKey}})
	_, listErr := store.GetControl(t.Context(), today, store.GetControlRequest{Limit: 10})

	for call, err := range map[string]error{"writing": putErr, "reading": readErr, "listing": listErr} {
		if err != nil && !errors.Is(err, store.ErrUnsupported) {
			t.Errorf("%s control records with the release's privileges: %v; want success or ErrUnsupported", call, err)
		}
	}
}

// writeControl writes the records of the namespace, of a job that the fleet runs, and of a job that
// never runs. It returns the records as they are stored.
func writeControl(t *testing.T, today *storekit.Client) []store.ControlRecord {
	t.Helper()
	records := []store.ControlRecord{
		{Key: control.NamespaceKey, Value: `{"later": "é"}`},
		{Key: control.JobKey("j0-0"), Value: `{"forgottenAt": 1}`},
		{Key: control.JobKey("never ran"), Value: `{}`},
	}
	a := must(store.PutControl(t.Context(), today, store.PutControlRequest{Records: records}))(t)
	if slices.Contains(a.Written, false) {
		t.Fatalf("new control records were not all written: %v", a.Written)
	}

	for i := range records {
		records[i].Version++
	}
	return records
}

// checkControl checks that the records are unchanged.
func checkControl(t *testing.T, c *storekit.Client, records []store.ControlRecord) {
	t.Helper()
	for _, want := range records {
		got := must(store.GetControl(t.Context(), c, store.GetControlRequest{Keys: []string{want.Key}}))(t).Records
		if len(got) != 1 || got[0] != want {
			t.Errorf("after the released plugin used the store, the control record is %+v; want %+v", got, want)
		}
	}
}

// hasControl reports whether the version has control records.
func (v *version) hasControl(t *testing.T) bool { return v.has(t, "core/store/control.go") }

// checkReleasedControl checks that a released plugin finds neither jobs nor runs in a store that
// holds only control records, and that it reads the records if the release has them.
func checkReleasedControl(t *testing.T, release *version, old *storekit.Client, records []store.ControlRecord) {
	t.Helper()
	listed, err := old.Jobs(t.Context(), store.JobsRequest{Limit: 100})
	if err != nil && !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("listing jobs through the released plugin: %v; want success or ErrUnsupported", err)
	}
	if len(listed.Jobs) > 0 {
		t.Errorf("the released plugin lists the jobs %+v; want none", listed.Jobs)
	}
	if a := must(old.Unfinished(t.Context(), store.UnfinishedRequest{}))(t); len(a.Runs) > 0 {
		t.Errorf("the released plugin lists the unfinished runs %+v; want none", a.Runs)
	}

	if release.hasControl(t) {
		checkControl(t, old, records)
		return
	}
	_, err = store.GetControl(t.Context(), old, store.GetControlRequest{Keys: []string{control.NamespaceKey}})
	if !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("reading a control record through the released plugin: %v; want ErrUnsupported", err)
	}
}
