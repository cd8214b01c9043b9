package upgradetest

import (
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/storekit"
)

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

// checkReleasedControl checks that a released plugin finds neither jobs nor runs in a store that
// holds only control records, and that it reads the records.
func checkReleasedControl(t *testing.T, old *storekit.Client, records []store.ControlRecord) {
	t.Helper()
	listed, err := old.Jobs(t.Context(), store.JobsRequest{Limit: 100})
	if err != nil {
		t.Errorf("listing jobs through the released plugin: %v", err)
	}
	if len(listed.Jobs) > 0 {
		t.Errorf("the released plugin lists the jobs %+v; want none", listed.Jobs)
	}
	if a := must(old.Unfinished(t.Context(), store.UnfinishedRequest{}))(t); len(a.Runs) > 0 {
		t.Errorf("the released plugin lists the unfinished runs %+v; want none", a.Runs)
	}

	checkControl(t, old, records)
}
