package sqlitestore

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func init() { roles["unreadable"] = unreadableRole }

// unreadableRole opens a file that it may not read, and prints the error.
func unreadableRole(child part, _ func()) error {
	err := tryOpenQuietly(child.path)
	if err == nil {
		return fmt.Errorf("%s was opened", child.path)
	}
	fmt.Println(strings.ReplaceAll(err.Error(), "\n", " "))
	return nil
}

// TestUnreadable checks the error for an unreadable file. It uses an unprivileged child process,
// because file permissions do not stop root.
func TestUnreadable(t *testing.T) {
	dir, err := os.MkdirTemp("", "unreadable")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	self, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "test") // a location that any user can execute from
	if err := os.WriteFile(binary, self, 0o755); err != nil {
		t.Fatal(err)
	}

	for name, unreadable := range map[string]string{"file": "jobs.db", "directory": ""} {
		t.Run(name, func(t *testing.T) {
			storeDir := filepath.Join(dir, name)
			if err := os.Mkdir(storeDir, 0o755); err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(storeDir, "jobs.db")
			if err := tryOpen(t, settings{path: path, namespace: "n", busy: defaultBusy}); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(filepath.Join(storeDir, unreadable), 0); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.Chmod(storeDir, 0o755) })

			cmd := exec.Command(binary, path, "x", "1") // TestMain needs a name and a slot, which this role ignores
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), roleEnv+"=unreadable")
			if os.Getuid() == 0 {
				const nobody = 65534
				cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			}

			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), path) || !strings.Contains(string(out), "permission denied") {
				t.Errorf("%v; it said %q; want an error that names the file and the permission", err, out)
			}
		})
	}
}
