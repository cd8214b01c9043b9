package containers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/wait"
)

// startTimeout limits the wait for a server to become ready. A server that exits is detected
// immediately. The limit is high because three RabbitMQ nodes need 20 s of CPU time, and a busy
// machine may give them a tenth of a core.
const startTimeout = 4 * time.Minute

// awaitReady waits until a connection to the server's port stays open and, if Spec.Ready is set,
// the server has logged that text since the given time.
func (c *Container) awaitReady(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := c.checkReady(ctx, since)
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

func (c *Container) checkReady(ctx context.Context, since time.Time) error {
	if err := checkStaysOpen(ctx, c.addr); err != nil || c.spec.Ready == "" {
		return err
	}
	options := client.ContainerLogsOptions{ShowStdout: true, ShowStderr: true}
	if !since.IsZero() {
		options.Since = strconv.FormatFloat(float64(since.UnixMilli())/1000, 'f', 3, 64)
	}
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
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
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
