package sqlitestore

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// roleEnv is the environment variable that makes the test binary run one of roles as a child
// process, instead of the tests.
const roleEnv = "SQLITESTORE_TEST_ROLE"

// role is the main function of a child process. It calls ready to wait for the other children, and
// prints its results as lines.
type role func(me part, ready func()) error

// part holds the parameters of a child process.
type part struct {
	path string // the file
	name string // the child's name
	slot int64  // the first slot, close to the current time
}

var roles = map[string]role{"open": openRole}

// openAs opens the file in a child.
func openAs(path string) (*sqliteBackend, error) {
	b := newBackend(storekit.Env{Logger: slog.New(slog.DiscardHandler)})
	return b, b.open(context.Background(), settings{path: path, namespace: defaultNamespace, busy: time.Minute})
}

func openRole(child part, ready func()) error {
	ready()
	b, err := openAs(child.path)
	if err != nil {
		return err
	}
	fmt.Println("open")
	return b.Close(context.Background())
}

func TestMain(m *testing.M) {
	name := os.Getenv(roleEnv)
	if name == "" {
		goleak.VerifyTestMain(m)
		return
	}

	me := part{path: os.Args[1], name: os.Args[2]}
	if _, err := fmt.Sscan(os.Args[3], &me.slot); err != nil {
		panic(err)
	}

	err := roles[name](me, func() {
		fmt.Println("ready")
		_, _ = io.ReadAll(os.Stdin) // until the parent closes it
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// startSlot is the same in all processes of a run.
var startSlot = time.Now().UnixMilli()

// spawn starts a child process, which is killed when the test ends.
func spawn(t testing.TB, role, path, name string, change ...func(*exec.Cmd)) *proc.Process {
	t.Helper()
	cmd := exec.Command(os.Args[0], path, name, fmt.Sprint(startSlot))
	cmd.Env = append(os.Environ(), roleEnv+"="+role)
	for _, f := range change {
		f(cmd)
	}
	return proc.Start(t, cmd)
}

// spawnAll starts child processes and releases them simultaneously.
func spawnAll(t testing.TB, n int, role, path string) []*proc.Process {
	t.Helper()
	var all []*proc.Process
	for i := range n {
		all = append(all, spawn(t, role, path, fmt.Sprint("p", i)))
	}

	for _, c := range all {
		c.Expect("ready")
	}
	for _, c := range all {
		c.Stdin.Close()
	}
	return all
}
