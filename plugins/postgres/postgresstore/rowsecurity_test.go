package postgresstore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// onAllTables repeats a statement for each table, which it calls $TABLE.
func onAllTables(statement string) string {
	var all string
	for _, table := range tableNames {
		all += strings.ReplaceAll(statement, "$TABLE", table) + ";"
	}
	return all
}

// Row-level security is refused, with its name, exactly if it keeps the plugin from its rows.
func TestRowSecurity(t *testing.T) {
	enable := onAllTables("ALTER TABLE $TABLE ENABLE ROW LEVEL SECURITY")
	own := onAllTables("ALTER TABLE $TABLE OWNER TO $ROLE")
	permit := onAllTables("CREATE POLICY p ON $TABLE USING (true)")
	perNamespace := func(name string) string {
		return fmt.Sprintf(`CREATE POLICY p ON meta FOR SELECT USING (true); CREATE POLICY p ON job USING (namespace = '%s');
			CREATE POLICY p ON attempt USING (job IN (SELECT id FROM job)); CREATE POLICY p ON control_record USING (namespace = '%[1]s')`, name)
	}

	// Each case runs its SQL after row-level security was enabled. An empty want means that it is
	// harmless.
	for name, test := range map[string]struct{ sql, want string }{
		"owner":                  {own, ""},
		"BYPASSRLS":              {"ALTER ROLE $ROLE BYPASSRLS", ""},
		"permits everything":     {permit, ""},
		"permits the role":       {onAllTables("CREATE POLICY p ON $TABLE USING (quote_ident(current_user) = '$ROLE')"), ""},
		"permits the namespace":  {perNamespace("default"), ""},
		"constraint of the user": {permit + "ALTER TABLE job ADD CHECK (length(name) < 20)", ""},

		"no policy":           {"", "meta denies"},
		"forced on the owner": {own + onAllTables("ALTER TABLE $TABLE FORCE ROW LEVEL SECURITY"), "meta denies"},
		"another role":        {onAllTables("CREATE POLICY p ON $TABLE TO pg_monitor USING (true)"), "meta denies"},
		"another namespace":   {perNamespace("other"), "job denies"},
		"no control records":  {permit + "DROP POLICY p ON control_record", "control_record denies"},
		"hides pauses":        {permit + "CREATE POLICY r ON control_record AS RESTRICTIVE FOR SELECT USING (false)", "control_record denies"},
		"no heartbeats":       {permit + "CREATE POLICY r ON attempt AS RESTRICTIVE FOR UPDATE USING (false)", "attempt denies"},
	} {
		t.Run(name, func(t *testing.T) {
			set := testSettings(t)
			a := newAdmin(t, set)
			role := a.role()
			pause := store.PutControlRequest{Records: []store.ControlRecord{{Key: control.NamespaceKey, Value: "{}"}}}
			if _, err := open(t, set).PutControl(t.Context(), pause); err != nil {
				testerr.Fatal(t, err)
			}

			a.exec(sqlTemplates{set.schema, storeNow}.grants(role))
			set = set.as(t, role)
			running := open(t, set)
			readPause := func() error {
				answer, err := running.GetControl(t.Context(), store.GetControlRequest{Keys: []string{control.NamespaceKey}})
				if err == nil && len(answer.Records) != 1 {
					t.Errorf("read %d records without an error; want 1", len(answer.Records))
				}
				return err
			}
			a.exec(enable + strings.ReplaceAll(test.sql, "$ROLE", quoteName(role)))

			if test.want != "" {
				expectError(t, "opening", tryOpen(t, set), store.ErrInvalid, "row-level security", test.want)
				expectError(t, "reading the pause", readPause(), store.ErrNotApplied, "row-level security", test.want)
				a.exec(onAllTables("DROP POLICY IF EXISTS p ON $TABLE; DROP POLICY IF EXISTS r ON $TABLE") + permit)
			}

			fresh := open(t, set)
			if err := readPause(); err != nil {
				testerr.Error(t, err)
			}
			// The probes were rolled back, so the only row is the control record of the pause.
			if n := get[int](a, "SELECT (SELECT count(*) FROM job) + (SELECT count(*) FROM attempt) + (SELECT count(*) - 1 FROM control_record)"); n != 0 {
				t.Errorf("the check left %d rows", n)
			}
			exerciseAll(t, running, fresh)
		})
	}
}

// A running backend notices that a harmless policy was dropped.
func TestPolicyIsDropped(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	role := a.role()
	open(t, set)
	a.exec(sqlTemplates{set.schema, storeNow}.grants(role))
	a.exec(onAllTables("ALTER TABLE $TABLE ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON $TABLE USING (true)"))
	b := open(t, set.as(t, role))

	a.exec("DROP POLICY p ON job; DROP POLICY p ON control_record")
	b.schema.Load().inspectedAt = time.Now().Add(-reinspectInterval)
	for _, name := range []string{"claim", "control"} {
		call := backendCalls(t.Context())[name]
		expectError(t, name, call(b), store.ErrNotApplied, rowSecurityRemedy)
	}
}
