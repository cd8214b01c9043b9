package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// walLimit bounds the -wal file that lies around after a checkpoint, in bytes.
// A checkpoint is made every 1000 pages (4 MiB), SQLite's default.
const walLimit = 8 << 20

// noBusyTimeout turns off SQLite's busy handler; see whileBusy. It has both spellings, because
// each driver ignores the parameters that it does not know.
const noBusyTimeout = "&_busy_timeout=0&_pragma=busy_timeout(0)"

// connection is one of its own, outside of any pool. Its statements run without a deadline:
// interrupting one could interrupt a commit.
type connection struct {
	*sql.Conn
	db *sql.DB
}

// connect changes nothing in the file. SQLITE_BUSY is the caller's to wait for.
func connect(l *location, params string) (*connection, error) {
	db, err := sql.Open(driver.Name(), l.uri(params+noBusyTimeout))
	if err != nil {
		return nil, err
	}
	conn, err := db.Conn(context.Background())
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &connection{conn, db}, nil
}

func (c *connection) exec(text string, args ...any) error {
	_, err := c.ExecContext(context.Background(), text, args...)
	return err
}

func (c *connection) close() error { return errors.Join(c.Close(), c.db.Close()) }

// prepareFile makes the file what the promises rest on, and our tables if they are not
// there.
func prepareFile(conn *connection) error {
	// First of all: a newer format must not be touched, and the journal mode is
	// in the file.
	format, err := readFormat(conn)
	if err != nil {
		return err
	}
	if format != noFormat {
		// SQLite opens a file that can't be written for reading, without a word, and even BEGIN
		// IMMEDIATE does then. No row has that key, so nothing is written.
		if err := conn.exec("UPDATE anarchon_meta SET value = value WHERE key = ''"); err != nil {
			return wrap("write", err)
		}
	}
	// With a write-ahead log readers and the writer don't wait for each other.
	if err := expect(conn, "journal_mode = WAL", "wal"); err != nil {
		return err
	}
	return setUp(conn)
}

// makeDurable asserts that a commit of the connection is on the disk before it is told.
func makeDurable(conn *connection) error {
	for _, p := range []string{
		"synchronous = FULL", // mattn/go-sqlite3 defaults to NORMAL
		"fullfsync = 1",      // macOS: fsync alone leaves data in the drive's cache
		"checkpoint_fullfsync = 1",
		fmt.Sprintf("journal_size_limit = %d", walLimit),
	} {
		if _, err := pragma(conn, p); err != nil {
			return err
		}
	}
	// With NORMAL the last commits may be undone by a power loss, and their slots
	// granted again.
	return expect(conn, "synchronous", "2")
}

func expect(conn *connection, name, want string) error {
	got, err := pragma(conn, name)
	if err == nil && got != want {
		err = fmt.Errorf("PRAGMA %s answered %q; it must be %q: is the file on a disk where SQLite can share memory?", name, got, want)
	}
	return err
}

// pragma runs a PRAGMA and returns its answer, empty if it gives none.
func pragma(conn *connection, text string) (string, error) {
	var value string
	err := conn.QueryRowContext(context.Background(), "PRAGMA "+text).Scan(&value)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return "", fmt.Errorf("PRAGMA %s: %w", text, err)
	}
	return value, nil
}

// checkCompanions refuses a file that somebody has open under another name: a hard
// link, or a mount of the file alone. SQLite names the write-ahead log and the
// shared memory after the file, so each name has its own, and both would grant the
// same slots. It shows in the file's locks, which all names share: whoever has a
// file with a write-ahead log open holds one, and the log then lies beside the name
// that it was opened by.
func checkCompanions(l *location) error {
	if !l.exists || l.hasWAL() {
		return nil
	}
	// In this mode the first read takes the whole file, or finds it busy.
	conn, err := connect(l, "mode=rw&_pragma=locking_mode(EXCLUSIVE)&_locking_mode=EXCLUSIVE")
	if err == nil {
		err = errors.Join(conn.exec(haveMeta), conn.close())
	}
	if !isBusy(err) || l.hasWAL() {
		return nil // whoever opens it for good tells of other errors
	}
	return fmt.Errorf("no write-ahead log lies beside it; if an instance has it open by another name (a hard link, or a mount of the file alone), both would be granted the same slots: let all use one name, and mount the folder, not the file: %w", err)
}

// checkVersion returns the version of the SQLite library. Both drivers bundle a recent one, but
// the build tag libsqlite3 links the system's library instead.
func checkVersion(conn *connection) (version string, warnings []string, err error) {
	if err := conn.QueryRowContext(context.Background(), "SELECT sqlite_version()").Scan(&version); err != nil {
		return "", nil, wrap("read the version", err)
	}
	v := make([]int, 3)
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]); err != nil {
		return "", nil, fmt.Errorf("parse SQLite version %q: %w", version, err)
	}
	switch {
	case slices.Compare(v, []int{3, 42, 0}) < 0:
		err = fmt.Errorf("SQLite %s has no clock in milliseconds; it must be 3.42.0 or newer: build without the tag libsqlite3", version)
	case slices.Compare(v, []int{3, 51, 3}) < 0:
		warnings = append(warnings, fmt.Sprintf("SQLite %s has a bug that can damage a file which several processes write, fixed in 3.51.3: build without the tag libsqlite3", version))
	}
	return version, warnings, err
}

// describe reads the settings that safety rests on from the connection that
// writes.
func describe(conn *connection, l *location, set settings) (store.Description, error) {
	version, warnings, err := checkVersion(conn)
	if err != nil {
		return store.Description{}, err
	}
	d := store.Description{
		Kind: store.KindLease, Memory: store.Memory{Forever: true}, Clock: store.ClockStore,
		Fenced: true, History: true,
		Product: "SQLite " + version, Format: Format,
		Warnings: slices.Concat(l.warnings, warnings, unguardedWarnings(runtime.GOOS, driver.Linked, driver.Name())),
		Settings: []store.Setting{
			{Name: "path", Value: l.path},
			{Name: "namespace", Value: set.namespace},
			{Name: "busyTimeout", Value: store.FormatDuration(set.busy)},
			{Name: "file system", Value: l.kind.name},
			{Name: "driver", Value: driver.Name()},
		},
	}
	for _, name := range []string{
		"journal_mode", "synchronous", "fullfsync", "locking_mode", "page_size", "wal_autocheckpoint", "journal_size_limit", "encoding",
	} {
		value, err := pragma(conn, name)
		if err != nil {
			return store.Description{}, err
		}
		if name == "synchronous" && value == "2" {
			value = "FULL"
		}
		d.Settings = append(d.Settings, store.Setting{Name: name, Value: value})
	}
	return d, nil
}
