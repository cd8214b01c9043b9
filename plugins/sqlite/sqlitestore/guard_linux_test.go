package sqlitestore

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testerr"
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
	guarded, plain := openGuarded(t, set), open(t, set)
	for i, pair := range [][2]*Backend{{guarded, openGuarded(t, set)}, {guarded, plain}, {plain, guarded}} {
		a, b := pair[0], pair[1]
		err := a.write.transact(t.Context(), func(*step) error {
			if err := b.write.guard.lock(); !isBusy(err) {
				t.Errorf("pair %d: lock during another transaction returned %v; want busy", i, err)
			}
			return nil
		})
		if err != nil {
			testerr.Fatal(t, err)
		}
		mustClaim(t, b, claimOf(fmt.Sprint("j", i), time.Now().UnixMilli()), store.VerdictWon)
	}
}
