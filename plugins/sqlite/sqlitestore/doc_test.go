package sqlitestore

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPageListsOptions(t *testing.T) { backendtest.PageListsOptions(t, Info()) }

// TestPageSQL checks that the SQL in docs/stores/sqlite.md deletes all data of one job, and no
// other data.
func TestPageSQL(t *testing.T) {
	page, err := os.ReadFile("../../../docs/stores/sqlite.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the page has no block of SQL")
	}
	set := fastSettings(t)
	b := open(t, set)
	for _, job := range []string{"reports/old", "reports/new"} {
		mustClaim(t, b, claimOf(job, time.Now().UnixMilli()), store.VerdictWon)
		backendtest.CreateControl(t, b, control.JobKey(job))
		if _, err := b.Pause(t.Context(), store.PauseRequest{Job: job, Until: store.Forever, By: "ann"}); err != nil {
			testerr.Fatal(t, err)
		}
	}
	db := raw(t, set.path)
	mustExec(t, db, string(block[1]))
	for _, table := range []string{"anarchon_job", "anarchon_attempt", "anarchon_pause", "anarchon_control"} {
		if n := query[int](t, db, "SELECT count(*) FROM "+table); n != 1 {
			t.Errorf("%s has %d rows; want 1", table, n)
		}
	}
	backendtest.ExpectControl(t, b, control.JobKey("reports/new"), 1)
	if len(history(t, b, "reports/new")) != 1 {
		t.Error("the history of reports/new was deleted")
	}
}
