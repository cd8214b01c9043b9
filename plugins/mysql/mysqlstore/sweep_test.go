package mysqlstore

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestSweepCost checks that a sweep, which is a call of Unfinished, examines neither idle jobs nor the
// runs of another namespace, even for a read-only user. It needs a private server, because it reads
// the server's counters.
func TestSweepCost(t *testing.T) {
	for _, image := range []string{"mariadb-11.8", "mysql-9.7"} {
		t.Run(image, func(t *testing.T) {
			if image == "mysql-9.7" {
				tier.Nightly(t, "repeats the test on a second server")
			}
			t.Parallel()
			url := serverURL(privateServer(t, containers.Spec{Image: image, Command: []string{"--performance-schema=ON"}}))
			options := map[string]any{"url": url}
			startRuns(t, mustStart(t, with(options, "namespace", "default2")), 1000)

			b := mustStart(t, options)
			finishes := startRuns(t, b, 1000)
			finishes[0].Outcome = store.OutcomeReleased // the only run that stays unfinished
			var names []string
			for i, result := range b.(storekit.FinishBatcher).FinishBatch(t.Context(), finishes) {
				endIfStalled(t, result.Err)
				if result.Err != nil {
					t.Fatal(result.Err)
				}
				names = append(names, finishes[i].Job)
			}

			a := newAdmin(t, url)
			a.exec("CREATE USER reader IDENTIFIED BY 'secret'")
			a.exec("GRANT SELECT ON anarchon TO reader")
			reader := mustStart(t, map[string]any{"url": urlForUser(t, url, "reader", "secret")})
			checkSweepOfOneRun(t, a, reader, nil)
			checkSweepOfOneRun(t, a, reader, names)
		})
	}
}

// startRuns starts a run of each of n jobs, and returns the requests that finish them.
func startRuns(t *testing.T, b storekit.Backend, n int) (finishes []store.FinishRequest) {
	t.Helper()
	claims := make([]store.ClaimRequest, n)
	for i := range claims {
		claims[i] = claimOf(fmt.Sprint("job-", i))
	}

	for i, result := range b.(storekit.ClaimBatcher).ClaimBatch(t.Context(), claims) {
		endIfStalled(t, result.Err)
		if result.Answer.Verdict != store.VerdictWon {
			t.Fatalf("claim = %+v, want a grant", result)
		}
		q := claims[i]
		finishes = append(finishes, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: result.Answer.Token, Outcome: store.OutcomeSuccess})
	}
	return finishes
}

func checkSweepOfOneRun(t *testing.T, a *admin, b storekit.Backend, names []string) {
	t.Helper()
	before := a.rowsFetched()
	answer, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: names})
	if err != nil {
		testerr.Fatal(t, err)
	}
	rows := a.rowsFetched() - before

	if len(answer.Runs) != 1 {
		t.Errorf("a sweep with %d names found %d runs, want 1", len(names), len(answer.Runs))
	}
	if rows < 2 || rows > 20 {
		t.Errorf("a sweep with %d names examined %d rows, want 2 to 20", len(names), rows)
	}
}

// rowsFetched returns how many rows the server has read from the default table.
func (a *admin) rowsFetched() int {
	a.t.Helper()
	n, err := strconv.Atoi(a.value("SELECT COUNT_FETCH FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_NAME = 'anarchon'"))
	if err != nil {
		a.t.Fatal(err)
	}
	return n
}
