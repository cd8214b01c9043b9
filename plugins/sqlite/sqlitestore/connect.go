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

// walLimit is the size in bytes to which the -wal file is truncated after a checkpoint. By default
// SQLite checkpoints every 1000 pages (4 MiB).
const walLimit = 8 << 20

// synchronousFull is how PRAGMA synchronous reports the setting FULL.
const synchronousFull = "2"

// noBusyTimeout turns off SQLite's busy handler; see retryWhileBusy. It has both spellings, because
// each driver ignores the parameters that it does not know.
const noBusyTimeout = "&_busy_timeout=0&_pragma=busy_timeout(0)"

// connection is a dedicated connection that is not shared through a pool. Its statements run
// without a deadline, because cancellation could interrupt a commit.
type connection struct {
	*sql.Conn
	db *sql.DB
}

// connect opens a connection without modifying the file. The caller must retry on SQLITE_BUSY.
func connect(l *location, params string) (*connection, error) {
	db, err := driver.Open(l.uri(params + noBusyTimeout))
	if err != nil {
		return nil, err
	}
	conn, err := db.Conn(context.Background())
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &connection{Conn: conn, db: db}, nil
}

func (c *connection) exec(text string, args ...any) error {
	_, err := c.ExecContext(context.Background(), text, args...)
	return err
}

// probeWrite returns an error if the file is not writable, and writes nothing. SQLite silently opens
// such a file read-only, and even BEGIN IMMEDIATE then succeeds.
func (c *connection) probeWrite() error {
	return c.exec("UPDATE anarchon_meta SET value = value WHERE key = ''") // matches no row
}

func (c *connection) close() error { return errors.Join(c.Close(), c.db.Close()) }

// prepareFile verifies that the file is writable, switches it to WAL mode and creates missing
// tables. Only a start creates a missing store; see errVanished.
func (s *source) prepareFile(conn *connection) error {
	// Check the format first: a file with a newer format must not be modified, and the journal mode
	// is stored in the file.
	format, err := readFormat(conn)
	if err != nil {
		return err
	}

	switch {
	case format == noFormat && s.started:
		return errVanished
	case format == emptyTables && s.hasWritten.Load(): // a restore may have loaded only the schema so far
		return errRowsVanished
	case format != noFormat:
		if err := conn.probeWrite(); err != nil {
			return wrap("write", err)
		}
	}

	// With a write-ahead log readers and the writer don't wait for each other.
	if err := expectPragma(conn, "journal_mode = WAL", "wal"); err != nil {
		return err
	}
	return migrate(conn)
}

// makeDurable configures the connection so that COMMIT returns only after the data is on disk.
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

	// With NORMAL, a power loss could undo the last commits, and their slots would be granted
	// again.
	return expectPragma(conn, "synchronous", synchronousFull)
}

func expectPragma(conn *connection, name, want string) error {
	got, err := pragma(conn, name)
	if err == nil && got != want {
		err = fmt.Errorf("PRAGMA %s returned %q; it must be %q: "+
			moveFile+" to a local disk that supports shared memory", name, got, want)
	}
	return err
}

// pragma runs a PRAGMA and returns its result, or "" if it has none.
func pragma(conn *connection, text string) (string, error) {
	var value string
	err := conn.QueryRowContext(context.Background(), "PRAGMA "+text).Scan(&value)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return "", fmt.Errorf("PRAGMA %s: %w", text, err)
	}
	return value, nil
}

// checkOpenUnderOtherName returns an error if the file is open under another name, through a hard
// link or a bind mount of the file alone. SQLite names the -wal and -shm files after the database,
// so each name would have its own log, and the same slots would be granted twice.
//
// File locks reveal this case, because all names share them. Every connection in WAL mode holds a
// lock, so a locked file without a -wal file next to it is open under another name.
func checkOpenUnderOtherName(l *location) error {
	if !l.exists || l.hasWAL() {
		return nil
	}

	// In exclusive locking mode, the first read locks the whole file or fails with SQLITE_BUSY.
	conn, err := connect(l, "mode=rw&_pragma=locking_mode(EXCLUSIVE)&_locking_mode=EXCLUSIVE")
	if err == nil {
		err = errors.Join(conn.exec(haveMeta), conn.close())
	}
	if !isBusy(err) || l.hasWAL() {
		return nil // the writer reports other errors when it connects
	}

	return fmt.Errorf("the file is locked but has no write-ahead log next to it; "+
		"if an instance has it open under another name (a hard link, or a mount of the file alone), "+
		"both would be granted the same slots: use the same name in all instances, "+
		"and mount the directory, not the file: %w", err)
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
		err = fmt.Errorf("SQLite %s has no clock in milliseconds; it must be 3.42.0 or newer: "+
			"build without the tag libsqlite3", version)
	case slices.Compare(v, []int{3, 51, 3}) < 0:
		warnings = append(warnings, fmt.Sprintf("SQLite %s has a bug that can damage a file which several processes write, "+
			"fixed in 3.51.3: build without the tag libsqlite3", version))
	}
	return version, warnings, err
}

// describe builds the store's description. It reads the settings that affect durability from conn,
// which must be the writer's connection.
func describe(conn *connection, l *location, set settings) (store.Description, error) {
	version, warnings, err := checkVersion(conn)
	if err != nil {
		return store.Description{}, err
	}

	d := store.Description{
		Kind:     store.KindLease,
		Memory:   store.Memory{Forever: true},
		Clock:    store.ClockStore,
		Fenced:   true,
		History:  true,
		Product:  "SQLite " + version,
		Format:   storeFormat,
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
		"journal_mode", "synchronous", "fullfsync", "locking_mode",
		"page_size", "wal_autocheckpoint", "journal_size_limit", "encoding",
	} {
		value, err := pragma(conn, name)
		if err != nil {
			return store.Description{}, err
		}
		if name == "synchronous" && value == synchronousFull {
			value = "FULL"
		}
		d.Settings = append(d.Settings, store.Setting{Name: name, Value: value})
	}
	return d, nil
}
