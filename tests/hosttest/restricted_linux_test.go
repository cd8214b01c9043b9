package hosttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// sandbox describes the restricted environment in which a service opens its plugin.
type sandbox struct {
	Mounts []mount  // mounted in a private mount namespace
	Env    []string // the service's complete environment
	UID    int
	Path   string // the plugin's file; empty means the embedded plugin
}

type mount struct {
	At, Type string
	Flags    uintptr
	Data     string
}

const volume = "/mnt" // holds the database

var (
	private      = mount{At: "/", Flags: unix.MS_REC | unix.MS_PRIVATE}
	readOnlyRoot = mount{At: "/", Flags: unix.MS_REMOUNT | unix.MS_BIND | unix.MS_RDONLY}
	data         = mount{At: volume, Type: "tmpfs", Flags: unix.MS_NOEXEC | unix.MS_NOSUID, Data: "mode=0777"}
	noTmp        = mount{At: "/tmp", Type: "tmpfs", Flags: unix.MS_RDONLY, Data: ""}
	noShm        = mount{At: "/dev/shm", Type: "tmpfs", Flags: unix.MS_RDONLY, Data: ""}
	noexecTmp    = mount{At: "/tmp", Type: "tmpfs", Flags: unix.MS_NOEXEC, Data: "mode=1777"}
	fullTmp      = mount{At: "/tmp", Type: "tmpfs", Flags: 0, Data: "mode=1777,nr_inodes=1"} // /tmp itself takes the only inode
	almostFull   = mount{At: "/tmp", Type: "tmpfs", Flags: 0, Data: "mode=1777,nr_inodes=2"} // room for a directory, but not its socket
)

func init() {
	// The outer process sets up the sandbox, and the inner process runs in it.
	roles["make a world"] = func(args []string) int {
		var box sandbox
		if err := json.Unmarshal([]byte(args[0]), &box); err != nil {
			return fail(err)
		}

		for _, m := range append([]mount{private}, box.Mounts...) {
			if err := unix.Mount("none", m.At, m.Type, m.Flags, m.Data); err != nil {
				return fail(fmt.Errorf("mount %+v: %w", m, err))
			}
		}

		inner := exec.Command("/proc/self/exe", args[0])
		inner.Env = append(box.Env, envRole+"=live in a world")
		inner.Stdout = os.Stdout
		inner.Stderr = os.Stderr
		inner.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(box.UID), Gid: uint32(box.UID)}}
		return fail(inner.Run())
	}

	roles["live in a world"] = func(args []string) int {
		var box sandbox
		if err := json.Unmarshal([]byte(args[0]), &box); err != nil {
			return fail(err)
		}
		return fail(box.runService())
	}
}

func fail(err error) int {
	if err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

// runService opens the plugin, runs a job and closes the plugin, as a service does.
func (box sandbox) runService() error {
	if box.Path != "" { // copy this program to the plugin's path
		if err := copyFile("/proc/self/exe", box.Path); err != nil {
			return err
		}
	}
	if strings.HasPrefix(os.TempDir(), volume) {
		if err := os.MkdirAll(os.TempDir(), 0o755); err != nil {
			return err
		}
	}

	p := sqlite(filepath.Join(volume, "jobs.db"))
	p.Path = box.Path
	ctx := context.Background()
	c, err := storekit.Open(ctx, p)
	if err != nil {
		return err
	}

	a, err := c.Claim(ctx, store.ClaimRequest{
		Job: "a", Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "me", Reason: store.ReasonScheduled,
		Lease: time.Minute, MaxEarly: time.Minute, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 1, HistorySize: 1,
	})
	if err == nil && a.Verdict != store.VerdictWon {
		err = fmt.Errorf("the claim was answered %v", a.Verdict)
	}
	return errors.Join(err, c.Close())
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()

	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// A service can open its plugin as long as one directory is writable. Otherwise the error says what
// is missing.
func TestRestrictedSurroundings(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting and switching users require root")
	}
	if _, err := os.Stat(volume); err != nil {
		t.Skip(err)
	}

	long := filepath.Join(volume, strings.Repeat("d", 100))
	for _, test := range []struct {
		name string
		sandbox
		want []string // expected in the error; empty if Open must succeed
	}{
		{"no environment at all", sandbox{}, nil},
		{"no HOME", sandbox{Env: []string{"PATH=/usr/bin:/bin"}}, nil},
		{"read-only root, systemd's directory",
			sandbox{Mounts: []mount{readOnlyRoot, noTmp}, Env: []string{"RUNTIME_DIRECTORY=" + volume + ":/run/other"}}, nil},
		{"read-only root, the user's directory", sandbox{Mounts: []mount{readOnlyRoot, noTmp}, Env: []string{"XDG_RUNTIME_DIR=" + volume}}, nil},
		{"read-only root, TMPDIR", sandbox{Mounts: []mount{readOnlyRoot, noTmp}, Env: []string{"TMPDIR=" + volume}}, nil},
		{"read-only root, as in a container", sandbox{Mounts: []mount{readOnlyRoot, noTmp}}, nil},
		{"read-only root, and nothing else", sandbox{Mounts: []mount{readOnlyRoot, noTmp, noShm}},
			[]string{"no directory for the plugin's socket", "set TMPDIR", "/tmp/", "read-only file system"}},
		{"noexec /tmp", sandbox{Mounts: []mount{noexecTmp}}, nil},
		{"the plugin's file on noexec", sandbox{Path: volume + "/anarchon-plugin-sqlite"}, []string{"permission denied", "noexec"}},
		{"full /tmp, another directory", sandbox{Mounts: []mount{fullTmp}, Env: []string{"XDG_RUNTIME_DIR=" + volume}}, nil},
		{"full /tmp", sandbox{Mounts: []mount{fullTmp, noShm}}, []string{"no space left on device", "set TMPDIR"}},
		{"a /tmp that fills up in between", sandbox{Mounts: []mount{almostFull}}, []string{"no space left on device"}},
		{"a directory that is not there", sandbox{Env: []string{"RUNTIME_DIRECTORY=/run/not/there", "TMPDIR=/not/there/either"}}, nil},
		{"long TMPDIR", sandbox{Env: []string{"TMPDIR=" + long}}, nil},
		{"long TMPDIR, and nothing else", sandbox{Mounts: []mount{noTmp, noShm}, Env: []string{"TMPDIR=" + long}},
			[]string{"the maximum is 103", "set TMPDIR to a writable directory"}},
		{"another user", sandbox{UID: 65534}, nil},
		{"another user, root's directory", sandbox{UID: 65534, Env: []string{"XDG_RUNTIME_DIR=/root"}}, nil},
		{"all at once", sandbox{UID: 65534, Mounts: []mount{readOnlyRoot, noexecTmp}}, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			box := test.sandbox
			box.Mounts = append([]mount{data}, box.Mounts...)
			output, err := box.run(t)

			switch {
			case len(test.want) == 0 && err != nil:
				t.Errorf("the service failed: %v: %s", err, output)
			case len(test.want) > 0 && err == nil:
				t.Errorf("the service succeeded; want an error with %q", test.want)
			}
			for _, want := range test.want {
				if !strings.Contains(output, want) {
					t.Errorf("the service printed %q; want %q in it", output, want)
				}
			}
		})
	}
}

func (box sandbox) run(t *testing.T) (string, error) {
	t.Helper()
	text, err := json.Marshal(box)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	outer := exec.Command(self, string(text))
	outer.Env = []string{envRole + "=make a world"}
	outer.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	output, err := outer.CombinedOutput()
	if errors.Is(err, syscall.EPERM) || strings.Contains(string(output), "mount {") {
		t.Skipf("cannot mount on this machine: %v %s", err, output)
	}
	return string(output), err
}
