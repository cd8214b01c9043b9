package subject

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/conformance/kit"
)

// start starts a container, in a network of the run's own, after those that its environment
// names. above are the containers that wait for it.
func (p *Plugin) start(ctx context.Context, name string, above []string) (*containers.Container, error) {
	if c := p.running[name]; c != nil {
		return c, nil
	}
	if slices.Contains(above, name) {
		return nil, fmt.Errorf("containers %q need each other", append(above, name))
	}
	spec, ok := p.specs[name]
	if !ok {
		return nil, fmt.Errorf("there is no container %q", name)
	}
	env := make(map[string]string, len(spec.Env))
	for key, value := range spec.Env {
		ips := map[string]string{}
		for _, ip := range placeholders(value) {
			other, err := p.start(ctx, strings.TrimSuffix(ip, ipSuffix), append(above, name))
			if err != nil {
				return nil, err
			}
			if ips[ip], err = other.IP(ctx); err != nil {
				return nil, err
			}
		}
		env[key] = expand(value, ips)
	}
	if p.network == nil {
		network, err := containers.NewNetwork(ctx)
		if err != nil {
			return nil, err
		}
		p.network = network
		p.atClose(network.Remove)
	}
	spec.Env, spec.Network = env, p.network
	c, err := containers.Start(ctx, spec)
	if err != nil {
		return nil, fmt.Errorf("container %q: %w", name, err)
	}
	p.running[name] = c
	p.atClose(c.Remove)
	return c, nil
}

// Server is the server that the plugin's options name.
func (p *Plugin) Server() kit.Server { return server{p.named[0]} }

// SetClock runs the command that the settings name.
func (p *Plugin) SetClock(ctx context.Context, ahead time.Duration) error {
	c := p.named[0]
	_, err := c.Exec(ctx, append(slices.Clone(c.Spec().Clock), fmt.Sprintf("%+d", int(ahead.Seconds())))...)
	return err
}

type server struct{ *containers.Container }

func (s server) Crash(ctx context.Context) error { return s.Kill(ctx) }
