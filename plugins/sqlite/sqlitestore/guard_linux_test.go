package sqlitestore

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// openGuarded opens a backend as in a program with two SQLite libraries.
func openGuarded(t *testing.T, set settings) *Backend {
	t.Helper()
	b := open(t, set)
	g, err := newOFDGuard(b.location.path)
	if err != nil {
		t.Fatal(err)
	}
	b.write.guard = g
	return b
}

func TestGuardRefusesCommitAfterLostLock(t *testing.T) {
	set := testSettings(t)
	b := openGuarded(t, set)
	err := b.write.transact(t.Context(), func(*step) error {
		_, err := os.ReadFile(set.path + "-shm") // its close releases the write lock
		return err
	})
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "released the write lock") {
		t.Errorf("transaction returned %v; want a lost lock, not applied", err)
	}
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
}

func TestGuardsExcludeEachOther(t *testing.T) {
	set := testSettings(t)
	a, b := openGuarded(t, set), openGuarded(t, set)
	err := a.write.transact(t.Context(), func(*step) error {
		if err := b.write.guard.lock(); !isBusy(err) {
			t.Errorf("lock during another transaction returned %v; want busy", err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
}
