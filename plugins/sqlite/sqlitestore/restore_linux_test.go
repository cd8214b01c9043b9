package sqlitestore

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// openUsed opens a backend that has granted a run of the job "later", and returns it with its log.
func openUsed(t *testing.T) (*sqliteBackend, *strings.Builder) {
	log := new(strings.Builder)
	b := open(t, fastSettings(t), func(b *sqliteBackend) { b.logger = slog.New(slog.NewTextHandler(log, nil)) })
	mustClaim(t, b, raceClaim("later", startSlot, "a"), store.VerdictWon)
	return b, log
}

// checkRestored checks that the backend has warned once, and works on the backup that [firstRelease]
// creates, which has one run of the job "ended".
func checkRestored(t *testing.T, b *sqliteBackend, log *strings.Builder) {
	t.Helper()
	mustClaim(t, b, raceClaim("j", startSlot, "a"), store.VerdictWon)
	if restored, later := len(history(t, b, "ended")), len(history(t, b, "later")); restored != 1 || later != 0 {
		t.Errorf("the store has %d runs of the backup and %d later runs; want 1 and 0", restored, later)
	}
	if got := query[string](t, raw(t, b.path), "PRAGMA integrity_check"); got != "ok" {
		t.Errorf("integrity_check: %s", got)
	}
	if n := strings.Count(log.String(), "restore a backup"); n != 1 {
		t.Errorf("%d warnings with the remedy; want 1:\n%s", n, log)
	}
}

// TestRestoreWhileRunning restores a backup of the first release under a running backend, which is
// called after each step.
func TestRestoreWhileRunning(t *testing.T) {
	backup, err := os.ReadFile(firstRelease(t).path)
	if err != nil {
		t.Fatal(err)
	}

	type action func(path string) error
	remove := func(suffixes ...string) action {
		return func(path string) error { return removeFiles(path, suffixes...) }
	}
	write := func(data []byte) action {
		return func(path string) error { return os.WriteFile(path, data, 0o600) }
	}
	move := func(path string) error { return errors.Join(write(backup)(path+".new"), os.Rename(path+".new", path)) }

	type step struct {
		do      action
		refusal string // part of the error after the step; empty after the last step
	}
	const orphaned = "delete those two files"
	for name, steps := range map[string][]step{
		"rm, then a slow cp": {
			{remove("", "-wal", "-shm"), errVanished.Error()}, {write(nil), errVanished.Error()},
			{write(backup[:len(backup)/2]), "damaged"}, {write(backup), ""},
		},
		"mv, then rm of the log": {{move, orphaned}, {remove("-shm"), orphaned}, {remove("-wal"), ""}},
		"cp, then rm of the log": {{write(backup), orphaned}, {remove("-wal", "-shm"), ""}},
		"rm of the log and cp": {{func(path string) error {
			return errors.Join(removeFiles(path, "-wal", "-shm"), write(backup)(path))
		}, ""}},
	} {
		t.Run(name, func(t *testing.T) {
			b, log := openUsed(t)
			for _, step := range steps {
				if err := step.do(b.path); err != nil {
					t.Fatal(err)
				}
				if step.refusal != "" {
					checkWaits(t, b, step.refusal)
				}
			}
			checkRestored(t, b, log)
		})
	}
}

// TestRestoreThroughSQL replaces the tables in the open file, as the shell's .restore does.
func TestRestoreThroughSQL(t *testing.T) {
	b, log := openUsed(t)
	db := raw(t, b.path)
	for _, table := range []string{"attempt", "job", "pause", "control", "meta"} {
		mustExec(t, db, "DROP TABLE anarchon_"+table)
	}
	checkWaits(t, b, "") // the first call finds that the statements no longer match
	checkWaits(t, b, errVanished.Error())

	mustExec(t, db, "ATTACH ? AS backup", firstRelease(t).path)
	mustExec(t, db, sqlText("schema", ""))
	for _, table := range []string{"anarchon_job", "anarchon_attempt"} {
		mustExec(t, db, "INSERT INTO "+table+" SELECT * FROM backup."+table)
	}
	checkRestored(t, b, log)
}

// TestColdCopyIsRestored restores a copy that equals the database, which lacks the claims in the log.
func TestColdCopyIsRestored(t *testing.T) {
	set := fastSettings(t)
	if err := tryOpenQuietly(set.path); err != nil {
		t.Fatal(err)
	}
	backup, err := os.ReadFile(set.path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(set.path, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}

	b := open(t, set)
	mustClaim(t, b, raceClaim("later", startSlot, "a"), store.VerdictWon)
	if err := errors.Join(removeFiles(set.path, "-wal", "-shm"), os.WriteFile(set.path, backup, 0o600)); err != nil {
		t.Fatal(err)
	}
	if h := history(t, b, "later"); len(h) != 0 {
		t.Errorf("the deleted log was applied to the backup: %+v", h)
	}
}

// TestHealthyFileIsNotOverwritten checks that neither touch nor a checkpoint counts as a restore.
func TestHealthyFileIsNotOverwritten(t *testing.T) {
	b, log := openUsed(t)
	db := raw(t, b.path)
	for i, mode := range []string{"PASSIVE", "FULL", "RESTART", "TRUNCATE"} {
		mustExec(t, db, "CREATE TABLE service_"+mode+" (id INTEGER)") // changes the header
		history(t, b, "later")
		mustExec(t, db, "PRAGMA wal_checkpoint("+mode+")")
		history(t, b, "later")
		if err := os.Chtimes(b.path, time.Time{}, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		mustClaim(t, b, raceClaim("j", startSlot+int64(i), "a"), store.VerdictWon)
	}

	if log.Len() > 0 {
		t.Errorf("the backend logged:\n%s", log)
	}
}
