package rig

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// Quota sets the CPU quota of a container.
type Quota struct{ containerID string }

// QuotaOf returns the quota of c. Call it before the quota is low, because it runs a command in c.
func QuotaOf(ctx context.Context, c *containers.Container) (Quota, error) {
	id, err := c.Exec(ctx, "cat", "/etc/hostname") // the engine names the host after the container's ID
	return Quota{containerID: strings.TrimSpace(id)}, err
}

// Set limits the container to a number of cores. A container that has used its share of a 50 ms period
// stalls for the rest of that period. Below 0.02 cores the period is longer, because the kernel's smallest
// share is 1 ms.
func (q Quota) Set(ctx context.Context, cores float64) error {
	const (
		usualPeriod = 50_000 // µs
		minShare    = 1000   // µs
		minCores    = 0.001  // the kernel's longest period is 1 s
	)
	if cores < minCores {
		return fmt.Errorf("the CPU quota is %v cores; it must be at least %v", cores, minCores)
	}

	engine, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return err
	}
	defer engine.Close()

	share := max(minShare, math.Round(cores*usualPeriod))
	limit := container.Resources{CPUPeriod: int64(math.Round(share / cores)), CPUQuota: int64(share)}
	_, err = engine.ContainerUpdate(ctx, q.containerID, client.ContainerUpdateOptions{Resources: &limit})
	return err
}
