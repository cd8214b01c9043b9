package containers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// Pause freezes the server: connections stay open but get no response. It retries if the engine
// reports "unable to freeze", which happens on a busy machine while the server is forking.
func (c *Container) Pause(ctx context.Context) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		for tries := 1; ; tries++ {
			_, err := e.ContainerPause(ctx, c.c.GetContainerID(), client.ContainerPauseOptions{})
			if err == nil || tries == 10 || !strings.Contains(err.Error(), "unable to freeze") {
				return err
			}
			if wait.For(ctx, 100*time.Millisecond) != nil {
				return err
			}
		}
	})
}

// Resume unfreezes a paused server.
func (c *Container) Resume(ctx context.Context) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.ContainerUnpause(ctx, c.c.GetContainerID(), client.ContainerUnpauseOptions{})
		return err
	})
}

// Kill sends SIGKILL to the server and keeps its data. [Container.Again] restarts it.
func (c *Container) Kill(ctx context.Context) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.ContainerKill(ctx, c.c.GetContainerID(), client.ContainerKillOptions{Signal: "KILL"})
		return err
	})
}

// Stop shuts the server down gracefully and waits until it has exited.
func (c *Container) Stop(ctx context.Context) error {
	within := 30 * time.Second
	return c.c.Stop(ctx, &within)
}

// Again restarts a stopped or killed server with the same data and address, and waits until it is
// ready.
func (c *Container) Again(ctx context.Context) error {
	if err := c.c.Start(ctx); err != nil {
		return fmt.Errorf("container of %s failed to restart: %w", c.spec.Image, err)
	}

	state, err := c.c.State(ctx)
	if err != nil {
		return fmt.Errorf("container of %s could not be inspected after its restart: %w", c.spec.Image, err)
	}
	return c.awaitReady(ctx, state.FinishedAt)
}
