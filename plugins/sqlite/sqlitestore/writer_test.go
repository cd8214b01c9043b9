package sqlitestore

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// margin is the extra delay that the tests allow for a loaded machine.
const margin = 10 * time.Second

// TestLockedFile checks that a claim waits for another write transaction until busyTimeout, its
// deadline or cancellation, and then fails as not applied.
func TestLockedFile(t *testing.T) {
	set := testSettings(t)
	set.busy = 200 * time.Millisecond
	b := open(t, set)
	patient := set
	patient.busy = time.Minute
	waiting := open(t, patient)
	db := raw(t, set.path)
	q := claimOf("j", time.Now().UnixMilli())

	refused := func(t *testing.T, b *sqliteBackend, ctx context.Context, least time.Duration) error {
		t.Helper()
		begin := time.Now()
		_, err := b.Claim(ctx, q)
		if !errors.Is(err, store.ErrNotApplied) {
			t.Fatalf("got %v; want ErrNotApplied", err)
		}
		if took := time.Since(begin); took < least {
			t.Errorf("took %v; want at least %v", took, least)
		} else if took > least+margin {
			inconclusive.Errorf(t, "took %v; want %v", took, least)
		}
		return err
	}

	mustExec(t, db, "BEGIN IMMEDIATE")
	t.Run("busy timeout", func(t *testing.T) {
		if err := refused(t, b, t.Context(), set.busy); !strings.Contains(err.Error(), "busyTimeout") {
			t.Errorf("%v names no remedy", err)
		}
	})

	t.Run("deadline", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		refused(t, waiting, ctx, 300*time.Millisecond) // the call returns shortly before its deadline
	})

	t.Run("cancelled in the queue and at the lock", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		answers := make(chan error, 2)
		for range 2 {
			go func() {
				_, err := waiting.Claim(ctx, q)
				answers <- err
			}()
		}

		time.AfterFunc(20*time.Millisecond, cancel)
		for range 2 {
			select {
			case err := <-answers:
				if !errors.Is(err, store.ErrNotApplied) {
					t.Errorf("got %v; want ErrNotApplied", err)
				}
			case <-time.After(margin):
				t.Fatal("cancelled, and still waiting")
			}
		}
	})

	t.Run("unlocked in time", func(t *testing.T) {
		answer := make(chan error, 1)
		go func() {
			a, err := waiting.Claim(t.Context(), q)
			if err == nil && a.Verdict != store.VerdictWon {
				err = errors.New(a.Verdict.String())
			}
			answer <- err
		}()
		mustExec(t, db, "ROLLBACK")
		if err := <-answer; err != nil {
			t.Error(err)
		}
	})

	mustClaim(t, b, q, store.VerdictWon)
}

// TestCanceledBeforeCall checks that a call with an ended context does nothing.
func TestCanceledBeforeCall(t *testing.T) {
	b := open(t, testSettings(t))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	q := claimOf("j", time.Now().UnixMilli())
	_, err1 := b.Claim(ctx, q)
	_, err2 := b.Unfinished(ctx, store.UnfinishedRequest{})
	_, err3 := b.History(ctx, store.HistoryRequest{Job: "j", Limit: 1})
	for _, err := range []error{err1, err2, err3} {
		if !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v; want ErrNotApplied, cancelled", err)
		}
	}
	if n := len(history(t, b, "j")); n != 0 {
		t.Errorf("%d attempts; want none", n)
	}
}

// TestCanceledBeforeCommit checks that a claim is not granted if its context ends during the
// transaction.
func TestCanceledBeforeCommit(t *testing.T) {
	b := open(t, testSettings(t))
	ctx, cancel := context.WithCancel(t.Context())
	err := b.write.transact(ctx, func(p *step) error {
		q := claimOf("j", time.Now().UnixMilli())
		_, err := p.claim(&q)
		cancel()
		return err
	})
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("got %v; want ErrNotApplied", err)
	}
	if n := len(history(t, b, "j")); n != 0 {
		t.Errorf("%d attempts; want none", n)
	}
}

// TestPanicInStep checks that a panic, which the SDK turns into an error, rolls back the
// transaction and releases the writer.
func TestPanicInStep(t *testing.T) {
	b := open(t, testSettings(t))
	func() {
		defer func() {
			if recover() == nil {
				t.Error("no panic")
			}
		}()
		_ = b.write.transact(t.Context(), func(p *step) error {
			q := claimOf("j", time.Now().UnixMilli())
			if _, err := p.claim(&q); err != nil {
				t.Error(err)
			}
			panic("a bug")
		})
	}()
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
}

// TestReplacedFile checks that the backend stops writing to a file that was moved without its log,
// and continues when the file is back.
func TestReplacedFile(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	q := claimOf("j", time.Now().UnixMilli())
	mustClaim(t, b, q, store.VerdictWon)

	refused := func(want string) {
		t.Helper()
		_, err := b.Claim(t.Context(), q)
		if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want it refused, %q", err, want)
		}
	}

	if err := os.Rename(set.path, set.path+".away"); err != nil {
		t.Fatal(err)
	}
	refused("is gone")

	// Reconnecting must not create a new file either.
	if err := b.write.disconnect(); err != nil {
		t.Fatal(err)
	}
	refused("is gone")

	if err := os.WriteFile(set.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	refused("was replaced")

	if err := os.Rename(set.path+".away", set.path); err != nil {
		t.Fatal(err)
	}
	mustClaim(t, b, q, store.VerdictWon) // the same attempt: the file is back
}

// TestReconnect checks that a connection in an unknown state is closed, and that the next call
// opens a new one.
func TestReconnect(t *testing.T) {
	b := open(t, testSettings(t))
	q := claimOf("j", time.Now().UnixMilli())

	// A COMMIT inside the step ends the transaction without the writer's knowledge.
	err := b.write.transact(t.Context(), func(*step) error { return b.write.conn.exec("COMMIT") })
	if !errors.Is(err, store.ErrUnknown) {
		t.Errorf("got %v; want unknown", err)
	}
	if b.write.conn != nil {
		t.Error("the connection was kept")
	}
	mustClaim(t, b, q, store.VerdictWon)
}

// TestCloseWaits checks that Close waits for the current transaction, but only until its context
// ends.
func TestCloseWaits(t *testing.T) {
	b := newBackend(testEnv(t))
	if err := b.open(t.Context(), testSettings(t)); err != nil {
		testerr.Fatal(t, err)
	}

	started := make(chan bool)
	resume := make(chan bool)
	done := make(chan error)
	go func() {
		done <- b.write.transact(context.Background(), func(*step) error {
			close(started)
			<-resume
			return nil
		})
	}()
	<-started

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := b.write.close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v; want the deadline", err)
	}

	close(resume)
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := b.Close(context.Background()); err != nil {
		testerr.Error(t, err)
	}

	if err := New(testEnv(t)).Close(context.Background()); err != nil {
		t.Errorf("Close of a backend that was never configured: %v", err)
	}
}

// TestRestoredBackup checks that a backup taken while the store is in use is consistent, and that
// no fencing token repeats after a restore, although later runs are lost. It follows the documented
// procedure: stop all instances and remove the old -wal file, which SQLite would otherwise apply to
// the restored file.
func TestRestoredBackup(t *testing.T) {
	set := testSettings(t)
	now := time.Now().UnixMilli()
	b := newBackend(testEnv(t))
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}
	mustClaim(t, b, claimOf("j", now), store.VerdictWon)

	backup := set.path + ".backup"
	db := raw(t, set.path)
	mustExec(t, db, "VACUUM INTO ?", backup)
	after := mustClaim(t, b, claimOf("k", now), store.VerdictWon)

	if err := errors.Join(db.Close(), b.Close(context.Background())); err != nil {
		testerr.Fatal(t, err)
	}
	if _, err := os.Stat(set.path + "-wal"); err == nil {
		t.Error("the -wal file remains after the last backend closed the database")
	}
	if err := os.Rename(backup, set.path); err != nil {
		t.Fatal(err)
	}

	restored := open(t, set)
	mustClaim(t, restored, claimOf("j", now), store.VerdictRunning)
	if a := mustClaim(t, restored, claimOf("k", now), store.VerdictWon); a.Token <= after.Token {
		t.Errorf("Token = %d, want one above that of the lost grant, %d", a.Token, after.Token)
	}
}
