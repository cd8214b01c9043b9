package croncmd

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
)

// unsafeInPath matches the characters that a shell might interpret.
var unsafeInPath = regexp.MustCompile(`[^\w./-]`)

// defaultDatabase returns the SQLite file for a crontab that is run without a store. The name
// depends on the crontab's absolute path, so that the jobs of two crontabs cannot collide. Symbolic
// links are not resolved, because deployments often point one link at each new version.
func defaultDatabase(crontabPath string) (string, error) {
	dir, err := storeflags.StateDir()
	if err != nil {
		return "", fmt.Errorf("cannot choose a directory for the default database: %w; set $XDG_STATE_HOME, or give -store", err)
	}
	abs, err := filepath.Abs(crontabPath)
	if err != nil {
		return "", err
	}

	sum := sha256.Sum256([]byte(abs))
	name := unsafeInPath.ReplaceAllString(filepath.Base(abs), "_")
	return filepath.Join(dir, fmt.Sprintf("%.40s-%x.db", name, sum[:6])), nil
}

// createDefaultDatabaseDir is like defaultDatabase, and also creates the file's directory.
func createDefaultDatabaseDir(crontabPath string) (string, error) {
	path, err := defaultDatabase(crontabPath)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", fmt.Errorf("cannot create the directory of the default database: %w; "+
			"set $XDG_STATE_HOME to a writable directory, or give -store", err)
	}
	return path, nil
}
