package sqlitestore

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// The bytes that SQLite locks; see https://sqlite.org/walformat.html.
const (
	sharedFirst = 1<<30 + 2 // in the database: read-locked by every connection
	sharedSize  = 510
	writeByte   = 120 // in the -shm file: write-locked during a write transaction
	inUseByte   = 128 // in the -shm file: read-locked by every process that maps it

	// guardByte in the -shm file is write-locked by a guard during a write transaction.
	// SQLite does not lock it.
	guardByte = 200
)

// ofdGuard uses open file description (OFD) locks, which survive the close of other
// descriptors and conflict with this process's own POSIX locks. It duplicates the read locks
// that keep a library from deleting the write-ahead log or resetting the shared memory.
type ofdGuard struct {
	db, shm *os.File
}

// newGuard protects a file that the caller has open in WAL mode.
func newGuard(path string) (guard, error) {
	if !driver.Several() {
		return &writeGuard{path: path + "-shm"}, nil
	}
	return newOFDGuard(path)
}

// newGuardIfOpen protects a file that this process already has open in WAL mode, and otherwise
// returns nil. Locking an unused -shm file would keep SQLite from resetting it after a crash.
func newGuardIfOpen(path string) (guard, error) {
	if !driver.Several() {
		return nil, nil
	}
	if mapped, _ := countMappings(path + "-shm"); mapped == 0 {
		return nil, nil
	}
	g, err := newOFDGuard(path)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) || errors.Is(err, unix.EROFS) {
		return nil, nil // the file was closed meanwhile, or no library in this process can change it
	}
	return g, err
}

func newOFDGuard(path string) (guard, error) {
	g := &ofdGuard{}
	var err error
	if g.db, err = descriptors.take(path); err == nil {
		err = setLock(g.db, unix.F_RDLCK, sharedFirst, sharedSize) // from here on, the -shm file stays
	}
	if err == nil {
		g.shm, err = descriptors.take(path + "-shm")
	}
	if err == nil {
		err = setLock(g.shm, unix.F_RDLCK, inUseByte, 1)
	}
	if err != nil {
		g.release()
		return nil, fmt.Errorf("%w: %w", secondLibrary("the file cannot be protected from the program's other SQLite library"), err)
	}
	return g, nil
}

// lock excludes other guarded instances even if SQLite's write lock is lost after check.
func (g *ofdGuard) lock() error { return setLock(g.shm, unix.F_WRLCK, guardByte, 1) }

func (g *ofdGuard) unlock() { _ = setLock(g.shm, unix.F_UNLCK, guardByte, 1) }

func (g *ofdGuard) check() error {
	if err := checkMappings(g.shm.Name()); err != nil {
		return err
	}
	holder := unix.Flock_t{Type: unix.F_WRLCK, Start: writeByte, Len: 1}
	if err := unix.FcntlFlock(g.shm.Fd(), unix.F_OFD_GETLK, &holder); err != nil {
		return wrap("check the write lock", err)
	}
	if holder.Type == unix.F_UNLCK || int(holder.Pid) != os.Getpid() {
		return secondLibrary("other code in this process released the write lock during the transaction")
	}
	return nil
}

// countMappings returns how many libraries in this process use a -shm file, and whether a
// deleted file of that name is in use. Each library maps the start of the file once, however
// many connections it has.
func countMappings(shm string) (mapped int, deleted bool) {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return 0, false // /proc is not mounted; the locks still apply
	}
	name := " " + shm
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(line, name+"\n") && strings.Contains(line, "s 00000000 ") {
			mapped++
		}
		deleted = deleted || strings.HasSuffix(line, name+" (deleted)\n")
	}
	return mapped, deleted
}

// checkOneLibrary returns an error if a second library has the database open beside the caller.
func checkOneLibrary(path string) error {
	if !driver.Several() {
		return nil
	}
	return checkMappings(path + "-shm")
}

func checkMappings(shm string) error {
	switch mapped, deleted := countMappings(shm); {
	case mapped > 1:
		return secondLibrary("another SQLite library in this process has the file open")
	case mapped == 0 && deleted:
		return secondLibrary("the -shm file was deleted while in use")
	}
	return nil
}

// close normally releases the locks first, so that the last connection can checkpoint and delete
// the write-ahead log. While a second library uses the log, the locks must prevent exactly that.
func (g *ofdGuard) close(disconnect func() error) error {
	if mapped, _ := countMappings(g.shm.Name()); mapped > 1 {
		defer g.release()
	} else {
		g.release()
	}
	return disconnect()
}

func (g *ofdGuard) release() {
	descriptors.put(g.shm)
	descriptors.put(g.db)
}

// writeGuard is the guard of a program with one SQLite library. It only holds guardByte during
// transactions, to exclude a process with two libraries that has lost SQLite's write lock.
type writeGuard struct {
	path string   // of the -shm file, which a reconnection can replace
	shm  *os.File // nil between transactions
}

// lock fails only if the byte is locked, because this process is safe without OFD locks.
func (g *writeGuard) lock() error {
	if g.shm, _ = descriptors.take(g.path); g.shm == nil {
		return nil
	}
	if err := setLock(g.shm, unix.F_WRLCK, guardByte, 1); isBusy(err) {
		g.unlock()
		return err
	}
	return nil
}

func (g *writeGuard) check() error { return nil }

func (g *writeGuard) unlock() {
	descriptors.put(g.shm)
	g.shm = nil
}

func (g *writeGuard) close(disconnect func() error) error {
	defer descriptors.closeDeleted()
	return disconnect()
}

// lockHeldError is a conflict over an OFD lock. It has SQLite's code for a locked file.
type lockHeldError struct{}

func (lockHeldError) Error() string { return "database is locked" }
func (lockHeldError) Code() int     { return driver.Busy }

// setLock sets or removes an OFD lock without waiting. A size of 0 extends to the end.
func setLock(f *os.File, kind int16, start, size int64) error {
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: start, Len: size})
	if err == unix.EAGAIN || err == unix.EACCES {
		return lockHeldError{}
	}
	return wrap("lock "+f.Name(), err)
}

// descriptorPool keeps the descriptors of guards open until their files are deleted, because
// closing one would release the POSIX locks of the program's own connections.
type descriptorPool struct {
	mu    sync.Mutex
	inUse map[*os.File]bool
}

var descriptors = descriptorPool{inUse: map[*os.File]bool{}}

// take returns a descriptor of the file that no other guard uses.
func (p *descriptorPool) take(path string) (*os.File, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	want, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	for f, inUse := range p.inUse {
		if inUse || f.Name() != path {
			continue
		}
		if info, err := f.Stat(); err == nil && os.SameFile(info, want) {
			p.inUse[f] = true
			return f, nil
		}
	}
	p.closeDeletedLocked()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		p.inUse[f] = true
	}
	return f, err
}

// closeDeleted closes the unused descriptors of deleted files.
func (p *descriptorPool) closeDeleted() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeDeletedLocked()
}

func (p *descriptorPool) closeDeletedLocked() {
	for f, inUse := range p.inUse {
		if info, err := f.Stat(); !inUse && err == nil && hardLinks(info) == 0 {
			delete(p.inUse, f)
			_ = f.Close() // nothing was written through it
		}
	}
}

// put removes the locks of f, which may be nil, and makes it available again.
func (p *descriptorPool) put(f *os.File) {
	if f == nil {
		return
	}
	_ = setLock(f, unix.F_UNLCK, 0, 0) // unlocking a whole file cannot fail
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inUse[f] = false
}
