package postgresstore

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// checkMonitor checks that a monitor, which is a program that only reads, sees what the owner has written.
func checkMonitor(t *testing.T, set settings, owner *postgresBackend) {
	t.Helper()
	set.noCreate = true
	set.monitor = true
	b := open(t, set)

	if _, err := owner.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "job/j", Value: "{}"}}}); err != nil {
		testerr.Fatal(t, err)
	}
	if got, err := b.GetControl(t.Context(), store.GetControlRequest{Keys: []string{"job/j"}}); err != nil || len(got.Records) != 1 {
		t.Errorf("control records: %+v, %v; want 1", got, err)
	}

	if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil {
		testerr.Error(t, err)
	}
	if got, want := b.schema.Load().description.Warnings, owner.schema.Load().description.Warnings; !slices.Equal(got, want) {
		t.Errorf("warnings %q; want %q", got, want)
	}
}

func TestMonitorWithReadOnlyRole(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	owner := open(t, set)
	role := a.role()
	service := set.as(t, role)
	monitor := service
	monitor.noCreate = true
	monitor.monitor = true

	wantRefusal := func(set settings, text string) {
		t.Helper()
		err := tryOpen(t, set)
		if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), text) {
			t.Errorf("%v; want ErrInvalid with %q", err, text)
			return
		}
		if set.monitor && strings.Contains(err.Error(), "INSERT") {
			t.Errorf("%v; want no INSERT for a monitor", err)
		}
	}

	// Privileges to read are enough for a monitor, but not for a service.
	wantRefusal(monitor, "GRANT SELECT")
	a.exec("GRANT pg_read_all_data TO " + quoteName(role))
	wantRefusal(service, "GRANT INSERT")
	checkMonitor(t, monitor, owner)

	a.exec("ALTER ROLE " + quoteName(role) + " SET default_transaction_read_only = on")
	checkMonitor(t, monitor, owner)

	// Under row-level security, a monitor needs a policy that shows every row.
	a.exec("ALTER TABLE control_record ENABLE ROW LEVEL SECURITY")
	wantRefusal(monitor, "CREATE POLICY")
	a.exec("CREATE POLICY shows ON control_record FOR SELECT TO " + quoteName(role) + " USING (true)")
	checkMonitor(t, monitor, owner)
	a.exec("CREATE POLICY hides ON control_record AS RESTRICTIVE USING (false)")
	wantRefusal(monitor, "restrictive")
}
