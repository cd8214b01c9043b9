package storekit

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"time"

	hclog "github.com/hashicorp/go-hclog"
	plugin "github.com/hashicorp/go-plugin"
	"github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"

	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// launcher starts processes of one plugin, each configured alike.
type launcher struct {
	spec      Plugin // with its defaults
	name      string // of the plugin, in messages
	path      string
	shown     string // for path, in messages
	embedded  bool   // path is this program's own file
	args, env []string
	config    settings // as they were read last
	log       *logQueue
}

// launch starts a process, shakes hands and configures it, until ctx is done. It
// leaves nothing behind when it fails.
func (l *launcher) launch(ctx context.Context) (*generation, error) {
	g, err := l.meet(ctx)
	if err != nil {
		return nil, err
	}
	if err := g.configure(ctx, l); err != nil {
		g.destroy()
		return nil, err
	}
	g.born = time.Now()
	return g, nil
}

// meet starts a process, shakes hands and asks what it is. It leaves nothing
// behind when it fails.
func (l *launcher) meet(ctx context.Context) (*generation, error) {
	if l.spec.InProcess != nil {
		return l.inside(ctx)
	}
	if !supported {
		return nil, errors.New("plugins can be run as processes on Unix systems only; run the backend in this one (Plugin.InProcess)")
	}
	if err := checkSum(l.path, l.spec.SHA256); err != nil {
		return nil, err
	}
	dir, err := makeSocketDir()
	if err != nil {
		return nil, err
	}
	log := &hostLog{queue: l.log}
	proc := newProcess(l.path, BinaryPrefix+l.name, l.args, log)
	g := &generation{embedded: l.embedded, proc: proc, log: log, dir: dir, client: l.newPluginClient(ctx, proc, dir.path)}
	err = g.connect(ctx)
	if err == nil && l.spec.MutualTLS && !offersTLS(proc.firstLine()) {
		err = errors.New("it offers no TLS, which MutualTLS asks for")
	}
	if err == nil {
		err = g.ask(ctx, l)
	}
	if err != nil {
		g.destroy()
		return nil, err
	}
	return g, nil
}

func (l *launcher) newPluginClient(ctx context.Context, proc *process, dir string) *plugin.Client {
	// ctx bounds the launch; go-plugin's own bound comes after it.
	timeout := time.Minute
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(0, time.Until(deadline)) + 10*time.Second
	}
	return plugin.NewClient(&plugin.ClientConfig{
		HandshakeConfig:  handshake,
		VersionedPlugins: versions(nil),
		AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC},
		SkipHostEnv:      true,
		AutoMTLS:         l.spec.MutualTLS,
		StartTimeout:     timeout,
		UnixSocketConfig: &plugin.UnixSocketConfig{TempDir: dir},
		// Off, so that go-plugin never parses what the plugin prints: an odd JSON line
		// makes it panic.
		Logger:     hclog.New(&hclog.LoggerOptions{Level: hclog.Off}),
		SyncStdout: &lineWriter{emit: proc.log.output("stdout")},
		SyncStderr: &lineWriter{emit: proc.log.output("stderr")},
		RunnerFunc: func(_ hclog.Logger, cmd *exec.Cmd, _ string) (runner.Runner, error) {
			proc.cmd.Env = slices.Concat(l.env, cmd.Env, []string{envSocket + "=" + dir})
			return proc, nil
		},
		GRPCDialOptions: dialOptions(),
	})
}

func dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithStatsHandler(sentWatcher{}),
		grpc.WithIdleTimeout(0), // never redial: the socket may be gone
		grpc.WithDisableServiceConfig(),
		grpc.WithInitialWindowSize(window), grpc.WithInitialConnWindowSize(window),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
	}
}

// connect starts the process and waits for the handshake.
func (g *generation) connect(ctx context.Context) error {
	conn, err := within(ctx, func() (any, error) {
		protocol, err := g.client.Client()
		if err != nil {
			return nil, err
		}
		return protocol.Dispense(dispensed)
	})
	if err != nil {
		return g.handshakeError(ctx, err)
	}
	g.conn = conn.(*grpc.ClientConn)
	return nil
}

// glue is what go-plugin wants to know of our service, on both sides.
type glue struct {
	plugin.NetRPCUnsupportedPlugin
	server *server // nil on the host's side
}

var _ plugin.GRPCPlugin = glue{}

func (g glue) GRPCServer(_ *plugin.GRPCBroker, s *grpc.Server) error {
	pb.RegisterStoreServiceServer(s, g.server)
	return nil
}

func (g glue) GRPCClient(_ context.Context, _ *plugin.GRPCBroker, conn *grpc.ClientConn) (any, error) {
	return conn, nil
}

// versions is the offer of protocol versions, in the form that both sides of
// go-plugin take.
func versions(s *server) map[int]plugin.PluginSet {
	return map[int]plugin.PluginSet{ProtocolVersion: {dispensed: glue{server: s}}}
}
