package containers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// startTimeout limits the wait for a server to become ready. A server that exits is detected
// immediately. The limit is high because three RabbitMQ nodes need 20 s of CPU time, and a busy
// machine may give them a tenth of a core.
const startTimeout = 4 * time.Minute

// dialTimeout limits one connection attempt, because a firewall may drop it without a response.
const dialTimeout = 5 * time.Second

// awaitReady waits until the server has logged Spec.Ready and a connection to its port stays open.
//
// stoppedAt is the end of the server's previous run, or "" at its first start. The time must come
// from the engine, which timestamps the log, because its clock can differ from this machine's.
func (c *Container) awaitReady(ctx context.Context, stoppedAt string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	route := routeWatch{spec: c.spec, isDone: stoppedAt != ""}
	checkLog := func() error { return c.checkLog(ctx, stoppedAt) }
	for {
		err := checkStaysOpen(ctx, c.addr)
		if routeErr := route.observe(err, checkLog); routeErr != nil {
			return routeErr
		}
		if err == nil {
			err = checkLog()
		}
		if err == nil {
			return nil
		}

		if state, stateErr := c.c.State(ctx); stateErr == nil && !state.Running {
			return fmt.Errorf("container of %s ended: exit code %d%s", c.spec.Image, state.ExitCode, logTail(c.c))
		}
		if wait.For(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("container of %s did not become ready: %w%s", c.spec.Image, err, logTail(c.c))
		}
	}
}

// checkLog verifies that the server has logged Spec.Ready, if that is set, since the given time.
func (c *Container) checkLog(ctx context.Context, since string) error {
	if c.spec.Ready == "" {
		return nil
	}

	options := client.ContainerLogsOptions{ShowStdout: true, ShowStderr: true, Since: since}
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		logs, err := e.ContainerLogs(ctx, c.c.GetContainerID(), options)
		if err != nil {
			return err
		}
		defer logs.Close()

		b, err := io.ReadAll(logs)
		if err == nil && !bytes.Contains(b, []byte(c.spec.Ready)) {
			err = fmt.Errorf("the server's log does not contain %q", c.spec.Ready)
		}
		return err
	})
}

// checkStaysOpen verifies that a connection to addr is not closed immediately. A successful dial is
// not enough, because the engine accepts and then closes connections to a published port until the
// server listens.
func checkStaysOpen(ctx context.Context, addr string) error {
	const timeout = 100 * time.Millisecond
	d := net.Dialer{Timeout: dialTimeout}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("%w: %w", errUnreachable, err)
	}
	defer conn.Close()

	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}

	_, err = conn.Read(make([]byte, 1))
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return fmt.Errorf("the connection was closed: %w", err)
}
