package sqlitestore

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// This file lets a user read a database that the user cannot write.
//
// Even for a read, SQLite creates missing -wal and -shm files. They belong to the reader, which cannot
// checkpoint the log and therefore never deletes them. The service cannot write them, and would fail at
// every start. A reader therefore uses the service's files if they exist, and otherwise opens the
// database as immutable.

// avoidCreatingFiles chooses how a user who cannot write the database opens it. The caller must call
// release after it has connected, because a service that stops must not delete its log before then.
func (l *location) avoidCreatingFiles() (release func(), err error) {
	if !l.exists || isWritable(l.path) {
		return func() {}, nil
	}

	release, err = keepLog(l.path)
	if err != nil {
		return nil, err
	}

	l.isReadOnly = true
	l.frozen = time.Time{} // an earlier try may have set it
	l.freeze()
	return release, nil
}

// cannotWriteFiles reports whether err shows that SQLite could not create or write one of its files.
func cannotWriteFiles(err error) bool {
	return slices.Contains([]int{driver.CantOpen, driver.ReadOnly, driver.Perm}, codeOf(err))
}

// freeze switches to opening the file as immutable, which needs no -wal and -shm files, and reports
// whether it did. That is possible only while no process has the file open.
func (l *location) freeze() bool {
	if l.hasWAL() {
		return false
	}

	info, err := os.Stat(l.path)
	if err == nil {
		l.frozen = info.ModTime()
	}
	return err == nil
}

// checkFrozen returns an error if a file that was opened as immutable has changed, because SQLite
// would mix cached pages with new ones. The backend then opens the file again.
func (l *location) checkFrozen() error {
	if l.frozen.IsZero() {
		return nil
	}
	if info, err := os.Stat(l.path); err == nil && info.ModTime().Equal(l.frozen) && !l.hasWAL() {
		return nil
	}
	return fmt.Errorf("%w: sqlite: %s is in use again, but was opened as immutable; retry the call", store.ErrNotApplied, l.path)
}

// explainForeignFiles adds the remedy to err if this user has less access to the -wal or -shm file than
// to the database, or if only the -wal file exists. They have the owner and the group of the process that created them.
func (l *location) explainForeignFiles(err error) error {
	if !cannotWriteFiles(err) {
		return err
	}

	if _, statErr := os.Stat(l.path + "-shm"); l.isReadOnly && l.hasWAL() && statErr != nil {
		return fmt.Errorf("%s-wal has no -shm file, which only a user who can write the database may create; "+
			"try again if the service is just starting, and otherwise start it once: %w", l.path, err)
	}

	for _, path := range []string{l.path + "-wal", l.path + "-shm"} {
		if _, statErr := os.Stat(path); statErr != nil {
			continue
		}

		cannotWrite := isWritable(l.path) && !isWritable(path)
		if cannotWrite || readable(path) != nil {
			return fmt.Errorf("%s has other permissions than the database; "+
				"give the -wal and -shm files the database's owner, group and mode, "+
				"and give the directory that group and the setgid bit: %w", path, err)
		}
	}
	return err
}
