package subject

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// startContainer starts the named container in the run's private network, after any containers that
// its environment refers to. dependents lists the containers that are waiting for this one, to
// detect cycles.
func (p *Plugin) startContainer(ctx context.Context, name string, dependents []string) (*containers.Container, error) {
	if c := p.running[name]; c != nil {
		return c, nil
	}
	if slices.Contains(dependents, name) {
		return nil, fmt.Errorf("containers %q have a circular dependency", append(dependents, name))
	}
	spec, ok := p.specs[name]
	if !ok {
		return nil, fmt.Errorf("there is no container %q", name)
	}

	env := make(map[string]string, len(spec.Env))
	for key, value := range spec.Env {
		ips := map[string]string{}
		for _, ip := range placeholders(value) {
			other, err := p.startContainer(ctx, strings.TrimSuffix(ip, ipSuffix), append(dependents, name))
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

	spec.Env = env
	spec.Network = p.network
	spec.Console = p.console
	c, err := containers.Start(ctx, spec)
	if err != nil {
		return nil, fmt.Errorf("container %q: %w", name, err)
	}

	p.running[name] = c
	p.atClose(c.Remove)
	return c, nil
}

// Server returns the server that the plugin's options refer to.
func (p *Plugin) Server() kit.Server { return server{p.named[0]} }

// SetClock runs the container's "clock" command from the settings file.
func (p *Plugin) SetClock(ctx context.Context, ahead time.Duration) error {
	c := p.named[0]
	offset := ahead - engineSkew(ctx, c.Exec) // the command's offset is relative to the engine's clock
	command := append(slices.Clone(c.Spec().Clock), fmt.Sprintf("%+d", int(offset.Seconds())))
	_, err := c.Exec(ctx, command...)
	return err
}

// engineSkew returns how far the container engine's clock is at least ahead of the local clock, in
// whole seconds. exec runs a command in a container. The result is 0 if the image has no date
// command; the checks verify the clock that they set.
func engineSkew(ctx context.Context, exec func(context.Context, ...string) (string, error)) time.Duration {
	before := time.Now().Unix()
	out, err := exec(ctx, "env", "-u", "LD_PRELOAD", "date", "+%s") // a preloaded library may shift the time
	if err != nil {
		return 0
	}
	after := time.Now().Unix()

	engine, err := strconv.ParseInt(strings.TrimSpace(out), 10, 64)
	if err != nil {
		return 0
	}

	// The engine read its clock between before and after, so only a time outside them proves a skew.
	nearestLocal := min(max(engine, before), after)
	return time.Duration(engine-nearestLocal) * time.Second
}

// StallDisk stalls the server's disk as the container's "disk" key describes.
func (p *Plugin) StallDisk(ctx context.Context) error { return p.named[0].StallDisk(ctx) }

type server struct{ *containers.Container }

func (s server) Crash(ctx context.Context) error { return s.Kill(ctx) }

// LacksDisk implements [kit.Stallable].
func (p *Plugin) LacksDisk() string {
	if reason := cmp.Or(p.variant.skipReason(diskFault), p.lacksServer(kit.NeedCrash)); reason != "" {
		return reason
	}
	if p.named[0].Spec().Disk.None() {
		return cmp.Or(p.coveredElsewhere(StalledDisk),
			skip.NotCovered+`the plugin's settings don't say how to stall its server's disk; add "disk: {preload: true}" or "disk: {stall: [COMMAND]}" to the container`)
	}
	return ""
}
