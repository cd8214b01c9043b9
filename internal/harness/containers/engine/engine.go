// Package engine finds the container engine, Docker or Podman, and the host of its published ports.
// It imports only the standard library, so that scripts can use it.
package engine

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Remedy is the advice to show when no engine is reachable.
const Remedy = "start Docker (root or rootless) or Podman's socket (systemctl --user start podman.socket, or podman machine start), " +
	"or name an engine with DOCKER_HOST"

// pingTimeout bounds the check of one engine address.
const pingTimeout = 10 * time.Second

// Host returns the engine's address in DOCKER_HOST format. If DOCKER_HOST is set, Host tries only
// that address. Otherwise it tries the current Docker context and then the well-known sockets. The
// error lists the addresses that failed.
func Host(ctx context.Context) (string, error) {
	if host := os.Getenv("DOCKER_HOST"); host != "" {
		if err := ping(ctx, host); err != nil {
			return "", fmt.Errorf("no container engine answers at DOCKER_HOST=%s: %w", host, err)
		}
		return host, nil
	}

	var tried []error
	for _, host := range candidateHosts(runtime.GOOS) {
		err := ping(ctx, host)
		if err == nil {
			return host, nil
		}
		if !errors.Is(err, os.ErrNotExist) {
			tried = append(tried, fmt.Errorf("%s: %w", host, err))
		}
	}

	if len(tried) == 0 {
		return "", errors.New("there is no container engine")
	}
	return "", fmt.Errorf("no container engine answers: %w", errors.Join(tried...))
}

// candidateHosts returns the addresses to try on the given operating system, in order.
func candidateHosts(goos string) []string {
	var all []string
	home, _ := os.UserHomeDir()
	if host := dockerContextHost(home); host != "" {
		all = append(all, host)
	}

	if goos == "windows" {
		return append(all, "npipe:////./pipe/docker_engine", "npipe:////./pipe/podman-machine-default")
	}

	runtimeDir := os.Getenv("XDG_RUNTIME_DIR")
	if runtimeDir == "" {
		runtimeDir = "/run/user/" + strconv.Itoa(os.Getuid())
	}
	sockets := []string{
		"/var/run/docker.sock",
		runtimeDir + "/docker.sock",
		home + "/.docker/run/docker.sock",
		home + "/.docker/desktop/docker.sock",
		runtimeDir + "/podman/podman.sock",
		"/run/podman/podman.sock",
		home + "/.local/share/containers/podman/machine/podman.sock",
	}
	if goos == "darwin" { // elsewhere, other users can write to the temporary directory
		sockets = append(sockets, filepath.Join(os.TempDir(), "podman", "podman-machine-default-api.sock"))
	}

	for _, socket := range sockets {
		all = append(all, "unix://"+socket)
	}
	return all
}

// dockerContextHost returns the address of the current Docker context, or "" for the default
// context.
func dockerContextHost(home string) string {
	dir := os.Getenv("DOCKER_CONFIG")
	if dir == "" {
		dir = filepath.Join(home, ".docker")
	}

	name := os.Getenv("DOCKER_CONTEXT")
	if name == "" {
		var config struct{ CurrentContext string }
		readJSON(filepath.Join(dir, "config.json"), &config)
		name = config.CurrentContext
	}
	if name == "" || name == "default" {
		return ""
	}

	sum := sha256.Sum256([]byte(name))
	var meta struct {
		Endpoints map[string]struct{ Host string }
	}
	readJSON(filepath.Join(dir, "contexts", "meta", hex.EncodeToString(sum[:]), "meta.json"), &meta)
	return meta.Endpoints["docker"].Host
}

// readJSON decodes a file into v. It ignores errors, because the file is optional and the docker
// command already reports a corrupt file.
func readJSON(path string, v any) {
	if b, err := os.ReadFile(path); err == nil {
		_ = json.Unmarshal(b, v)
	}
}

// ping checks that an engine responds on a Unix socket. For a TCP address or a named pipe, it
// checks only that a connection succeeds. Other schemes are not checked.
func ping(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()

	address, err := url.Parse(host)
	if err != nil {
		return err
	}

	switch address.Scheme {
	case "unix":
		return pingSocket(ctx, strings.TrimPrefix(host, "unix://"))
	case "tcp", "http", "https":
		var d net.Dialer
		conn, err := d.DialContext(ctx, "tcp", address.Host)
		if err != nil {
			return err
		}
		conn.Close()
	case "npipe":
		return pingPipe(filepath.FromSlash(address.Path))
	}
	return nil
}

// pingSocket checks that an engine responds to an HTTP request on a Unix socket.
func pingSocket(ctx context.Context, socket string) error {
	var d net.Dialer
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return d.DialContext(ctx, "unix", socket) },
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://engine/_ping", nil)
	if err != nil {
		return err
	}

	resp, err := client.Do(req)
	if err != nil {
		return errors.Unwrap(err) // drop the placeholder URL from the message
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("ping returned status %s", resp.Status)
	}
	return nil
}

// pingPipe checks that a server listens on a named pipe of Windows.
func pingPipe(path string) error {
	const errPipeBusy = syscall.Errno(231) // ERROR_PIPE_BUSY: the server is accepting another client

	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, errPipeBusy) {
		return nil
	}
	if err != nil {
		return err
	}
	return pipe.Close()
}
