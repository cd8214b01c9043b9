package containers

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

// Network is a private container network; see [Spec.Network]. A server that restarts in it keeps
// its IP address. In the engine's default network, an unrelated container could take the address in
// the meantime, and cluster nodes and clients would connect to the wrong server.
type Network struct{ name string }

// NewNetwork creates a network. The caller must remove it after removing its containers.
func NewNetwork(ctx context.Context) (*Network, error) {
	if err := Answers(ctx); err != nil {
		return nil, err
	}
	sweepOnce(ctx)

	n := &Network{name: "anarchon-" + rand.Text()}
	err := withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.NetworkCreate(ctx, n.name, client.NetworkCreateOptions{Driver: "bridge", Labels: ownLabels()})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("creating a container network: %w", err)
	}
	return n, nil
}

// Remove removes the network. It has its own deadline.
func (n *Network) Remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.NetworkRemove(ctx, n.name, client.NetworkRemoveOptions{})
		return err
	})
}

func withEngine(ctx context.Context, do func(*testcontainers.DockerClient) error) error {
	e, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return err
	}
	defer e.Close()
	return do(e)
}
