package sqlitestore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// location is where the database is, as found at the start.
type location struct {
	path     string // absolute, links resolved: what SQLite names its side files after
	exists   bool
	frozen   time.Time // not zero: it is read as a file that has not changed since; see freeze
	kind     filesystem
	warnings []string
}

// locate checks the path before SQLite sees it, because SQLite says no more
// than "unable to open database file". It never opens the file: on POSIX
// systems closing it would drop the locks of every other handle of this process.
func locate(path string, fsType func(dir string) (filesystem, error)) (location, error) {
	switch {
	case strings.ContainsRune(path, 0):
		return location{}, badPath(path, "holds a NUL byte", "name a file")
	case path == ":memory:" || strings.HasPrefix(path, "file:"):
		return location{}, badPath(path, "is not the name of a file", "name a plain file: instances share it, and its settings are this plugin's to choose")
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return location{}, badPath(path, err.Error(), "use an absolute path")
	}
	l := location{}
	if l.path, err = followLinks(abs); err != nil {
		return location{}, err
	}
	if err := l.checkFile(); err != nil {
		return location{}, err
	}
	l.kind, err = fsType(filepath.Dir(l.path))
	if err != nil {
		l.warnings = append(l.warnings, fmt.Sprintf("the file system under %s could not be told: %v; make sure that it is no network file system", l.path, err))
		return l, nil
	}
	warning, err := l.kind.judge(l.path)
	if warning != "" {
		l.warnings = append(l.warnings, warning)
	}
	return l, err
}

// followLinks finds the file that SQLite will open and name its side files after,
// also where it is not there yet.
func followLinks(path string) (string, error) {
	const most = 40 // as Linux
	for range most {
		dir, err := checkDir(filepath.Dir(path))
		if err != nil {
			return "", err
		}
		path = filepath.Join(dir, filepath.Base(path))
		target, err := os.Readlink(path)
		if err != nil {
			return path, nil // no link
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(dir, target)
		}
		path = target
	}
	return "", badPath(path, "leads through too many links", "name the file itself")
}

func checkDir(dir string) (string, error) {
	bad := func(what, remedy string) (string, error) {
		return "", fmt.Errorf("%w: sqlite: the directory %q of path %s; %s", store.ErrInvalid, dir, what, remedy)
	}
	resolved, err := filepath.EvalSymlinks(dir)
	info, statErr := os.Stat(dir)
	switch err = cmp.Or(err, statErr); {
	case errors.Is(err, fs.ErrNotExist):
		return bad("does not exist", "make it: a mistyped path must not become an empty database")
	case err != nil:
		return bad("can't be entered: "+err.Error(), "name a file in a directory that this user can enter")
	case !info.IsDir():
		return bad("is not a directory", "name a file in a directory")
	}
	return resolved, nil
}

func (l *location) checkFile() error {
	info, err := os.Stat(l.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return badPath(l.path, err.Error(), "name a file that this user can read and write")
	case !info.Mode().IsRegular():
		return badPath(l.path, "is not a regular file ("+info.Mode().Type().String()+")", "name a file")
	}
	if err := readable(l.path); err != nil {
		return badPath(l.path, "can't be read: "+err.Error(), "name a file that this user can read and write")
	}
	if isMountPoint(l.path) {
		return badPath(l.path, "is mounted by itself, without the -wal and -shm files beside it: instances that use it elsewhere would be granted the same slots", "mount the folder that holds it")
	}
	l.exists = true
	if n := hardLinks(info); n > 1 {
		l.warnings = append(l.warnings, fmt.Sprintf("%s has %d names (hard links); an instance that opens it by another one is granted the same slots, and damages it: remove the other names", l.path, n))
	}
	return nil
}

// uri is the name that SQLite opens. Query parameters follow it.
func (l *location) uri(params string) string {
	u := url.URL{Scheme: "file", Path: filepath.ToSlash(l.path)}
	if !strings.HasPrefix(u.Path, "/") {
		u.Path = "/" + u.Path // file:///C:/…
	}
	if !l.frozen.IsZero() {
		params += "&immutable=1"
	}
	return u.String() + "?" + params
}

// hasWAL reports whether a write-ahead log lies beside the file: somebody has
// it open, or crashed.
func (l *location) hasWAL() bool {
	_, err := os.Stat(l.path + "-wal")
	return err == nil
}

func badPath(path, what, remedy string) error {
	return fmt.Errorf("%w: sqlite: path %q %s; %s", store.ErrInvalid, path, what, remedy)
}

// To read a file SQLite makes others beside it, for the locks. Where it can't, on a
// read-only mount or in a folder of another user, a file that nobody has open can still be
// read as one that does not change. Only who looks gets it so.

// freeze prepares for that if err says so, and tells if it did.
func (l *location) freeze(err error) bool {
	if !slices.Contains([]int{driver.CantOpen, driver.ReadOnly, driver.Perm}, codeOf(err)) || l.hasWAL() {
		return false
	}
	info, err := os.Stat(l.path)
	if err == nil {
		l.frozen = info.ModTime()
	}
	return err == nil
}

// checkFrozen refuses a recall of a file that changes after all: SQLite would mix old pages
// with new ones.
func (l *location) checkFrozen() error {
	if l.frozen.IsZero() {
		return nil
	}
	if info, err := os.Stat(l.path); err == nil && info.ModTime().Equal(l.frozen) && !l.hasWAL() {
		return nil
	}
	return fmt.Errorf("%w: sqlite: %s is in use again, and was opened as a file that nobody writes; open it again", store.ErrNotApplied, l.path)
}
