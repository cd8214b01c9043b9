package subject

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/link"
	"github.com/anarchon-go/anarchon/internal/sigstop"
)

const (
	noServer   = "not applicable: the plugin's options name no server: there is none to stop, and no connection to cut"
	notStarted = "not covered: the suite did not start the server that the plugin's options name, and leaves it alone; a container in the settings would be stopped, filled and started again"
)

// Lacks says why something can't be done to the plugin or its store.
func (p *Plugin) Lacks(need kit.Needs) string {
	switch need {
	case kit.NeedLink, kit.NeedPause, kit.NeedCrash, kit.NeedSpace, kit.NeedConnections:
		if reason := p.variant.Faults[need.String()]; reason != "" {
			return "not covered: " + reason
		}
		return p.lacksServer(need)
	case kit.NeedClock:
		switch {
		case len(p.specs) == 0:
			return "not covered: the store has this machine's clock, which is not the suite's to set"
		case len(p.named) != 1:
			return notStarted
		case len(p.named[0].Spec().Clock) == 0:
			return "not covered: the plugin's settings don't say how its server's clock is set"
		}
	case kit.NeedFresh:
		if len(p.variant.Fresh) == 0 && !p.namespace {
			return `not covered: the plugin's settings don't say by which options a store is one that nobody has used ("fresh")`
		}
	case kit.NeedDamage:
		switch {
		case p.variant.Damage:
		case len(p.variant.Tamper) > 0:
			return `not covered: the plugin's settings don't say that the program of "tamper" makes what the store holds unreadable when its argument is damage; teach it that, and set "damage: true"`
		default:
			return `not covered: the plugin's settings name no program that makes what its store holds unreadable ("tamper", with "damage: true")`
		}
	case kit.NeedTamper:
		if len(p.variant.Tamper) == 0 {
			return `not covered: the plugin's settings name no program that changes its store past it ("tamper")`
		}
	}
	return ""
}

// lacksServer says why something can't be done to the store's server, or to the connection to it.
func (p *Plugin) lacksServer(need kit.Needs) string {
	if need == kit.NeedSpace && len(p.variant.Small) > 0 {
		if _, err := p.small(); err != nil {
			return fmt.Sprintf("not covered: no small file system can be made here, which takes root on Linux: %v", err)
		}
		return ""
	}
	if len(p.named) == 1 {
		spec := p.named[0].Spec()
		if need == kit.NeedSpace && spec.Space.None() || need == kit.NeedConnections && spec.Connections.None() {
			return fmt.Sprintf("not covered: the plugin's settings don't say how its server runs out of %v", need)
		}
		return ""
	}
	switch addr, none := serverOf(p.config, p.variant.Server); {
	case addr == "" && none == "" && len(p.specs) == 0:
		return noServer
	case need != kit.NeedLink:
		return notStarted
	case addr == "" && none == "":
		return `not covered: no option of the plugin names a server as host:port; say which one does, in the settings ("server: url")`
	}
	if _, none := p.reached(); none != "" {
		return "not covered: " + none
	}
	return ""
}

// OpenLinked starts one more process, over a proxy of its own, which stays until
// the plugin is closed.
func (p *Plugin) OpenLinked(ctx context.Context, namespace string) (kit.Process, kit.Link, error) {
	addr, _ := p.reached()
	if len(p.named) == 1 {
		addr = p.named[0].Addr()
	}
	way, err := link.New(addr)
	if err != nil {
		return nil, nil, err
	}
	p.atClose(way.Close)
	c, err := p.open(ctx, p.Launch(namespace, nil).Config, map[string]string{addr: way.Addr()})
	return c, way, err
}

// Kill ends the plugin's process as kill -9 does. The client would start it
// again at the next call; the caller makes none.
func (p process) Kill() error { return p.running(kill) }

func kill(pid int) error {
	proc, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return proc.Kill()
}

// Freeze stops the plugin's process as SIGSTOP does.
func (p process) Freeze() error { return p.running(sigstop.Freeze) }

// Thaw lets it go on. A process that was started in its place is not stopped, and
// does not mind.
func (p process) Thaw() error { return p.running(sigstop.Thaw) }

func (p process) running(do func(pid int) error) error {
	pid := p.PID()
	if pid <= 0 {
		return errors.New("the plugin does not run")
	}
	return do(pid)
}

// smallName stands, in the options of a store that is to be filled, for a directory
// on a small file system.
const smallName = "small"

// smallSize is enough for a store with some hundred runs, in bytes.
const smallSize = 8 << 20

// makeSmall makes the small file system. It is gone when the plugin is closed.
func (p *Plugin) makeSmall() (string, error) {
	dir := filepath.Join(p.tmp, smallName)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	if err := mountMemory(dir, smallSize); err != nil {
		return "", fmt.Errorf("mounting %s: %w", dir, err)
	}
	p.atClose(func() error { return unmount(dir) })
	return dir, nil
}

// OpenSmall starts one more process, on the store that can be filled: the server's,
// or one on a small file system.
func (p *Plugin) OpenSmall(ctx context.Context) (kit.Process, error) {
	if len(p.variant.Small) == 0 {
		return p.Open(ctx, "")
	}
	dir, err := p.small()
	if err != nil {
		return nil, err
	}
	return p.open(ctx, with(p.in(p.own), expand(p.variant.Small, map[string]string{smallName: dir, tmpName: p.data})), nil)
}

// Exhaust uses up the server's space or connections, or what is left of the small
// file system.
func (p *Plugin) Exhaust(ctx context.Context, what kit.Needs) (func(context.Context) error, error) {
	switch {
	case what == kit.NeedConnections:
		return p.named[0].Exhaust(ctx, p.named[0].Spec().Connections)
	case len(p.variant.Small) == 0:
		return p.named[0].Exhaust(ctx, p.named[0].Spec().Space)
	}
	dir, err := p.small()
	if err != nil {
		return nil, err
	}
	fill := filepath.Join(dir, "fill")
	if err := os.WriteFile(fill, make([]byte, smallSize+1), 0o600); !errors.Is(err, syscall.ENOSPC) {
		return nil, errors.Join(fmt.Errorf("filling a small file system ended with: %w", err), os.Remove(fill))
	}
	return func(context.Context) error { return os.Remove(fill) }, nil
}
