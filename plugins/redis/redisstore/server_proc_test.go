package redisstore

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// envURL is the environment variable with the URL of a running server, for tests that do not start
// their own.
const envURL = "ANARCHON_TEST_REDIS_URL"

// serverHost is the container in which all test servers run as processes, so that they can reach
// each other and a test can kill or freeze one. Tests connect to the container's IP address, which
// works on Linux and bypasses the engine's proxy. The shared server is on port 6379.
var serverHost struct {
	once  sync.Once
	c     *containers.Container
	ip    string
	err   error
	ports atomic.Int64 // number of ports handed out by nextServerPort
}

func openServerHost(t testing.TB) {
	t.Helper()
	containertest.Need(t, containertest.Redis().Image)
	serverHost.once.Do(func() {
		serverHost.c, serverHost.err = containers.Start(bg, containertest.Redis("--save", "", "--appendonly", "no"))
		if serverHost.err == nil {
			serverHost.ip, serverHost.err = serverHost.c.IP(bg)
		}
	})
	if serverHost.err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", serverHost.err)
	}
}

// closeServerHost stops all servers.
func closeServerHost() error {
	if serverHost.c == nil {
		return nil
	}
	return serverHost.c.Remove()
}

// runInContainer runs a shell command in the container, with args as $1 and so on.
func runInContainer(line string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(bg, waitLimit)
	defer cancel()
	return serverHost.c.Exec(ctx, append([]string{"sh", "-ec", line, "sh"}, args...)...)
}

// writeContainerFile writes text to a file in the container and returns its path.
func writeContainerFile(t testing.TB, text string) string {
	t.Helper()
	openServerHost(t)
	path := fmt.Sprintf("/tmp/file-%d", nextServerPort())
	if _, err := runInContainer(`printf %s "$2" >"$1"`, path, text); err != nil {
		t.Fatal(err)
	}
	return path
}

// nextServerPort returns an unused port in the container.
func nextServerPort() int { return 7000 + int(serverHost.ports.Add(1)) }

// sharedURL returns the URL of the shared server, on which each test uses its own namespace.
func sharedURL(t testing.TB) string {
	t.Helper()
	if url := os.Getenv(envURL); url != "" {
		return url
	}
	openServerHost(t)
	return "redis://" + net.JoinHostPort(serverHost.ip, "6379")
}

// proc is a server process that belongs to one test.
type proc struct {
	args []string
	port int
}

// startServer starts a server that is stopped when the test ends. args are passed to redis-server
// and may start with a configuration file.
func startServer(t testing.TB, args ...string) *proc {
	t.Helper()
	openServerHost(t)
	p := &proc{args: args, port: nextServerPort()}
	if err := p.start(); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := p.signal("KILL"); err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p *proc) host() string { return serverHost.ip }
func (p *proc) addr() string { return net.JoinHostPort(serverHost.ip, fmt.Sprint(p.port)) }
func (p *proc) url() string  { return "redis://" + p.addr() }
func (p *proc) dir() string  { return fmt.Sprintf("/tmp/server-%d", p.port) }

// start starts the process and waits until it answers.
func (p *proc) start() error {
	const line = `
		mkdir -p "$1"; cd "$1"; port=$2; shift 2
		settings=; case "$1" in /*) settings=$1; shift;; esac
		exec redis-server $settings --port $port --bind 0.0.0.0 --protected-mode no --dir . --logfile log --pidfile pid --daemonize yes "$@"`
	if _, err := runInContainer(line, append([]string{p.dir(), fmt.Sprint(p.port)}, p.args...)...); err != nil {
		return err
	}

	c := redis.NewClient(&redis.Options{Addr: p.addr(), Protocol: 2, DialerRetries: 1})
	defer c.Close()
	for deadline := time.Now().Add(waitLimit); ; time.Sleep(5 * time.Millisecond) {
		err := c.Ping(bg).Err()
		if err == nil || (isReply(err) && !redis.IsLoadingError(err)) {
			return nil
		}
		if time.Now().After(deadline) {
			output, _ := runInContainer(`cat "$1/log"`, p.dir())
			return fmt.Errorf("the server did not start: %w\n%s", err, output)
		}
	}
}

// kill ends the process as kill -9 does.
func (p *proc) kill(t testing.TB) { p.must(t, "KILL") }

// pause stops the process until resume.
func (p *proc) pause(t testing.TB)  { p.must(t, "STOP") }
func (p *proc) resume(t testing.TB) { p.must(t, "CONT") }

func (p *proc) must(t testing.TB, signal string) {
	t.Helper()
	if err := p.signal(signal); err != nil {
		t.Fatal(err)
	}
}

// signal sends a signal to the process if it is still running.
func (p *proc) signal(name string) error {
	_, err := runInContainer(`pid=$(cat "$1/pid"); if kill -0 $pid; then kill -$2 $pid; fi 2>/dev/null`, p.dir(), name)
	return err
}
