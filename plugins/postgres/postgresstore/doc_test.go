package postgresstore

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

const page = "../../../docs/stores/postgres.md"

func TestPageListsOptions(t *testing.T) { backendtest.PageListsOptions(t, Info()) }

func TestPageNamesSettings(t *testing.T) {
	backendtest.PageNamesSettings(t, Info(), "max_connections", "statement_timeout", "lock_timeout", "synchronous_standby_names")
}

// TestPageSQL runs the SQL in docs/stores/postgres.md: the grants suffice for a role, and give it no
// access to another schema.
func TestPageSQL(t *testing.T) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	set := testSettings(t)
	a := newAdmin(t, set)
	role, monitor := a.role(), a.role()
	owner := open(t, set)
	a.exec("REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA " + quoteName(set.schema) + " FROM PUBLIC")

	names := strings.NewReplacer(
		"SCHEMA anarchon", "SCHEMA "+quoteName(set.schema),
		"anarchon.", quoteName(set.schema)+".",
		"TO monitor;", "TO "+quoteName(monitor)+";",
		"TO app;", "TO "+quoteName(role)+";",
	)
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks of SQL; want the grants, the grant for pruning, and the grants of a monitor", len(blocks))
	}
	run := func(i int) {
		t.Helper()
		a.exec(names.Replace(blocks[i][1]), pgx.QueryExecModeSimpleProtocol)
	}

	const serviceGrants, pruneGrants, monitorGrants = 0, 1, 2
	run(serviceGrants)
	service := open(t, set.as(t, role))
	exerciseAll(t, service, owner)

	run(pruneGrants)
	mustPrune(t, service, pruneOf(1, "reports/old"), 0)

	run(monitorGrants)
	checkMonitor(t, set.as(t, monitor), owner)

	otherTeam := testSettings(t)
	open(t, otherTeam)
	for _, outsider := range []string{role, monitor} {
		checkNoAccess(t, otherTeam.as(t, outsider))
	}
}

// checkNoAccess checks that the server denies the role in set the tables of the schema in set.
func checkNoAccess(t *testing.T, set settings) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), set.url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer conn.Close(t.Context())

	// Without access to the schema, the role cannot call its functions either.
	const want = "permission denied for schema"
	for _, table := range []string{"job", "attempt", "control_record"} {
		for _, verb := range []string{"SELECT", "DELETE"} {
			query := verb + " FROM " + quoteName(set.schema) + "." + table
			if _, err := conn.Exec(t.Context(), query); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error = %v, want %s", query, err, want)
			}
		}
	}
}
