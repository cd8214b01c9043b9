package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/hashicorp/go-plugin/runner"

	"github.com/anarchon-go/anarchon/internal/base/platform"
)

// ErrNotUnixSocket means that the address in the plugin's handshake is not a Unix socket.
var ErrNotUnixSocket = errors.New("a plugin must listen on a Unix socket in $" + EnvSocket)

// Runner returns the adapter through which go-plugin starts p with the environment env. With this
// adapter the host, not go-plugin, controls the process group, the lifeline and the output pipes,
// and can bound every wait. For example, a grandchild that keeps the pipes open does not make the
// plugin appear alive.
func (p *Process) Runner(env []string) runner.Runner {
	p.cmd.Env = env
	return processRunner{p}
}

type processRunner struct{ p *Process }

func (r processRunner) Start(context.Context) error { return r.p.start() }

func (r processRunner) Wait(context.Context) error {
	<-r.p.done
	return nil
}

func (r processRunner) Kill(context.Context) error {
	r.p.Kill()
	return nil
}

func (r processRunner) Stdout() io.ReadCloser { return r.p.handshake }
func (r processRunner) Stderr() io.ReadCloser { return io.NopCloser(strings.NewReader("")) }
func (r processRunner) Name() string          { return r.p.cmd.Path }
func (r processRunner) ID() string            { return fmt.Sprintf("%p", r.p) }

func (processRunner) Diagnose(context.Context) string { return "" }

func (processRunner) PluginToHost(network, address string) (string, string, error) {
	// On Windows, go-plugin serves only TCP. The host then requires mutual TLS.
	isLoopback := network == "tcp" && strings.HasPrefix(address, "127.0.0.1:")
	if platform.Windows && isLoopback {
		return network, address, nil
	}

	if network != "unix" {
		return "", "", fmt.Errorf("it listens on %q (%s); %w", network, address, ErrNotUnixSocket)
	}
	return network, address, nil
}

func (processRunner) HostToPlugin(network, address string) (string, string, error) {
	return network, address, nil
}
