package sqlitestore

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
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

var roles = map[string]role{
	"open":  openRole,
	"slots": slotsRole,
	"batch": batchRole,
	"load":  loadRole,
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

// child is a process that plays a role.
type child struct {
	t     testing.TB
	cmd   *exec.Cmd
	start io.Closer
	lines chan string // what it prints; closed at its end
	err   strings.Builder
}

// startSlot is the same in all processes of a run.
var startSlot = time.Now().UnixMilli()

// spawn starts a child process, which is killed when the test ends.
func spawn(t testing.TB, role, path, name string, change ...func(*exec.Cmd)) *child {
	t.Helper()
	c := &child{t: t, cmd: exec.Command(os.Args[0], path, name, fmt.Sprint(startSlot)), lines: make(chan string, 1024)}
	c.cmd.Env = append(os.Environ(), roleEnv+"="+role)
	c.cmd.Stderr = &c.err
	for _, f := range change {
		f(c.cmd)
	}
	stdin, err1 := c.cmd.StdinPipe()
	stdout, err2 := c.cmd.StdoutPipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	c.start = stdin
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(c.lines)
		for s := bufio.NewScanner(stdout); s.Scan(); {
			c.lines <- s.Text()
		}
	}()
	t.Cleanup(func() {
		if c.cmd.ProcessState == nil {
			c.kill()
		}
	})
	return c
}

// spawnAll starts child processes and releases them simultaneously.
func spawnAll(t testing.TB, n int, role, path string) []*child {
	t.Helper()
	var all []*child
	for i := range n {
		all = append(all, spawn(t, role, path, fmt.Sprint("p", i)))
	}
	for _, c := range all {
		c.expect("ready")
	}
	for _, c := range all {
		c.start.Close()
	}
	return all
}

func (c *child) expect(want string) {
	c.t.Helper()
	if got := c.line(); got != want {
		c.t.Fatalf("child printed %q; want %q", got, want)
	}
}

// line returns the child's next line of output. Its timeout allows for a loaded machine.
func (c *child) line() string {
	c.t.Helper()
	select {
	case line, ok := <-c.lines:
		if !ok {
			c.t.Fatalf("child ended early: %v: %s", c.cmd.Wait(), c.err.String())
		}
		return line
	case <-time.After(time.Minute):
		c.t.Fatal("child printed nothing for a minute")
		return ""
	}
}

// rest returns the child's remaining output, and checks that the child exits successfully.
func (c *child) rest() []string {
	c.t.Helper()
	var all []string
	for line := range c.lines {
		all = append(all, line)
	}
	if err := c.cmd.Wait(); err != nil {
		c.t.Fatalf("child: %v: %s", err, c.err.String())
	}
	return all
}

// kill sends SIGKILL. Output printed before that remains available in lines.
func (c *child) kill() {
	_ = c.cmd.Process.Kill()
	go func() { // drain the output, so that a full pipe cannot block Wait
		for range c.lines {
		}
	}()
	_ = c.cmd.Wait()
}
