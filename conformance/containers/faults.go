package containers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/wait"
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

// LimitCPU limits the server to a number of cores, which must be at least 0.02. A server that has used
// its share of a 50 ms period stalls for the rest of that period.
func (c *Container) LimitCPU(ctx context.Context, cores float64) error {
	const (
		period   = 50_000 // µs
		minCores = 0.02   // the kernel's smallest quota is 1 ms
	)
	if cores < minCores {
		return fmt.Errorf("the CPU limit is %v cores; it must be at least %v", cores, minCores)
	}

	limit := container.Resources{CPUPeriod: period, CPUQuota: int64(cores * period)}
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.ContainerUpdate(ctx, c.c.GetContainerID(), client.ContainerUpdateOptions{Resources: &limit})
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
