package sqlitestore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// Each user has a primary group with the user's id, and is a member of sharedGroup.
const (
	serviceUser = 64001
	monitorUser = 64002
	sharedGroup = 64003
)

func init() { roles["user"] = userRole }

// userRole executes one command for each line of its input, and prints the result or the error.
func userRole(child part, _ func()) error {
	syscall.Umask(0o022)
	ctx := context.Background()
	var (
		b       *sqliteBackend
		loc     location
		release func()
	)

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var err error
		result := "ok"
		switch command, job, _ := strings.Cut(input.Text(), " "); command {
		case "start", "open": // as a service, or as a command
			b = newBackend(storekit.Env{})
			err = b.open(ctx, settings{path: child.path, namespace: defaultNamespace, busy: defaultBusy, noCreate: command == "open"})
		case "claim":
			_, err = b.Claim(ctx, raceClaim(job, child.slot, "a"))
		case "count":
			var a store.JobsAnswer
			a, err = b.Jobs(ctx, store.JobsRequest{Limit: 10})
			result = fmt.Sprint(len(a.Jobs))
		case "close":
			err = b.Close(ctx)
		case "prepare": // the part of open before the first connection
			loc = location{path: child.path, exists: true}
			release, err = loc.avoidCreatingFiles()
		case "connect": // the rest
			var conn *connection
			if conn, err = connect(&loc, "mode=rw"); err == nil {
				err = errors.Join(conn.exec(haveMeta), conn.close())
			}
			release()
		}

		if err != nil {
			result = strings.ReplaceAll(err.Error(), "\n", " ")
		}
		fmt.Println(result)
	}
	return nil
}

// user is a child process with userRole.
type user struct {
	t       *testing.T
	process *proc.Process
}

func (u user) try(command string) string {
	u.t.Helper()
	fmt.Fprintln(u.process.Stdin, command)
	return u.process.Line()
}

func (u user) do(commands ...string) {
	u.t.Helper()
	for _, command := range commands {
		if got := u.try(command); got != "ok" {
			u.t.Fatalf("%s: %s", command, got)
		}
	}
}

func (u user) expectJobs(want int) {
	u.t.Helper()
	if got := u.try("count"); got != fmt.Sprint(want) {
		u.t.Fatalf("the number of jobs = %s, want %d", got, want)
	}
}

// sharedStore is a store with one job, in a directory that two users can write.
type sharedStore struct {
	t                *testing.T
	path             string
	service, monitor user
}

// newSharedStore returns a store whose service is stopped. The monitor can read the file, but not write it.
func newSharedStore(t *testing.T, dirMode os.FileMode) sharedStore {
	if os.Getuid() != 0 {
		t.Skip("only root can start processes of two other users")
	}

	dir, err := os.MkdirTemp("", "shared") // other users cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chown(dir, serviceUser, sharedGroup); err != nil {
		t.Skipf("the users' ids are not available here: %v", err)
	}
	if err := os.Chmod(dir, dirMode); err != nil {
		t.Fatal(err)
	}

	s := sharedStore{t: t, path: filepath.Join(dir, "jobs.db")}
	startAs := func(id, group uint32) user {
		return user{t: t, process: spawn(t, "user", s.path, "u", func(cmd *exec.Cmd) {
			cmd.Path = "/proc/self/exe" // other users cannot enter the directory of the test binary
			cmd.Dir = dir
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: group, Groups: []uint32{sharedGroup}}}
		})}
	}

	// Without the setgid bit, only the service's primary group can give the monitor access to new files.
	serviceGroup := uint32(sharedGroup)
	if dirMode&os.ModeSetgid != 0 {
		serviceGroup = serviceUser
	}
	s.service = startAs(serviceUser, serviceGroup)
	s.monitor = startAs(monitorUser, monitorUser)

	s.service.do("start", "claim first", "close")
	return s
}

func (s sharedStore) expectFiles(want ...string) {
	s.t.Helper()
	entries, err := os.ReadDir(filepath.Dir(s.path))
	if err != nil {
		s.t.Fatal(err)
	}

	var got []string
	for _, entry := range entries {
		got = append(got, entry.Name())
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the directory has %q, want %q", got, want)
	}
}

// createAs creates an empty file that belongs to a user.
func (s sharedStore) createAs(owner int, suffix string) {
	s.t.Helper()
	err := errors.Join(os.WriteFile(s.path+suffix, nil, 0o640), os.Chown(s.path+suffix, owner, sharedGroup))
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestReaderLeavesNoFiles(t *testing.T) {
	cases := map[string]func(s sharedStore){
		"the service is stopped": func(s sharedStore) {
			s.monitor.do("open")
			s.monitor.expectJobs(1)
			s.monitor.do("close")
			s.expectFiles("jobs.db")
		},
		"the service starts and stops while the reader is open": func(s sharedStore) {
			s.monitor.do("open")
			s.service.do("start", "claim second")
			s.monitor.expectJobs(2)
			s.service.do("close")
			s.monitor.expectJobs(2)
			s.service.do("start", "claim third")
			s.monitor.expectJobs(3)
			s.service.do("close")
		},
		"the service stops just before the reader connects": func(s sharedStore) {
			s.service.do("start")
			s.monitor.do("prepare")
			s.service.do("close")
			s.monitor.do("connect")
		},
		"the service has created only its log": func(s sharedStore) {
			s.createAs(serviceUser, "-wal")
			if got := s.monitor.try("open"); !strings.Contains(got, "otherwise start it once") {
				s.t.Errorf("open returned %q, want an error with the remedy", got)
			}
			s.expectFiles("jobs.db", "jobs.db-wal")

			s.service.do("start", "close")
			s.monitor.do("open")
		},
		"the reader tries to write": func(s sharedStore) {
			s.monitor.do("open")
			for _, command := range []string{"claim second", "start"} {
				if got := s.monitor.try(command); !strings.Contains(got, unwritable) {
					s.t.Errorf("%s returned %q, want an error with %q", command, got, unwritable)
				}
			}
			s.expectFiles("jobs.db")
		},
	}

	for dirName, dirMode := range map[string]os.FileMode{"775": 0o775, "2775": 0o775 | os.ModeSetgid} {
		for name, run := range cases {
			t.Run(dirName+"/"+name, func(t *testing.T) {
				s := newSharedStore(t, dirMode)
				run(s)
				s.service.do("start", "claim last")
			})
		}
	}
}

// With the setgid bit, the service can write the files that another user with write access has created.
func TestSecondWriterOpensFirst(t *testing.T) {
	s := newSharedStore(t, 0o775|os.ModeSetgid)
	if err := os.Chmod(s.path, 0o660); err != nil {
		t.Fatal(err)
	}

	s.monitor.do("open", "claim second")
	s.service.do("start", "claim third")
	s.monitor.expectJobs(3)
}

func TestFilesOfAnotherUserAreExplained(t *testing.T) {
	s := newSharedStore(t, 0o775)
	s.createAs(monitorUser, "-wal")
	s.createAs(monitorUser, "-shm")

	want := s.path + "-wal has other permissions than the database"
	if got := s.service.try("start"); !strings.Contains(got, want) {
		t.Errorf("the start returned %q, want an error with %q", got, want)
	}

	for _, suffix := range []string{"-wal", "-shm"} { // the error's remedy
		if err := os.Chown(s.path+suffix, serviceUser, sharedGroup); err != nil {
			t.Fatal(err)
		}
	}
	s.service.do("start", "claim second")
}

// If the database is given to the monitor's group, the service's other files need that group too.
func TestFilesOfAnotherGroupAreExplained(t *testing.T) {
	s := newSharedStore(t, 0o775|os.ModeSetgid)
	dir := filepath.Dir(s.path)
	if err := os.Chmod(dir, 0o775); err != nil {
		t.Fatal(err)
	}
	s.service.do("start")

	want := s.path + "-wal has other permissions than the database"
	if got := s.monitor.try("open"); !strings.Contains(got, want) {
		t.Errorf("open returned %q, want an error with %q", got, want)
	}

	if err := os.Chmod(dir, 0o775|os.ModeSetgid); err != nil {
		t.Fatal(err)
	}
	s.service.do("close", "start")
	s.monitor.do("open")
	s.monitor.expectJobs(1)
}
