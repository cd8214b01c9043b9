package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	plugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
	"github.com/anarchon-go/anarchon/storekit/internal/process"
	"github.com/anarchon-go/anarchon/storekit/internal/server"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// generation is one process of a plugin. Every restart creates a new generation.
type generation struct {
	proc    *process.Process
	log     *pluginlog.Output
	client  *plugin.Client
	conn    *grpc.ClientConn
	server  *server.Server // replaces client and conn for an in-process backend
	info    Info
	dir     *process.SocketDir
	readyAt time.Time // when the plugin became ready

	embedded bool // the process runs this program's own executable

	probing atomic.Bool // a health check is in flight
}

// fetchInfo calls Info and checks the plugin's protocol version and Plugin.MinVersion.
func (g *generation) fetchInfo(ctx context.Context, l *launcher) error {
	resp, _, err := rpcInfo.call(ctx, g, &pb.InfoRequest{})
	if err != nil {
		return g.launchError(ctx, "info", err)
	}
	g.info, err = infoFromProto(resp)
	if err != nil {
		return err
	}

	if p := g.info.Protocols; len(p) > 0 && !slices.Contains(p, ProtocolVersion) {
		return fmt.Errorf("the plugin serves versions %v of the plugin protocol, but this program requires version %d", p, ProtocolVersion)
	}
	if l.spec.MinVersion != "" {
		return checkVersion(g.info.Version, l.spec.MinVersion)
	}
	return nil
}

// configure sends the configuration to the plugin, which opens its store.
func (g *generation) configure(ctx context.Context, l *launcher) error {
	l.config = l.config.withCurrentFiles(l.lastValues)
	config := l.workDir.resolvePaths(l.config, g.proc.InProcess())
	addSecrets(&g.log.Scrubber, g.info.Options, config)

	if l.lacksLocation() {
		if err := l.refuseDefaultServer(g.info); err != nil {
			return err
		}
	}
	// The host validates too, because a plugin in another language may be less strict.
	if _, err := parseConfig(g.info.Options, config); err != nil {
		return openError(fmt.Errorf("%w: %w", store.ErrInvalid, err))
	}
	if err := l.requireNamespace(g.info); err != nil {
		return err
	}

	configured, _, err := rpcConfigure.call(ctx, g, &pb.ConfigureRequest{Config: config.values, Files: config.files})
	l.workDir.recordStoreFile(g.info, config) // even after an error, which StartWithoutStore may retry
	if err != nil {
		late := expired(ctx, err)
		err = g.launchError(ctx, "configure", err)
		if late {
			return unavailableError(err) // a timeout is how an unreachable store usually shows
		}
		return err
	}
	if configured.GetError() == nil {
		return nil
	}

	refused := openError(wire.ToError(configured.GetError(), g.log.Scrub))
	if configured.GetAway() {
		refused = unavailableError(refused)
	}

	overdue := context.DeadlineExceeded // the plugin's timer may fire before the host's
	if strings.Contains(refused.Error(), overdue.Error()) && expired(ctx, status.FromContextError(overdue).Err()) {
		return fmt.Errorf("%w (no answer in time: %w)", refused, context.Cause(ctx))
	}
	return refused
}

// launchError describes an Info or Configure call that got no response.
func (g *generation) launchError(ctx context.Context, what string, err error) error {
	if expired(ctx, err) {
		return g.withLastOutput(fmt.Errorf("%s: no answer in time: %w", what, context.Cause(ctx)))
	}
	if g.waitEnded() {
		if g.embedded { // a goroutine that an init function started can exit after the handshake
			return fmt.Errorf("%s: %s\n%s", what, g.proc.DescribeExit(), embeddedRemedy)
		}
		return fmt.Errorf("%s: %s", what, g.proc.DescribeExit())
	}
	return fmt.Errorf("%s: %s", what, wire.CutMessage(g.log.Scrub(err.Error())))
}

// exitNoticeGrace is how long after a plugin's connection closes the host may learn that the
// process has exited. The usual lag is 3 ms; 94 ms was observed on a busy machine.
const exitNoticeGrace = 300 * time.Millisecond

// waitEnded reports whether the process has exited or exits within exitNoticeGrace.
func (g *generation) waitEnded() bool { return wait.ClosedWithin(exitNoticeGrace, g.proc.Done()) }

// destroy kills the process and releases its resources in bounded time.
func (g *generation) destroy() {
	if g.proc.InProcess() {
		// If Configure is still running, the server closes the backend when it returns.
		ctx, cancel := context.WithTimeout(context.Background(), exitGrace)
		defer cancel()
		_, _, _ = rpcStop.call(ctx, g, &pb.StopRequest{})
		g.proc.Kill()
		return
	}

	g.proc.Kill()
	gone := wait.EndsWithin(2*time.Second, func() {
		g.client.Kill() // closes the connection; returns soon because the process was killed
		g.dir.Remove()
	})
	if !gone {
		// The process is stuck in the kernel and survived SIGKILL. Stop waiting; the goroutine
		// cleans up if the process ever exits.
		g.log.LogHost(slog.LevelError, "plugin process did not exit after SIGKILL", "pid", g.proc.PID())
	}
}

// exitGrace is how long destroy waits for an in-process plugin to stop.
const exitGrace = time.Second

// exitTimeout is how long a plugin process may take to exit once its store is closed, unless
// [Plugin.CloseTimeout] ends first. A process on a loaded machine can need several seconds.
const exitTimeout = 10 * time.Second

// close shuts the plugin down gracefully: the plugin closes its store and then exits. A process
// that is still running at deadline is killed.
func (g *generation) close(deadline time.Time) error {
	defer g.destroy()
	if g.ended() {
		return nil
	}

	// The plugin's timeout is shorter than the call's, so that the plugin can still report an error.
	// The last quarter of the budget is for its exit.
	budget := time.Until(deadline)
	ctx, cancel := context.WithTimeout(context.Background(), budget*3/4)
	defer cancel()
	resp, sent, err := rpcStop.call(ctx, g, &pb.StopRequest{TimeoutMs: (budget * 2 / 3).Milliseconds()})
	switch {
	case err != nil && g.waitEnded():
		if !sent {
			return nil // the process had already exited
		}
		return errors.New(g.proc.DescribeExit())
	case err != nil:
		return fmt.Errorf("the plugin did not stop (%s) and was killed", g.log.Scrub(err.Error()))
	case resp.GetError() != nil:
		err = fmt.Errorf("stop: %w", wire.ToError(resp.GetError(), g.log.Scrub))
	}

	g.proc.CloseLifeline()
	if !wait.ClosedWithin(min(exitTimeout, time.Until(deadline)), g.proc.Done()) {
		err = errors.Join(err, errors.New(transient.PluginNotExited))
	}
	return err
}
