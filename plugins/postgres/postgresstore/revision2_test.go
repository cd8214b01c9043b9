package postgresstore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
)

// createRevision2 creates a schema of revision 2, and returns its owner. That revision stores only
// two gaps per job, which are ranges in which no slot was granted; see rules.Job.Gaps.
// testdata/second has the functions that were replaced since.
func createRevision2(t testing.TB, set settings) *admin {
	t.Helper()
	a := createRevision1(t, set)
	text := sqlTemplates{set.schema, storeNow}
	upgrade := earlierSQL(t, text, "testdata/second/", "sql/2/", "tables", "trim", "claim", "finish", "unfinished", "pause")
	a.exec("DO $setup$ BEGIN "+upgrade+" END $setup$", pgx.QueryExecModeSimpleProtocol)
	a.exec("UPDATE meta SET value = '2' WHERE key = 'revision'")
	return a
}

// A role that may not alter a schema of revision 2 uses it as it is. The owner can upgrade it while
// such instances run, and no gap is lost.
func TestTwoGaps(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	set := testSettings(t)
	a := createRevision2(t, set)
	role := a.role()
	a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)

	b := open(t, set.as(t, role))
	if w := behindWarning(b); !strings.Contains(w, "two gaps") || !strings.Contains(w, "is not the owner") {
		t.Errorf("the warning is %q; want it to name the missing feature and the role", w)
	}
	if _, err := b.Pause(t.Context(), store.PauseRequest{Job: "paused", Until: store.Forever, By: "me"}); err != nil {
		t.Errorf("pause: %v", err)
	}

	now := time.Now().UnixMilli()
	futureSlot := now + 8*hour
	run := func(b *Backend, slot int64) {
		t.Helper()
		won := mustClaim(t, b, claimOf("j", slot), store.VerdictWon)
		mustFinish(t, b, store.FinishRequest{Job: "j", Slot: slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
	}
	expectNewest := func(b *Backend, want int64) {
		t.Helper()
		jobs, err := b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}})
		if err != nil || len(jobs.Jobs) != 1 || jobs.Jobs[0].Newest != want {
			t.Errorf("the newest slot: %+v, %v; want %d", jobs.Jobs, err, want)
		}
	}

	run(b, now-10)
	// The clock was eight hours ahead and has been corrected.
	a.exec("UPDATE job SET newest = $1, last_token = $1, gap_from = $2, gap_to = $3, gap2_from = $3, gap2_to = $1 WHERE name = 'j'",
		futureSlot, now-hour, now-10)
	expectNewest(b, now-10)
	run(b, now-9)

	// After the upgrade, both instances still grant the slots in the gap before the future slot.
	owner := open(t, set)
	if w := behindWarning(owner); w != "" {
		t.Errorf("the owner did not upgrade the schema: %s", w)
	}
	for i, b := range []*Backend{owner, b, owner} {
		run(b, now+int64(i))
		expectNewest(owner, now+int64(i))
		mustClaim(t, b, claimOf("j", now-8), store.VerdictSuperseded)
		mustClaim(t, b, claimOf("j", futureSlot), store.VerdictFinished)
	}

	if got := get[string](a, "SELECT string_agg(value, ',' ORDER BY key) FROM meta"); got != fmt.Sprintf("1,%d", len(revisions)) {
		t.Errorf("format and revision: %s", got)
	}
	checkTables(a)
}

// On a revision without the bulk functions, a role that may not upgrade works as before and gets a
// warning. A role that may upgrade does so.
func TestRevisionsWithoutBatches(t *testing.T) {
	for revision, missing := range map[int]string{
		3: "claim_v4, finish_v4, claim_v5, finish_v5",
		4: "claim_v5, finish_v5",
	} {
		t.Run(fmt.Sprint(revision), func(t *testing.T) {
			set := testSettings(t)
			open(t, set)
			a := newAdmin(t, set)
			a.exec(fmt.Sprintf("DROP FUNCTION %s; UPDATE meta SET value = '%d' WHERE key = 'revision'", missing, revision), pgx.QueryExecModeSimpleProtocol)
			role := a.role()
			a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)

			b := open(t, set.as(t, role))
			if w := behindWarning(b); !strings.Contains(w, "one by one") || strings.Contains(w, "gaps") {
				t.Errorf("the warning is %q", w)
			}
			now := time.Now().UnixMilli()
			runOfAll(t, b, 2*minBulkItems, now, 3, func(do func()) { do() })

			owner := open(t, set)
			if w := behindWarning(owner); w != "" {
				t.Errorf("the owner did not upgrade the schema: %s", w)
			}
			runOfAll(t, owner, 2*minBulkItems, now+1, 3, func(do func()) { do() })
			checkTables(a)
		})
	}
}
