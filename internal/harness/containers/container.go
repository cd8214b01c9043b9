package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	tcexec "github.com/testcontainers/testcontainers-go/exec"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
)

// Container is a running server. Its methods are safe for concurrent use, but the caller must order
// operations that conflict, such as Kill and Again.
type Container struct {
	spec Spec
	c    testcontainers.Container
	addr string
}

// Start starts a server and waits until it serves. Its port is on the loopback interface, unless
// the engine is remote; see the package documentation. Remove the server with [Container.Remove].
func Start(ctx context.Context, spec Spec) (*Container, error) {
	if spec.Image == "" {
		return nil, errors.New("a container needs an image")
	}
	ref := images.Reference(spec.Image)
	if spec.Build != "" {
		ref = spec.Build
	}

	if err := Answers(ctx); err != nil {
		return nil, err
	}

	isLocal := spec.Build == "" && images.IsLocal(ref)
	var neverPulled []string
	if isLocal {
		neverPulled = append(neverPulled, spec.Image)
	}
	if spec.Disk.Preload {
		neverPulled = append(neverPulled, StallImage)
	}
	if err := images.Require(ctx, neverPulled...); err != nil {
		return nil, err
	}
	if isLocal {
		if err := preventMirrorPull(ctx, ref); err != nil {
			return nil, err
		}
	}
	sweepOnce(ctx)

	// Choose the host port here, because the engine would assign a new one on each restart and
	// clients keep the old address.
	hostPort, err := freePort()
	if err != nil {
		return nil, err
	}
	host, bind := engine.PortHost()
	if !bind.IsLoopback() {
		engine.Warnf(spec.Console, "port %d of the test server %s is open on all interfaces of %s", hostPort, spec.Image, host)
	}

	port := fmt.Sprintf("%d/tcp", spec.Port)
	req := testcontainers.ContainerRequest{
		Image:        ref,
		Cmd:          spec.Command,
		Entrypoint:   spec.Entrypoint,
		Env:          spec.Env,
		Files:        containerFiles(spec.Files),
		Tmpfs:        spec.Tmpfs,
		ExposedPorts: []string{port},
		Labels:       ownLabels(),
		HostConfigModifier: func(hc *container.HostConfig) {
			hc.ReadonlyRootfs = spec.ReadOnly
			hc.Mounts = volumeMounts(engine.Volumes(ctx))
			hc.PortBindings = network.PortMap{network.MustParsePort(port): {{HostIP: bind, HostPort: strconv.Itoa(hostPort)}}}
		},
	}
	if spec.Build != "" {
		req.Image = ""
		req.FromDockerfile = testcontainers.FromDockerfile{Context: spec.Build}
	}
	if spec.Disk.Preload {
		if err := preloadStallLibrary(ctx, &req); err != nil {
			return nil, err
		}
	}
	if spec.Network != nil {
		req.Networks = []string{spec.Network.name}
	}

	c, err := testcontainers.GenericContainer(ctx, testcontainers.GenericContainerRequest{
		ContainerRequest: req,
		Started:          true,
		Logger:           log.New(io.Discard, "", 0), // the returned errors have enough detail
	})
	if err != nil {
		err = fmt.Errorf("container of %s: %w%s", ref, err, logTail(c))
		if c != nil {
			err = errors.Join(err, remove(c))
		}
		return nil, err
	}

	started := &Container{spec: spec, c: c, addr: net.JoinHostPort(host, strconv.Itoa(hostPort))}
	if err := started.awaitReady(ctx, ""); err != nil {
		return nil, errors.Join(err, started.Remove())
	}
	return started, nil
}

// preventMirrorPull gives a local image the name that testcontainers looks for if the user has
// configured a mirror. Without that name, testcontainers would pull the image from the mirror.
func preventMirrorPull(ctx context.Context, ref string) error {
	mirror := testcontainers.ReadConfig().Config.HubImageNamePrefix
	if mirror == "" {
		return nil
	}

	alias := path.Join(mirror, ref)
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		if _, err := e.ImageTag(ctx, client.ImageTagOptions{Source: ref, Target: alias}); err != nil {
			return fmt.Errorf("tagging %s as %s, for testcontainers' hub.image.name.prefix: %w", ref, alias, err)
		}
		return nil
	})
}

// containerFiles converts a map from path to content into testcontainers' format.
func containerFiles(contents map[string]string) []testcontainers.ContainerFile {
	var all []testcontainers.ContainerFile
	for path, text := range contents {
		all = append(all, testcontainers.ContainerFile{ContainerFilePath: path, Reader: strings.NewReader(text), FileMode: 0o644})
	}
	return all
}

// volumeMounts converts volumes into anonymous volumes of the engine. A plain bind mount would hide
// the image's files instead of receiving a copy of them.
func volumeMounts(volumes []engine.Volume) []mount.Mount {
	var all []mount.Mount
	for _, v := range volumes {
		driver := &mount.Driver{Name: "local", Options: map[string]string{"type": "none", "o": "bind", "device": v.HostDir}}
		all = append(all, mount.Mount{Type: mount.TypeVolume, Target: v.Target, VolumeOptions: &mount.VolumeOptions{DriverConfig: driver}})
	}
	return all
}

// Addr returns host:port of the server, as seen from this machine. It stays the
// same through restarts.
func (c *Container) Addr() string { return c.addr }

// Spec returns the specification that the server was started from.
func (c *Container) Spec() Spec { return c.spec }

// IP returns the server's address as other containers see it.
func (c *Container) IP(ctx context.Context) (string, error) { return c.c.ContainerIP(ctx) }

// Remove ends the server and removes its data. It has its own deadline.
func (c *Container) Remove() error { return remove(c.c) }

func remove(c testcontainers.Container) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return c.Terminate(ctx, testcontainers.StopTimeout(0))
}

// Exec runs a command in the container and returns what it printed.
func (c *Container) Exec(ctx context.Context, command ...string) (string, error) {
	code, out, err := c.c.Exec(ctx, command, tcexec.Multiplexed()) // strips the engine's stream headers
	if err != nil {
		return "", err
	}

	b, err := io.ReadAll(out)
	if err != nil {
		return "", err
	}
	if code != 0 {
		return string(b), fmt.Errorf("%q in the container: exit code %d: %s", command, code, b)
	}
	return string(b), nil
}

func logTail(c testcontainers.Container) string {
	if c == nil {
		return ""
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	logs, err := c.Logs(ctx)
	if err != nil {
		return ""
	}
	defer logs.Close()

	tail := &textutil.TailBuffer{Keep: 2000}
	n, err := io.Copy(tail, logs)
	if err != nil || n == 0 {
		return ""
	}
	return "\nend of the container's log:\n" + tail.String()
}

// freePort returns a port that is free now. The port lies below the range from which the system
// assigns ports, so that no listener or connection receives it before the engine binds it, or while
// the container restarts. On the host of a remote engine the port may be in use, and Start then
// returns the engine's error.
func freePort() (port int, err error) {
	const first, count = 20000, 10000
	for range 100 {
		port = first + rand.IntN(count)
		var l net.Listener
		if l, err = net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port))); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("no free port from %d to %d: %w", first, first+count-1, err)
}

// prepareEnvironment disables testcontainers' Ryuk reaper unless the user has configured it,
// because Ryuk's image may be unavailable and Sweep does the same job.
func prepareEnvironment() {
	const name = "TESTCONTAINERS_RYUK_DISABLED"
	if _, ok := os.LookupEnv(name); !ok {
		os.Setenv(name, "true")
	}
}
