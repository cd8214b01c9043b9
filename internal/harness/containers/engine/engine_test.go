package engine

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// serve starts a fake engine that responds to pings on socket with the given status.
func serve(t *testing.T, socket string, status int) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}

	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/_ping" {
			status = http.StatusNotFound
		}
		w.WriteHeader(status)
	})}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
}

// isolateEnv points HOME and XDG_RUNTIME_DIR at temporary directories and clears the Docker
// variables.
func isolateEnv(t *testing.T) (home, run string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "e") // short name, because a socket path is limited to 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	home, run = filepath.Join(dir, "home"), filepath.Join(dir, "run")
	for name, value := range map[string]string{"HOME": home, "XDG_RUNTIME_DIR": run, "DOCKER_HOST": "", "DOCKER_CONTEXT": "", "DOCKER_CONFIG": ""} {
		t.Setenv(name, value)
	}
	return home, run
}

func TestDockerHostHasNoFallback(t *testing.T) {
	home, run := isolateEnv(t)

	// The socket of DOCKER_HOST is missing, and the engine on a default socket must not replace it.
	serve(t, run+"/docker.sock", http.StatusOK)
	t.Setenv("DOCKER_HOST", "unix://"+home+"/none.sock")
	wantErr := "DOCKER_HOST=unix://" + home + "/none.sock: dial unix"
	if host, err := Host(t.Context()); err == nil || !strings.Contains(err.Error(), wantErr) {
		t.Errorf("Host = %q, %v; want an error with %q", host, err, wantErr)
	}

	// The socket appears.
	serve(t, home+"/none.sock", http.StatusOK)
	if host, err := Host(t.Context()); err != nil || host != "unix://"+home+"/none.sock" {
		t.Errorf("Host = %q, %v; want the socket of DOCKER_HOST", host, err)
	}

	// The same holds for a TCP address.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := "tcp://" + l.Addr().String()
	t.Setenv("DOCKER_HOST", at)
	if host, err := Host(t.Context()); err != nil || host != at {
		t.Errorf("Host = %q, %v; want %q", host, err, at)
	}

	l.Close()
	if host, err := Host(t.Context()); err == nil {
		t.Errorf("Host = %q after the listener closed, want an error", host)
	}
}

// TestContext checks that Host uses the current Docker context.
func TestContext(t *testing.T) {
	home, _ := isolateEnv(t)
	sum := sha256.Sum256([]byte("mine"))
	meta := filepath.Join(home, ".docker", "contexts", "meta", hex.EncodeToString(sum[:]))
	if err := os.MkdirAll(meta, 0o700); err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string]string{
		filepath.Join(home, ".docker", "config.json"): `{"currentContext": "mine"}`,
		filepath.Join(meta, "meta.json"):              `{"Name": "mine", "Endpoints": {"docker": {"Host": "unix://` + home + `/mine.sock"}}}`,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	serve(t, home+"/mine.sock", http.StatusOK)
	if host, err := Host(t.Context()); err != nil || host != "unix://"+home+"/mine.sock" {
		t.Errorf("Host = %q, %v; want mine.sock of the context", host, err)
	}
}

// TestSockets checks that the default sockets of rootless Docker and Podman are found.
func TestSockets(t *testing.T) {
	for _, socket := range []string{"docker.sock", "podman/podman.sock"} {
		_, run := isolateEnv(t)
		host := "unix://" + run + "/" + socket
		if err := ping(t.Context(), host); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("ping(%s) = %v, want os.ErrNotExist", host, err)
		}

		serve(t, run+"/"+socket, http.StatusOK)
		if !slices.Contains(candidateHosts("linux"), host) || ping(t.Context(), host) != nil {
			t.Errorf("%s is not a reachable candidate", host)
		}
	}
}

func TestCandidatesDependOnTheSystem(t *testing.T) {
	home, run := isolateEnv(t)
	t.Setenv("TMPDIR", run)
	machineSocket := "unix://" + run + "/podman/podman-machine-default-api.sock"

	for _, tt := range []struct {
		goos, host string
		want       bool
	}{
		{goos: "windows", host: "npipe:////./pipe/docker_engine", want: true},
		{goos: "windows", host: "npipe:////./pipe/podman-machine-default", want: true},
		{goos: "windows", host: "unix:///var/run/docker.sock", want: false},
		{goos: "darwin", host: "unix://" + home + "/.local/share/containers/podman/machine/podman.sock", want: true},
		{goos: "darwin", host: machineSocket, want: true},
		{goos: "linux", host: machineSocket, want: false},
	} {
		if got := slices.Contains(candidateHosts(tt.goos), tt.host); got != tt.want {
			t.Errorf("%s is a candidate on %s: got %t, want %t", tt.host, tt.goos, got, tt.want)
		}
	}
}

// A regular file replaces the pipe, because Windows opens both in the same way.
func TestPingOpensNamedPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "docker_engine")
	if err := ping(t.Context(), "npipe://"+path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("ping of a missing pipe = %v, want os.ErrNotExist", err)
	}

	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := ping(t.Context(), "npipe://"+path); err != nil {
		t.Errorf("ping of an existing pipe = %v, want nil", err)
	}
}

func TestPingRejectsUnexpectedStatus(t *testing.T) {
	home, _ := isolateEnv(t)
	serve(t, home+"/odd.sock", http.StatusTeapot)
	if err := ping(t.Context(), "unix://"+home+"/odd.sock"); err == nil || !strings.Contains(err.Error(), "418") {
		t.Errorf("ping = %v, want an error with the status 418", err)
	}
}
