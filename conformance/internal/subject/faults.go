package subject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/link"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/internal/base/platform"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
)

const (
	noServer   = "not applicable: the plugin's options name no server, so there is no server to stop and no connection to cut"
	notStarted = skip.NotCovered + "the suite did not start the server that the plugin's options name, " +
		"so it does not stop, fill or restart it; define a container in the settings to cover this"
)

// Lacks returns the reason why need cannot be met for this plugin, or "" if it can.
func (p *Plugin) Lacks(need kit.Needs) string {
	fault := need
	if need == kit.NeedSkew { // a shifted clock is one fault, whether it is shifted before or during the run
		fault = kit.NeedClock
	}
	if reason := p.variant.skipReason(fault.String()); reason != "" {
		return reason
	}

	switch need {
	case kit.NeedLink, kit.NeedPause, kit.NeedCrash, kit.NeedSpace, kit.NeedConnections:
		return p.lacksServer(need)
	case kit.NeedFreeze:
		if platform.Windows {
			return skip.NotCovered + "Windows has no signal that suspends a process"
		}
	case kit.NeedSkew:
		if p.lacksServer(kit.NeedCrash) == noServer {
			return "not applicable: the plugin's options name no server, so the store has no clock other than this machine's"
		}
		return p.coveredElsewhere(SkewedClock)
	case kit.NeedClock:
		switch {
		case len(p.specs) == 0:
			return skip.NotCovered + "the store uses this machine's clock, which the suite must not change"
		case len(p.named) != 1:
			return notStarted
		case len(p.named[0].Spec().Clock) == 0:
			return cmp.Or(p.coveredElsewhere(SetClock),
				skip.NotCovered+`the plugin's settings don't say how its server's clock is set; give the container a "clock:" command in conformance.yaml`)
		}
	case kit.NeedFresh:
		if len(p.variant.Fresh) == 0 && !p.hasNamespaces {
			return skip.NotCovered + `the plugin's settings don't say which options select a new, unused store ("fresh")`
		}
	case kit.NeedDamage:
		switch {
		case p.variant.Damage:
		case len(p.variant.Tamper) > 0:
			return skip.NotCovered + `the plugin's settings don't declare that the "tamper" program corrupts stored data ` +
				`when its argument is damage; implement that and set "damage: true"`
		default:
			return skip.NotCovered + `the plugin's settings name no program that corrupts stored data ("tamper", with "damage: true")`
		}
	case kit.NeedTamper:
		if len(p.variant.Tamper) == 0 {
			return skip.NotCovered + `the plugin's settings name no program that modifies the store directly ("tamper")`
		}
		if err := p.checkIsolation(context.Background()); errors.Is(err, errSharedStore) { // Tamper reports other errors
			return skip.NotCovered + err.Error()
		}
	}
	return ""
}

// lacksServer implements Lacks for faults of the server and of the connection to it.
func (p *Plugin) lacksServer(need kit.Needs) string {
	if need == kit.NeedSpace && len(p.variant.Small) > 0 {
		if _, err := p.small(); err != nil {
			return fmt.Sprintf(skip.NotCovered+"cannot mount a small file system, which requires root on Linux: %v", err)
		}
		return ""
	}

	if len(p.named) == 1 { // the options refer to exactly one of the suite's containers
		spec := p.named[0].Spec()
		cannotExhaustSpace := need == kit.NeedSpace && spec.Space.None()
		cannotExhaustConnections := need == kit.NeedConnections && spec.Connections.None()
		if cannotExhaustSpace || cannotExhaustConnections {
			return fmt.Sprintf(skip.NotCovered+`the plugin's settings don't say how its server runs out of %v; `+
				`add "%[1]v:" to the container in conformance.yaml`, need)
		}
		return ""
	}

	// Any other server is never stopped or filled, but a proxy can still disturb its connections.
	addr, whyNot := p.serverAddress()
	namesNoServer := addr == "" && whyNot == ""
	switch {
	case namesNoServer && len(p.specs) == 0:
		return p.lacksWithoutServer(need)
	case need != kit.NeedLink:
		return notStarted
	case namesNoServer:
		return skip.NotCovered + `no option of the plugin names a server as host:port; say which one does, in the settings ("server: url")`
	}

	if _, whyNot := p.reached(); whyNot != "" {
		return skip.NotCovered + whyNot
	}
	return ""
}

// lacksWithoutServer implements lacksServer for a plugin whose options name no server. A server
// fault is not applicable only if the store is known to be a file, because a plugin may also
// connect to a default address.
func (p *Plugin) lacksWithoutServer(need kit.Needs) string {
	_, hasPath := p.config["path"]
	inFile := hasPath || slices.Contains(placeholders(p.variant.Config), tmpName)
	switch {
	case !inFile:
		return skip.NotCovered + `the plugin's options name neither a server nor a file; ` +
			`write the server's address as host:port, define a container in the settings, ` +
			`or, if there is no server, list the fault under "inapplicable"`
	case need == kit.NeedSpace:
		return skip.NotCovered + `the plugin's settings don't say which options put the store on a small file system ("small")`
	}
	return noServer
}

// OpenLinked starts a plugin process that connects through its own proxy. The proxy runs until p is
// closed.
func (p *Plugin) OpenLinked(ctx context.Context, namespace string) (kit.Process, kit.Link, error) {
	var addr string
	if len(p.named) == 1 {
		addr = p.named[0].Addr()
	} else {
		addr, _ = p.reached() // Lacks reports the reason
	}

	proxy, err := link.New(addr)
	if err != nil {
		return nil, nil, err
	}
	p.atClose(proxy.Close)

	c, err := p.open(ctx, p.Launch(namespace, nil).Config, map[string]string{addr: proxy.Addr()})
	return c, proxy, err
}

// Kill sends SIGKILL to the plugin's process. The caller must make no further calls, because the
// client would restart the plugin.
func (p process) Kill() error {
	return p.withPID(func(pid int) error {
		p.crashes.expectKill(pid)
		return kill(pid)
	})
}

func kill(pid int) error {
	proc, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return proc.Kill()
}

// Freeze stops the plugin's process as SIGSTOP does.
func (p process) Freeze() error {
	return p.withPID(func(pid int) error {
		p.crashes.expectHang(pid)
		return sigstop.Freeze(pid)
	})
}

// Thaw resumes a frozen plugin. It is harmless if the client has replaced the process in the
// meantime.
func (p process) Thaw() error { return p.withPID(sigstop.Thaw) }

func (p process) withPID(do func(pid int) error) error {
	pid := p.PID()
	if pid <= 0 {
		return errors.New("the plugin is not running")
	}
	return do(pid)
}

// smallName is the placeholder, in the "small" options, for a directory on a small file system.
const smallName = "small"

// smallSize is the size of the small file system in bytes, enough for a few hundred runs.
const smallSize = 8 << 20

// mountSmallFS mounts the small file system. Close unmounts it.
func (p *Plugin) mountSmallFS() (string, error) {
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

// OpenSmall starts a plugin process on the store that Exhaust can fill: a store on the small file
// system if the variant has "small" options, otherwise the server's.
func (p *Plugin) OpenSmall(ctx context.Context) (kit.Process, error) {
	if len(p.variant.Small) == 0 {
		return p.Open(ctx, "")
	}

	dir, err := p.small()
	if err != nil {
		return nil, err
	}

	options := expand(p.variant.Small, map[string]string{smallName: dir})
	return p.open(ctx, withOptions(p.configIn(p.runNamespace), options), nil)
}

// Exhaust uses up the server's space or connections, or the free space of the small file system.
// The returned function ends the shortage.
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
