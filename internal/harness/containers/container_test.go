package containers

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// start starts Redis, the smallest of the test servers.
func start(t *testing.T) *Container { return startIn(t, nil) }

func startIn(t *testing.T, n *Network) *Container {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: the test needs a server in a container")
	}
	NeedImage(t, "redis-8.8")

	c, err := Start(t.Context(), Spec{
		Network: n,
		Image:   "redis-8.8",
		Command: []string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"},
		Port:    6379,
		Ready:   "Ready to accept connections",
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})
	return c
}

// sendCommand sends a command and returns the first line of the response.
func sendCommand(c *Container, command string, timeout time.Duration) (string, error) {
	conn, err := net.DialTimeout("tcp", c.Addr(), timeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()

	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintf(conn, "%s\r\n", command); err != nil {
		return "", err
	}

	line, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(line), err
}

func TestServerKeepsItsAddressAndData(t *testing.T) {
	c := start(t)
	if got, err := sendCommand(c, "SET k v", 5*time.Second); err != nil || got != "+OK" {
		t.Fatalf("SET returned %q, %v; want +OK", got, err)
	}

	addr := c.Addr()
	if err := c.Kill(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if got, err := sendCommand(c, "PING", time.Second); err == nil {
		t.Errorf("a killed server responded with %q", got)
	}

	if err := c.Again(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if c.Addr() != addr {
		t.Errorf("the restart changed the address from %s to %s", addr, c.Addr())
	}
	if got, err := sendCommand(c, "EXISTS k", 5*time.Second); err != nil || got != ":1" {
		t.Errorf("after the restart EXISTS returned %q, %v; want :1", got, err)
	}
}

// TestOwnNetwork checks that a restarted server keeps its address, even if another container
// started in the meantime.
func TestOwnNetwork(t *testing.T) {
	Need(t)
	n, err := NewNetwork(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() {
		if err := n.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})

	c := startIn(t, n)
	before, err := c.IP(t.Context())
	if err != nil || before == "" {
		t.Fatalf("IP() = %q, %v", before, err)
	}

	if err := c.Kill(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	start(t) // in a shared network, this container could take the address
	if err := c.Again(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	if after, err := c.IP(t.Context()); err != nil || after != before {
		t.Errorf("IP address before the restart %s, after it %s, error %v; want no change", before, after, err)
	}
}

func TestExec(t *testing.T) {
	c := start(t)
	if got, err := c.Exec(t.Context(), "echo", "as it is"); err != nil || got != "as it is\n" {
		t.Errorf("Exec(echo) = %q, %v; want the echoed text", got, err)
	}

	got, err := c.Exec(t.Context(), "sh", "-c", "echo out; echo err >&2; exit 3")
	if err == nil || !strings.Contains(err.Error(), "exit code 3: out\nerr") {
		t.Errorf("Exec = %q, %v; want an error with the exit code and the output", got, err)
	}
}

func TestPausedServerDoesNotAnswer(t *testing.T) {
	c := start(t)
	if err := c.Pause(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if got, err := sendCommand(c, "PING", 300*time.Millisecond); err == nil {
		t.Errorf("a paused server responded with %q", got)
	}

	if err := c.Resume(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if got, err := sendCommand(c, "PING", 5*time.Second); err != nil || got != "+PONG" {
		t.Errorf("PING after Resume returned %q, %v; want +PONG", got, err)
	}
}

// TestSweepRemovesWhatDeadOwnersLeft checks that concurrent sweeps remove the container of a killed
// process and keep those of live processes.
func TestSweepRemovesWhatDeadOwnersLeft(t *testing.T) {
	c := start(t)

	// Keep the owner alive until its container exists, or a concurrent test run could sweep the
	// container during its creation.
	owner := exec.CommandContext(t.Context(), "sleep", "600")
	if err := owner.Start(); err != nil {
		t.Fatal(err)
	}

	e, err := testcontainers.NewDockerClientWithOpts(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer e.Close()
	ref := images.Reference("redis-8.8")

	labels := ownLabels()
	labels[ownerLabel] = strconv.Itoa(owner.Process.Pid)
	orphan, err := testcontainers.GenericContainer(t.Context(), testcontainers.GenericContainerRequest{
		ContainerRequest: testcontainers.ContainerRequest{Image: ref, Labels: labels},
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	_ = owner.Process.Kill()
	_ = owner.Wait()

	var runs sync.WaitGroup
	for range 4 {
		runs.Go(func() {
			if err := Sweep(t.Context()); err != nil {
				testerr.Error(t, err)
			}
		})
	}
	runs.Wait()

	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) { // a concurrent test run may still be removing it
		_, err := e.ContainerInspect(t.Context(), orphan.GetContainerID(), client.ContainerInspectOptions{})
		if errdefs.IsNotFound(err) {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("Sweep did not remove the container of an exited process: %v", err)
		}
	}

	if got, err := sendCommand(c, "PING", 5*time.Second); err != nil || got != "+PONG" {
		t.Errorf("PING to the container of a live process returned %q, %v; want +PONG", got, err)
	}
}

// TestIsAbandoned checks that a container is abandoned when its owner has exited, and that process
// ids from another machine or PID namespace are ignored.
func TestIsAbandoned(t *testing.T) {
	dead := exec.Command("true")
	if err := dead.Run(); err != nil {
		t.Fatal(err)
	}
	deadPID := strconv.Itoa(dead.Process.Pid)

	for _, tt := range []struct {
		what         string
		owner, scope string
		age          time.Duration
		want         bool
	}{
		{"of this process", strconv.Itoa(os.Getpid()), pidScope(), time.Hour, false},
		{"of an exited process", deadPID, pidScope(), time.Second, true},
		{"of a process in another PID namespace", deadPID, "boot pid:[1]", maxForeignAge, false},
		{"in another PID namespace and older than maxForeignAge", deadPID, "boot pid:[1]", maxForeignAge + 1, true},
		{"without a PID namespace label", deadPID, "", time.Hour, false},
	} {
		if got := isAbandoned(map[string]string{ownerLabel: tt.owner, scopeLabel: tt.scope}, tt.age); got != tt.want {
			t.Errorf("container %s: isAbandoned = %t, want %t", tt.what, got, tt.want)
		}
	}
}

// TestNoEngine checks that without an engine a test is skipped with instructions, or fails on CI.
func TestNoEngine(t *testing.T) {
	if os.Getenv("NO_ENGINE") != "" { // this is the child process that the loop below starts
		start(t)
		return
	}

	for ci, want := range map[string]string{"": "--- SKIP: TestNoEngine", "true": "--- FAIL: TestNoEngine"} {
		child := exec.Command(os.Args[0], "-test.run=^TestNoEngine$", "-test.v")
		child.Env = append(os.Environ(), "NO_ENGINE=1", "CI="+ci, "DOCKER_HOST=unix:///nowhere.sock")
		out, _ := child.CombinedOutput()
		if !strings.Contains(string(out), want) || !strings.Contains(string(out), "start Docker") {
			t.Errorf("CI=%s: %s\nwant %s and a remedy", ci, out, want)
		}
	}
}

func TestErrorsSayWhatToDo(t *testing.T) {
	if _, err := Start(t.Context(), Spec{}); err == nil {
		t.Error("a container without an image was started")
	}

	Need(t)
	_, err := Start(t.Context(), Spec{Image: "no-such-server-1.0", Port: 1})
	// The exact text shows that the name was not pulled, which would add the registry's error.
	const want = "the container engine has no image anarchon/no-such-server-1.0:local; " +
		"in a clone of anarchon, run: make images IMAGES='no-such-server-1.0'"
	if err == nil || err.Error() != want {
		t.Errorf("starting a missing image returned %v, want %s", err, want)
	}
}

func TestReference(t *testing.T) {
	t.Setenv("ANARCHON_IMAGE_REDIS_8_8", "mine/redis:8.8.1")
	os.Unsetenv("ANARCHON_IMAGE_REDIS_7_0")
	for image, want := range map[string]string{
		"redis-8.8": "mine/redis:8.8.1",
		"redis-7.0": "anarchon/redis-7.0:local",
		"redis:8":   "redis:8",
		"a.b/c":     "a.b/c",
	} {
		if got := images.Reference(image); got != want {
			t.Errorf("%s is %q, want %q", image, got, want)
		}
	}
}
