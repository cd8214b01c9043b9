package sqlitestore

import (
	"errors"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// lockHeldError is a conflict over a lock of a guard. It has SQLite's code for a locked file.
type lockHeldError struct{}

func (lockHeldError) Error() string { return "database is locked" }
func (lockHeldError) Code() int     { return driver.Busy }

// fcntlFlock is replaced in tests.
var fcntlFlock = unix.FcntlFlock

// setLock sets or removes an OFD lock without waiting. A size of 0 extends to the end.
func setLock(f *os.File, kind int16, start, size int64) error {
	lock := unix.Flock_t{Type: kind, Start: start, Len: size}
	return lockError(f, fcntlFlock(f.Fd(), unix.F_OFD_SETLK, &lock))
}

// setProcessLock sets, converts or removes this process's POSIX lock on one byte without waiting.
func setProcessLock(f *os.File, kind int16, offset int64) error {
	lock := unix.Flock_t{Type: kind, Start: offset, Len: 1}
	return lockError(f, fcntlFlock(f.Fd(), unix.F_SETLK, &lock))
}

// findLock returns the start of a lock in the range, other than the OFD locks of f.
func findLock(f *os.File, start, size int64) (offset int64, found bool, err error) {
	holder := unix.Flock_t{Type: unix.F_WRLCK, Start: start, Len: size}
	err = fcntlFlock(f.Fd(), unix.F_OFD_GETLK, &holder)
	found = err == nil && holder.Type != unix.F_UNLCK
	return holder.Start, found, lockError(f, err)
}

func lockError(f *os.File, err error) error {
	if err == unix.EAGAIN || err == unix.EACCES {
		return lockHeldError{}
	}
	return wrap("lock "+f.Name(), err)
}

// lacksOFDLocks reports whether err shows that the kernel or a sandbox does not offer OFD locks.
func lacksOFDLocks(err error) bool {
	errno, _ := errors.AsType[unix.Errno](err)
	switch errno {
	case unix.EINVAL, unix.ENOSYS, unix.EOPNOTSUPP, unix.EPERM:
		return true
	}
	return false
}

// descriptorPool keeps the descriptors of guards open while their files are locked, because
// closing one would release the POSIX locks of the program's own connections.
type descriptorPool struct {
	mu    sync.Mutex
	inUse map[*os.File]bool
}

var descriptors = descriptorPool{inUse: map[*os.File]bool{}}

// take returns a descriptor of the file that no other guard uses. If it has to open the file, it
// uses flag. A read-only descriptor stays open until its file is deleted, because closeUnused cannot lock it.
func (p *descriptorPool) take(path string, flag int) (*os.File, error) {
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

	f, err := os.OpenFile(path, flag, 0)
	if err == nil {
		p.inUse[f] = true
	}
	return f, err
}

// closeUnused closes the descriptors that no guard uses, unless any process has a lock on the file.
// It proves that with a write lock on the whole file, which the close releases last.
func (p *descriptorPool) closeUnused() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for f, inUse := range p.inUse {
		if inUse {
			continue
		}
		if isDeleted(f) || setLock(f, unix.F_WRLCK, 0, 0) == nil {
			delete(p.inUse, f)
			_ = f.Close() // nothing was written through it
		}
	}
}

func isDeleted(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && hardLinks(info) == 0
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
