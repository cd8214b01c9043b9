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
		return noGuard{}, nil
	}
	return newOFDGuard(path)
}

func newOFDGuard(path string) (guard, error) {
	g := &ofdGuard{}
	var err error
	if g.db, err = descriptors.take(path); err == nil {
		g.shm, err = descriptors.take(path + "-shm")
	}
	if err == nil {
		err = errors.Join(setLock(g.db, unix.F_RDLCK, sharedFirst, sharedSize), setLock(g.shm, unix.F_RDLCK, inUseByte, 1))
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", secondLibrary("the file cannot be protected from the program's other SQLite library"), err)
	} else {
		err = g.checkMappings()
	}
	if err != nil {
		g.release()
		return nil, err
	}
	return g, nil
}

// lock excludes other guarded instances even if SQLite's write lock is lost after check.
func (g *ofdGuard) lock() error { return setLock(g.shm, unix.F_WRLCK, guardByte, 1) }

func (g *ofdGuard) unlock() { _ = setLock(g.shm, unix.F_UNLCK, guardByte, 1) }

func (g *ofdGuard) check() error {
	if err := g.checkMappings(); err != nil {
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

// checkMappings returns an error while a second library has the file open. Each library maps
// the start of the -shm file once, however many connections it has.
func (g *ofdGuard) checkMappings() error {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil // /proc is not mounted; the locks still apply
	}
	name, mapped, deleted := " "+g.shm.Name(), 0, false
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(line, name+"\n") && strings.Contains(line, "s 00000000 ") {
			mapped++
		}
		deleted = deleted || strings.HasSuffix(line, name+" (deleted)\n")
	}
	switch {
	case mapped > 1:
		return secondLibrary("another SQLite library in this process has the file open")
	case mapped == 0 && deleted:
		return secondLibrary("the -shm file was deleted while in use")
	}
	return nil
}

func (g *ofdGuard) release() {
	descriptors.put(g.shm)
	descriptors.put(g.db)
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
		switch info, err := f.Stat(); {
		case inUse || err != nil:
		case os.SameFile(info, want) && f.Name() == path:
			p.inUse[f] = true
			return f, nil
		case hardLinks(info) == 0:
			delete(p.inUse, f)
			_ = f.Close() // nothing was written through it
		}
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		p.inUse[f] = true
	}
	return f, err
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
