//go:build linux || darwin

package sqlitestore

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
)

// The test is not parallel, because the umask belongs to the process.
func TestFileModes(t *testing.T) {
	for _, test := range []struct {
		name           string
		umask          int
		existing, want fs.FileMode // existing is 0 for a new file
	}{
		{"usual umask", 0o022, 0, 0o640},
		{"strict umask", 0o077, 0, 0o600},
		{"shared by a group", 0o002, 0, 0o660},
		{"no umask", 0, 0, 0o660},
		{"existing file", 0o022, 0o664, 0o664},
	} {
		t.Run(test.name, func(t *testing.T) {
			set := testSettings(t)
			defer syscall.Umask(syscall.Umask(0))
			if test.existing != 0 {
				if err := os.WriteFile(set.path, nil, test.existing); err != nil {
					t.Fatal(err)
				}
			}

			syscall.Umask(test.umask)
			open(t, set)

			for _, suffix := range []string{"", "-wal", "-shm"} {
				info, err := os.Stat(set.path + suffix)
				if err != nil {
					t.Fatal(err)
				}
				if got := info.Mode().Perm(); got != test.want {
					t.Errorf("%s has the mode %o, want %o", info.Name(), got, test.want)
				}
			}
		})
	}
}
