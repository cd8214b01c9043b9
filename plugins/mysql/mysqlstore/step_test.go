package mysqlstore

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// allKeys selects the first records of the whole table: "-" and "~" bound the characters of keys.
var allKeys = []record.Range{{From: "-", To: "~", Limit: 9}}

func openTable(t testing.TB, options map[string]any) *table {
	t.Helper()
	cfg, err := storekit.ReadConfig(Info().Options, options)
	if err != nil {
		t.Fatal(err)
	}

	s, _, err := Plugin.Open(t.Context(), cfg)
	if err != nil {
		testerr.Fatal(t, err)
	}
	tab := s.(*table)
	t.Cleanup(func() { tab.Close() })
	return tab
}

// put writes a record in a step, and calls decided before the write.
func put(t testing.TB, tab *table, data string, decided func()) error {
	const key = "job.default.a"
	ranges := []record.Range{{From: key, To: key + "-", Limit: 1}} // only this key
	return tab.Step(t.Context(), []string{key}, ranges, func([]record.Record, int64) ([]record.Record, error) {
		decided()
		return []record.Record{{Key: key, Data: []byte(data)}}, nil
	})
}

// TestFrozenStep checks that a client that stalls during a step loses its lock within seconds, and
// cannot write when it resumes.
func TestFrozenStep(t *testing.T) {
	t.Run("no row yet", func(t *testing.T) { frozenStep(t, openTable(t, freshOptions(t))) })
	withRow := func(t *testing.T, options map[string]any) {
		tab := openTable(t, options)
		if err := put(t, tab, `"first"`, func() {}); err != nil {
			t.Fatal(err)
		}
		frozenStep(t, tab)
	}
	t.Run("a row", func(t *testing.T) { withRow(t, freshOptions(t)) })
	t.Run("a row of MySQL", func(t *testing.T) {
		o := map[string]any{"url": serverURL(privateServer(t, containers.Spec{Image: "mysql-9.7"}))}
		withRow(t, o)
		cutOffDuringLargeResponse(t, o)
	})
}

// frozenStep stalls one step before its write, and checks that only a second step's write is stored.
func frozenStep(t *testing.T, tab *table) {
	locked, resume := make(chan bool), make(chan bool)
	var stalledErr error
	var all sync.WaitGroup
	stall := func() {
		close(locked)
		<-resume
	}
	all.Go(func() { stalledErr = put(t, tab, `"frozen"`, stall) })
	<-locked

	start := time.Now()
	err := put(t, tab, `"next"`, func() {})
	for errors.Is(err, record.ErrHeld) && time.Since(start) < 10*time.Second { // as package record does
		err = put(t, tab, `"next"`, func() {})
	}
	if err != nil {
		t.Error(err)
	}
	if took := time.Since(start); took > 10*time.Second { // 2 s, plus slack for a loaded machine
		inconclusive.Errorf(t, "the second writer waited %v for the lock", took)
	}

	close(resume)
	all.Wait()
	if stalledErr == nil {
		t.Error("the stalled transaction was committed; want an error")
	}

	found, _, err := tab.Read(t.Context(), allKeys)
	if err != nil || len(found) != 1 {
		t.Fatalf("Read = %s, %v; want one record", found, err)
	}
	if got, want := string(found[0].Data), `"next"`; got != want {
		t.Errorf("Data = %s, want %s", got, want)
	}
}

// TestStepThatWaits checks that a step that waits for a lock gets the time at which it acquired the
// lock, independent of the session's time zone, where an hour can repeat. If a job was created
// during the wait, the step must see the job as well as its runs.
func TestStepThatWaits(t *testing.T) {
	o := freshOptions(t)
	a := newAdmin(t, o["url"].(string))
	tab := openTable(t, with(o, "url", o["url"].(string)+"?time_zone=%27-05:00%27"))
	if err := put(t, tab, `1`, func() {}); err != nil {
		testerr.Fatal(t, err)
	}

	// Another transaction locks job a.
	tx, err := a.db.Begin()
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer tx.Rollback()
	if _, err := tx.Exec("UPDATE " + tab.name + " SET data = '2' WHERE k = 'job.default.a'"); err != nil {
		testerr.Fatal(t, err)
	}

	var stepTime, releasedAt int64
	done := make(chan error, 1)
	go func() {
		err := record.ErrHeld
		lock := []string{"job.default.0", "job.default.a"}
		runs := []record.Range{{From: "run.", To: "run/", Limit: 9}}
		for errors.Is(err, record.ErrHeld) || errors.Is(err, record.ErrAgain) {
			err = tab.Step(t.Context(), lock, runs, func(found []record.Record, now int64) ([]record.Record, error) {
				stepTime = now
				if len(found) != 3 {
					t.Errorf("found %s; want two jobs and a run", found)
				}
				return nil, nil
			})
		}
		done <- err
	}()

	await.Success(t, "the step waits for the lock", func() error {
		if a.value("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT k, data FROM "+tab.name+"%'") == "0" {
			return errors.New("the step does not wait")
		}
		return nil
	})

	// Create job 0 and a run of it while the step waits, and then release the lock.
	a.exec("DO SLEEP(0.01)") // a later millisecond
	a.exec("INSERT INTO " + tab.name + " VALUES ('job.default.0', '1'), ('run.default.0.1', '1')")
	clockErr := tx.QueryRow("SELECT FLOOR(UNIX_TIMESTAMP(NOW(3)) * 1000)").Scan(&releasedAt)
	rollbackErr := tx.Rollback()
	if err := errors.Join(clockErr, rollbackErr, <-done); err != nil {
		testerr.Fatal(t, err)
	}

	if stepTime < releasedAt || stepTime > releasedAt+time.Minute.Milliseconds() {
		t.Errorf("Step read the server time %d; want a time within a minute after the lock was released at %d", stepTime, releasedAt)
	}
}

// TestCommitIsLast checks that no statement follows COMMIT. Such a statement could fail, for
// example on a user's query limit, and a committed write would be reported as not applied.
func TestCommitIsLast(t *testing.T) {
	tab := &table{connections: &connections{}, name: "t"}
	writes := []record.Record{{Key: "a", Data: []byte("1")}, {Key: "c"}}

	text, _ := tab.writeSQL(map[string]bool{"a": true, "b": true}, writes)
	if !strings.HasSuffix(text, "; COMMIT") {
		t.Errorf("SQL = %q, want it to end with COMMIT", text)
	}
}

// TestPanic checks that a step that panics leaves no lock and no open transaction in the pool.
func TestPanic(t *testing.T) {
	tab := openTable(t, with(freshOptions(t), "poolSize", 2))
	for range 4 {
		func() {
			defer func() { _ = recover() }()
			_ = put(t, tab, `1`, func() { panic("a test") })
		}()
	}

	start := time.Now()
	if err := put(t, tab, `2`, func() {}); err != nil {
		t.Errorf("%v, after %v", err, time.Since(start))
	} else if time.Since(start) > time.Second {
		inconclusive.Errorf(t, "%v, after %v", err, time.Since(start))
	}
}

// TestRefusalLeavesNothing checks that a refused step leaves no rows behind for the keys that it
// locked.
func TestRefusalLeavesNothing(t *testing.T) {
	tab := openTable(t, freshOptions(t))
	errRefused := errors.New("no")
	for _, err := range []error{nil, errRefused} {
		got := tab.Step(t.Context(), []string{"claim.a", "job.a"}, nil, func([]record.Record, int64) ([]record.Record, error) { return nil, err })
		if got != err {
			t.Errorf("Step = %v, want %v", got, err)
		}
	}

	// A step that writes one locked key and deletes another record leaves only what it wrote.
	if err := put(t, tab, `1`, func() {}); err != nil {
		t.Fatal(err)
	}
	err := tab.Step(t.Context(), []string{"claim.a", "job.a"}, nil, func([]record.Record, int64) ([]record.Record, error) {
		return []record.Record{{Key: "job.a", Data: []byte("1")}, {Key: "job.default.a"}}, nil
	})
	if err != nil {
		t.Errorf("Step: %v", err)
	}

	found, _, err := tab.Read(t.Context(), allKeys)
	if err != nil || len(found) != 1 {
		t.Fatalf("Read = %s, %v; want one record", found, err)
	}
	if found[0].Key != "job.a" {
		t.Errorf("Key = %q, want job.a", found[0].Key)
	}
}
