package storeflags

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// maxListedDatabases bounds the default databases that an error lists.
const maxListedDatabases = 10

// defaultDatabaseName matches the file names that anarchon cron gives its default databases.
var defaultDatabaseName = regexp.MustCompile(`-[0-9a-f]{12}\.db$`)

// StateDir returns the directory in which anarchon cron keeps a database when no store is given.
func StateDir() (string, error) {
	if dirs := filepath.SplitList(os.Getenv("STATE_DIRECTORY")); len(dirs) > 0 && filepath.IsAbs(dirs[0]) { // set by systemd
		return dirs[0], nil
	}
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "anarchon"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "state", "anarchon"), err
}

// storeFlag returns the flag that points a command at an SQLite file, quoted for a shell.
func storeFlag(path string) string { return "-store sqlite:" + textutil.ShellWord(path) }

// DatabaseFlags returns the flags that point a command at an SQLite file and at the namespace that
// the user has requested, quoted for a shell.
func (f *Flags) DatabaseFlags(path string) string {
	if name := f.RequestedNamespace(); name != "" {
		return storeFlag(path) + " -namespace " + textutil.ShellWord(name)
	}
	return storeFlag(path)
}

// defaultDatabasesHint returns lines that name the default databases of anarchon cron, or "" if
// there are none. A command does not open one by itself, because a script whose ANARCHON_STORE is
// missing would then check or pause the wrong store, and succeed.
func defaultDatabasesHint() string {
	dir, err := StateDir()
	if err != nil {
		return ""
	}

	entries, _ := os.ReadDir(dir) // the hint is optional
	var flags []string
	for _, entry := range entries {
		if defaultDatabaseName.MatchString(entry.Name()) {
			flags = append(flags, storeFlag(filepath.Join(dir, entry.Name())))
		}
	}

	if len(flags) == 0 {
		return ""
	}
	if len(flags) > maxListedDatabases {
		flags = append(flags[:maxListedDatabases], "…")
	}
	return "\nfor a crontab that anarchon cron runs on this host without a store, add its flag:\n  " + strings.Join(flags, "\n  ")
}
