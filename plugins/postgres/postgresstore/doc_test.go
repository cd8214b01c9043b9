package postgresstore

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

const page = "../../../docs/stores/postgres.md"

func TestPageListsOptions(t *testing.T) { backendtest.PageListsOptions(t, Info()) }

// docs/stores/postgres.md mentions every server setting that the plugin reports.
func TestPageListsChecks(t *testing.T) {
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range (&facts{}).describe(settings{}).Settings {
		if strings.Contains(s.Name, "_") && !strings.Contains(string(b), "`"+s.Name) {
			t.Errorf("docs/stores/postgres.md does not mention %s", s.Name)
		}
	}
}

// TestPageSQL runs the SQL in docs/stores/postgres.md: the grants suffice for a role, a job can be
// deleted, and the history can be read.
func TestPageSQL(t *testing.T) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	set := testSettings(t)
	a := newAdmin(t, set)
	role := a.role()
	owner := open(t, set)
	a.exec("REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA " + quoteName(set.schema) + " FROM PUBLIC")
	names := strings.NewReplacer("SCHEMA anarchon", "SCHEMA "+quoteName(set.schema), "anarchon.", quoteName(set.schema)+".", "TO app;", "TO "+quoteName(role)+";")
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(string(text), -1)
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks of SQL; want the grants, how to forget a job, and how to read the history", len(blocks))
	}
	run := func(i int) {
		t.Helper()
		a.exec(names.Replace(blocks[i][1]), pgx.QueryExecModeSimpleProtocol)
	}
	run(0)
	service := open(t, set.as(t, role))
	exerciseAll(t, service, owner)
	for _, job := range []string{"reports/old", "reports/new"} {
		mustClaim(t, owner, claimOf(job, time.Now().UnixMilli()), store.VerdictWon)
		backendtest.CreateControl(t, service, control.JobKey(job))
	}
	run(1)
	backendtest.ExpectControl(t, owner, control.JobKey("reports/old"), 0)
	backendtest.ExpectControl(t, owner, control.JobKey("reports/new"), 1)
	if len(history(t, owner, "reports/old")) != 0 || len(history(t, owner, "reports/new")) != 1 {
		t.Error("the documented SQL must delete the history of reports/old and keep that of reports/new")
	}
	if n := get[int](a, "SELECT count(*) FROM job WHERE name = 'reports/old'"); n != 0 {
		t.Error("the job's row is still there")
	}
	run(2)
}
