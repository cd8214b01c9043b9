package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// TestOneFileIsEnough checks that the binary, alone in an empty directory, connects to a real Redis
// server and exits cleanly on SIGTERM.
func TestOneFileIsEnough(t *testing.T) {
	c := containertest.Start(t, containers.Spec{Image: "redis-8.6", Port: 6379, Command: []string{"redis-server", "--protected-mode", "no", "--appendonly", "yes"}, Ready: "Ready to accept connections"})
	dir := t.TempDir()
	binary := filepath.Join(dir, "service")
	if out, err := exec.Command("go", "build", "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	var log bytes.Buffer // read only after the process has exited
	cmd := exec.Command(binary)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &log, &log
	cmd.Env = append(os.Environ(), "REDIS_URL=redis://"+c.Addr())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	// The scheduler is running once it has registered its job.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		keys, err := c.Exec(t.Context(), "redis-cli", "keys", "*")
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(keys, "control:job") {
			break
		}
		if len(done) > 0 || time.Now().After(deadline) {
			_ = cmd.Process.Kill()
			t.Fatalf("the service did not register its job: %v\n%s", <-done, log.String())
		}
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-done:
		if err != nil {
			t.Errorf("%v\n%s", err, log.String())
		}
	case <-time.After(time.Minute):
		_ = cmd.Process.Kill()
		t.Fatalf("the service did not exit after SIGTERM: %v\n%s", <-done, log.String())
	}
}
