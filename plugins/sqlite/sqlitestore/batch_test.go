package sqlitestore

import (
	"errors"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

var claims = backendtest.Claims

// TestBadItem fails a request after it has written its job's row. ABORT ends only the statement,
// and ROLLBACK the whole transaction.
func TestBadItem(t *testing.T) {
	for _, action := range []string{"ABORT", "ROLLBACK"} {
		t.Run(action, func(t *testing.T) {
			set := testSettings(t)
			b := open(t, set)
			db := raw(t, set.path)
			mustExec(t, db, `CREATE TRIGGER bad BEFORE INSERT ON anarchon_attempt
				WHEN (SELECT name FROM anarchon_job WHERE id = NEW.job) = CAST('j2' AS BLOB)
				BEGIN SELECT RAISE(`+action+`, 'disturbed'); END`)
			countJobs := func() int { return query[int](t, db, "SELECT count(*) FROM anarchon_job") }
			backendtest.BadItemFailsAlone(t, b, countJobs, func() { mustExec(t, db, "DROP TRIGGER bad") })
		})
	}
}

// TestBadRow checks that an invalid row affects only its own job.
func TestBadRow(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	now := time.Now().UnixMilli()
	b.ClaimBatch(t.Context(), claims(3, now))

	db := raw(t, set.path)
	for _, damage := range []string{
		"status = 'dreaming'", "overlap = ''", "claim = x'00'", "unfinished = 1, status = 'success'", "lease = 0",
	} {
		mustExec(t, db, "UPDATE anarchon_attempt SET "+damage+" WHERE job = 2")
		for i, r := range b.ClaimBatch(t.Context(), claims(3, now+1)) {
			isDamaged := i == 1 // the second job has the row id 2
			switch {
			case errors.Is(r.Err, store.ErrNotApplied) != isDamaged:
				t.Errorf("%s: item %d: error = %v; want ErrNotApplied: %v", damage, i, r.Err, isDamaged)
			case isDamaged && !strings.Contains(r.Err.Error(), "is invalid"):
				t.Errorf("%s: item %d: error = %v, want it to report an invalid row", damage, i, r.Err)
			}
		}
		mustExec(t, db, "UPDATE anarchon_attempt SET status = 'running', overlap = 'skip', claim = randomblob(16), unfinished = 1, lease = 30000 WHERE job = 2")
	}
}

// TestCommitFails checks that a failed COMMIT gives an unknown outcome for every request without an
// error of its own, and that the claims can be retried with the same ids.
func TestCommitFails(t *testing.T) {
	b := open(t, testSettings(t))
	var refuse atomic.Int32 // the commit hook's result; SQLite rolls back unless it is 0
	err := b.write.conn.Raw(func(c any) error {
		// Use reflection, because the commit hooks of the two SQLite drivers return different
		// integer types.
		register := reflect.ValueOf(c).MethodByName("RegisterCommitHook")
		hookType := register.Type().In(0)
		hook := reflect.MakeFunc(hookType, func([]reflect.Value) []reflect.Value {
			return []reflect.Value{reflect.ValueOf(refuse.Load()).Convert(hookType.Out(0))}
		})
		register.Call([]reflect.Value{hook})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	qs := claims(3, time.Now().UnixMilli())
	qs[1].ID = qs[0].ID // this request keeps its own error
	refuse.Store(1)
	for i, r := range b.ClaimBatch(t.Context(), qs) {
		want := store.ErrUnknown
		if i == 1 {
			want = store.ErrInvalid
		}
		if !errors.Is(r.Err, want) || r.Answer != (store.ClaimAnswer{}) {
			t.Errorf("item %d: %+v, %v; want %v", i, r.Answer, r.Err, want)
		}
	}

	refuse.Store(0)
	mustClaim(t, b, qs[0], store.VerdictWon)
	mustClaim(t, b, qs[0], store.VerdictWon)
	mustClaim(t, b, qs[2], store.VerdictWon)
}

// TestConcurrentBatches checks that concurrent batches in one process are serialized.
func TestConcurrentBatches(t *testing.T) {
	b := open(t, testSettings(t))
	now := time.Now().UnixMilli()
	var wins [20]atomic.Int32
	var wait sync.WaitGroup
	for range 8 {
		wait.Go(func() {
			for i, r := range b.ClaimBatch(t.Context(), claims(len(wins), now)) {
				switch {
				case r.Err != nil:
					t.Error(r.Err)
				case r.Answer.Verdict == store.VerdictWon:
					wins[i].Add(1)
				case r.Answer.Verdict != store.VerdictRunning:
					t.Errorf("job %d: %+v", i, r.Answer)
				}
			}
		})
	}
	wait.Wait()

	for i := range wins {
		if n := wins[i].Load(); n != 1 {
			t.Errorf("job %d was won %d times", i, n)
		}
	}
}

func TestBatchIsEvaluatedInOrder(t *testing.T) {
	backendtest.BatchIsEvaluatedInOrder(t, open(t, testSettings(t)))
}
