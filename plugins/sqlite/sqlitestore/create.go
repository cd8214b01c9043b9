package sqlitestore

import (
	"os"
	"sync"
)

// newFileMode, less the umask, is the mode of a new database. SQLite would let every user read the
// errors of runs. It gives the -wal and -shm files the mode of the database.
const newFileMode = 0o660

// creating keeps other backends of this process from locking a new file before createFile has closed
// it, because closing a descriptor releases all of the process's POSIX locks on the file.
// It does not cover a connection that the program itself opens at that moment.
var creating sync.Mutex

// createFile creates an empty database if path does not exist. It never opens an existing file, on
// which this process may have locks. SQLite reports a failure when it opens the path.
func createFile(path string) {
	creating.Lock()
	defer creating.Unlock()

	if f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, newFileMode); err == nil {
		_ = f.Close() // nothing was written
	}
}
