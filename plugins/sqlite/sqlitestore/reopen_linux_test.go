package sqlitestore

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

func removeFiles(path string, suffixes ...string) (err error) {
	for _, suffix := range suffixes {
		err = errors.Join(err, os.Remove(path+suffix))
	}
	return err
}

// TestRunningAgreesWithNewlyOpened changes the files under a running backend. A backend in a new
// process must agree on whether the store is usable, and only one of them may win an attempt.
func TestRunningAgreesWithNewlyOpened(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(path, backup string) error
		refusal string // part of both errors; empty if the store is usable
		kept    bool   // the earlier claim is still in the store
		gone    bool   // only a start creates the store again
	}{
		{name: "all files deleted", gone: true, change: func(path, _ string) error { return removeFiles(path, "", "-wal", "-shm") }},
		{name: "directory replaced", gone: true, change: func(path, backup string) error {
			return errors.Join(os.Rename(filepath.Dir(path), backup+".old"), os.Mkdir(filepath.Dir(path), 0o700))
		}},
		{name: "backup restored", change: func(path, backup string) error {
			return errors.Join(removeFiles(path, "-wal", "-shm"), os.Rename(backup, path))
		}},
		{name: "shared memory deleted", kept: true, change: func(path, _ string) error { return removeFiles(path, "-shm") }},
		{name: "database deleted", gone: true, refusal: "is gone", change: func(path, _ string) error { return os.Remove(path) }},
		{name: "database replaced", refusal: "was replaced", change: func(path, backup string) error { return os.Rename(backup, path) }},
	} {
		for _, first := range []string{"running", "new"} {
			t.Run(c.name+"/"+first+" first", func(t *testing.T) {
				set := fastSettings(t)
				backup := fastSettings(t).path
				if err := tryOpenQuietly(backup); err != nil {
					testerr.Fatal(t, err)
				}
				var log strings.Builder
				b := open(t, set, func(b *sqliteBackend) { b.logger = slog.New(slog.NewTextHandler(&log, nil)) })
				mustClaim(t, b, raceClaim("earlier", startSlot, "a"), store.VerdictWon)

				if err := c.change(set.path, backup); err != nil {
					t.Fatal(err)
				}
				if c.refusal != "" {
					checkBothRefuse(t, b, c.refusal)
					if err := removeFiles(set.path, "-wal", "-shm"); err != nil { // as the errors advise
						t.Fatal(err)
					}
				}

				if c.gone && first == "running" {
					checkWaits(t, b, errVanished.Error())
					open(t, set)
				}

				// The backend that claims first wins.
				verdict := store.VerdictWon
				if first == "new" {
					if got := claimElsewhere(t, set.path, "j"); got != "won: true" {
						t.Fatalf("the new backend printed %q; want a grant", got)
					}
					verdict = store.VerdictRunning
				}
				if got := len(history(t, b, "earlier")) > 0; got != c.kept {
					t.Errorf("the earlier claim is in the store: %t; want %t", got, c.kept)
				}

				mustClaim(t, b, raceClaim("j", startSlot, "a"), verdict)
				if got := claimElsewhere(t, set.path, "j"); got != "won: false" {
					t.Errorf("the new backend printed %q; want the claim lost", got)
				}
				if n := strings.Count(log.String(), "deleted or replaced"); n != 1 {
					t.Errorf("%d warnings; want 1:\n%s", n, &log)
				}
			})
		}
	}
}

func checkBothRefuse(t *testing.T, running *sqliteBackend, want string) {
	t.Helper()
	if got := claimElsewhere(t, running.path, "j"); !strings.Contains(got, want) || !strings.Contains(got, store.ErrUnavailable.Error()) {
		t.Errorf("the new backend printed %q; want an unavailable store and %q", got, want)
	}
	checkWaits(t, running, want)
}

// checkWaits checks that writes and reads are not applied, with an error that contains want.
func checkWaits(t *testing.T, running *sqliteBackend, want string) {
	t.Helper()
	_, claimErr := running.Claim(t.Context(), raceClaim("j", startSlot, "a"))
	_, readErr := running.Unfinished(t.Context(), store.UnfinishedRequest{})
	for _, err := range []error{claimErr, readErr} {
		if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), want) {
			t.Errorf("the running backend returned %v; want %q", err, want)
		}
	}
}

// TestDeletedLogIsCheckpointed checks that the claims in a deleted log reach the database, although
// the other process that has the file open crashes.
func TestDeletedLogIsCheckpointed(t *testing.T) {
	for _, suffixes := range [][]string{{"-wal"}, {"-wal", "-shm"}} {
		set := fastSettings(t)
		b := open(t, set)
		other := spawn(t, "idle", set.path, "other")
		other.Expect("ready")
		q := raceClaim("j", startSlot, "a")
		mustClaim(t, b, q, store.VerdictWon)

		if err := removeFiles(set.path, suffixes...); err != nil {
			t.Fatal(err)
		}
		b.busy = time.Millisecond
		if _, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("while another process uses the deleted log, the claim returned %v; want not applied", err)
		}

		other.Kill()
		b.busy = set.busy
		mustClaim(t, b, raceClaim("j", startSlot, "a"), store.VerdictRunning)
	}
}

func init() { roles["idle"] = idleRole }

// idleRole keeps the store open.
func idleRole(child part, ready func()) error {
	b, err := openAs(child.path)
	if err != nil {
		return err
	}
	ready()
	return b.Close(context.Background())
}

// TestReopenIsRetried checks that a failure to open the path again is not permanent.
func TestReopenIsRetried(t *testing.T) {
	set := fastSettings(t)
	b := open(t, set)

	dir := filepath.Dir(set.path)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	q := raceClaim("j", startSlot, "a")
	if _, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrInvalid) {
		t.Errorf("without the directory, the claim returned %v; want not applied", err)
	}

	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	open(t, set)
	mustClaim(t, b, q, store.VerdictWon)
}

func TestNoCommitToDeletedFile(t *testing.T) {
	set := fastSettings(t)
	err := open(t, set).transact(t.Context(), func(*step) error { return removeFiles(set.path, "", "-wal", "-shm") })
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("the transaction returned %v; want not applied", err)
	}
}
