//go:build unix

package crontab

import (
	"os"
	"testing"
	"time"
)

func TestRootIsWarnedOfWritableFile(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gets the warning")
	}

	writeDirectory(t, map[string]string{"crontab": "@daily true\n"})
	for _, c := range []struct {
		mode            os.FileMode
		owner, warnings int
	}{
		{0o644, 0, 0},
		{0o664, 0, 1},
		{0o646, 0, 1},
		{0o600, 54321, 1},
	} {
		must(t, os.Chmod("crontab", c.mode))
		must(t, os.Chown("crontab", c.owner, -1))

		f, err := Load("crontab", Options{Zone: time.UTC})
		must(t, err)
		if len(f.Warnings) != c.warnings {
			t.Errorf("mode %v, owner %d: warnings = %q, want %d", c.mode, c.owner, f.Warnings, c.warnings)
		}
		if len(f.Jobs) != 1 {
			t.Errorf("mode %v, owner %d: got %d jobs, want 1", c.mode, c.owner, len(f.Jobs))
		}
	}
}

func TestRootRefusesToRunWorldWritableFile(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root refuses the file")
	}

	writeDirectory(t, map[string]string{"crontab": "@daily true\n"})
	must(t, os.Symlink("crontab", "link"))
	for name, c := range map[string]struct {
		mode      os.FileMode
		owner     int
		isRefused bool
	}{
		"root's file":               {0o644, 0, false},
		"a user's bind mount":       {0o644, 54321, false},
		"a checkout with umask 002": {0o664, 54321, false},
		"writable by all":           {0o666, 0, true},
	} {
		must(t, os.Chmod("crontab", c.mode))
		must(t, os.Chown("crontab", c.owner, c.owner))
		for _, path := range []string{"crontab", "link"} {
			err := CheckWorldWritable(path)
			if (err != nil) != c.isRefused {
				t.Errorf("%s, as %s: error = %v, want a refusal: %t", name, path, err, c.isRefused)
			}
		}
	}

	must(t, os.Chmod("crontab", 0o666))
	refused := TakeSnapshot("crontab")
	must(t, os.Chmod("crontab", 0o644))
	if TakeSnapshot("crontab") == refused {
		t.Error("the snapshot did not change when the mode was repaired")
	}
}
