package natsstore

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
)

// buildServer returns the path of the NATS server in Go's build cache. The server is a tool, because
// an import would raise its version in every service that embeds one.
var buildServer = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "-C", "../../../tools/pinned", "tool", "-n", "nats-server")
	cmd.Stderr = os.Stderr
	return cmd.Output()
})

// untilEOF is a script that becomes the command in its arguments, and terminates that command when
// standard input ends. The command therefore ends even if the test process is killed.
const untilEOF = `exec 3<&0; (read _ <&3; kill $$) & exec "$@"`

// natsServer is a NATS server in a child process. It keeps its addresses and data across restarts.
type natsServer struct {
	url, addr   string // for clients
	peerAddr    string // for a configuration that accepts routes or leaf nodes
	monitorAddr string
	dir         string // holds the files "conf" and "log", and the directory "jetstream"

	cmd    *exec.Cmd
	stdin  io.Closer
	exited chan struct{}
}

// ownServer starts a server that is stopped when the test ends.
func ownServer(t testing.TB, config string) *natsServer {
	t.Helper()
	s := newServer(t, t.TempDir())
	t.Cleanup(s.stop)
	s.start(t, config)
	return s
}

func newServer(t testing.TB, dir string) *natsServer {
	addr := port.RefusingAddr(t)
	return &natsServer{url: "nats://" + addr, addr: addr, peerAddr: port.RefusingAddr(t), monitorAddr: port.RefusingAddr(t), dir: dir}
}

// start starts the server with the text of a configuration file, and waits until it is ready.
func (s *natsServer) start(t testing.TB, config string) {
	t.Helper()
	program, err := buildServer()
	if err != nil {
		t.Fatalf("build the NATS server: %v", err)
	}

	s.configure(t, config)
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	s.cmd = exec.Command("sh", "-c", untilEOF, "sh", strings.TrimSpace(string(program)), "-c", filepath.Join(s.dir, "conf"))
	s.cmd.Stderr = log
	if s.stdin, err = s.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}

	s.exited = make(chan struct{})
	go func() {
		defer close(s.exited)
		_ = s.cmd.Wait() // awaitLog reports a failed start
	}()
	s.awaitLog(t, "Server is ready")
}

// reload changes the configuration of the running server.
func (s *natsServer) reload(t testing.TB, config string) {
	t.Helper()
	s.configure(t, config)
	if err := s.cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	s.awaitLog(t, "Reloaded server configuration")
}

// stop shuts the server down cleanly, if it is running.
func (s *natsServer) stop() {
	if s.exited != nil {
		s.stdin.Close()
		<-s.exited
	}
}

// deleteData deletes the streams of a stopped server.
func (s *natsServer) deleteData(t testing.TB) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(s.dir, "jetstream")); err != nil {
		t.Fatal(err)
	}
}

// configure writes the configuration file, and empties the log.
func (s *natsServer) configure(t testing.TB, config string) {
	t.Helper()
	config = fmt.Sprintf("listen: %q\nhttp: %q\nstore_dir: %q\n%s\n", s.addr, s.monitorAddr, s.dir, config)
	for name, text := range map[string]string{"conf": config, "log": ""} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *natsServer) awaitLog(t testing.TB, text string) {
	t.Helper()
	await.Until(t, "the server logs "+text, func() bool {
		hasExited := false
		select {
		case <-s.exited:
			hasExited = true
		default:
		}

		log, err := os.ReadFile(filepath.Join(s.dir, "log"))
		if err != nil || hasExited || strings.Contains(string(log), "Failed to reload") {
			t.Fatalf("the server failed; its log (read error: %v):\n%s", err, log)
		}
		return strings.Contains(string(log), text)
	})
}

// monitor decodes a page of the server's monitoring endpoint, such as "jsz", into result.
func (s *natsServer) monitor(t testing.TB, page string, result any) {
	t.Helper()
	response, err := http.Get("http://" + s.monitorAddr + "/" + page)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	if err := json.NewDecoder(response.Body).Decode(result); err != nil {
		t.Fatalf("%s: %v", page, err)
	}
}
