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
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// generation is one process of a plugin, configured and ready.
type generation struct {
	proc   *process
	log    *hostLog
	client *plugin.Client
	conn   *grpc.ClientConn
	server *server // in place of these two, of a backend in this process
	info   Info
	dir    *socketDir
	born   time.Time // when it was ready

	embedded bool // it is this program's own file

	probing atomic.Bool // its health is being asked
}

// ask asks what the plugin is, and if it is what was asked for.
func (g *generation) ask(ctx context.Context, l *launcher) error {
	resp, _, err := rpcInfo.call(ctx, g, &pb.InfoRequest{})
	if err != nil {
		return g.callError(ctx, "info", err)
	}
	if g.info, err = infoFromProto(resp); err != nil {
		return err
	}
	if p := g.info.Protocols; len(p) > 0 && !slices.Contains(p, ProtocolVersion) {
		return fmt.Errorf("it serves versions %v of the plugin protocol, and this program speaks version %d", p, ProtocolVersion)
	}
	if l.spec.MinVersion != "" {
		return checkVersion(g.info.Version, l.spec.MinVersion)
	}
	return nil
}

// configure gives the plugin its configuration.
func (g *generation) configure(ctx context.Context, l *launcher) error {
	l.config = l.config.current()
	config := l.config
	g.log.learn(g.info.Options, config)
	// Checked here too: a plugin in another language may be less strict.
	if _, err := parseConfig(g.info.Options, config); err != nil {
		return openError(fmt.Errorf("%w: %w", store.ErrInvalid, err))
	}
	configured, _, err := rpcConfigure.call(ctx, g, &pb.ConfigureRequest{Config: config.values, Files: config.files})
	if err != nil {
		late := expired(ctx, err)
		if err = g.callError(ctx, "configure", err); late {
			return awayError(err) // what a store does that is cut off
		}
		return err
	}
	if configured.GetError() == nil {
		return nil
	}
	refused := openError(wire.ToError(configured.GetError(), g.log.scrub))
	if configured.GetAway() {
		refused = awayError(refused)
	}
	overdue := context.DeadlineExceeded // the plugin's timer may be the faster one
	if strings.Contains(refused.Error(), overdue.Error()) && expired(ctx, status.FromContextError(overdue).Err()) {
		return fmt.Errorf("%w (no answer in time: %w)", refused, context.Cause(ctx))
	}
	return refused
}

// callError explains a failed call of a launch.
func (g *generation) callError(ctx context.Context, what string, err error) error {
	if expired(ctx, err) {
		return g.withWords(fmt.Errorf("%s: no answer in time: %w", what, context.Cause(ctx)))
	}
	if g.waitEnded() {
		return fmt.Errorf("%s: %s", what, g.proc.obituary())
	}
	return fmt.Errorf("%s: %s", what, wire.CutMessage(g.log.scrub(err.Error())))
}

// deathGrace is how long the news of a process's end may lag behind the end of
// its connection. 3 ms are usual; 94 ms were seen on a busy machine.
const deathGrace = 300 * time.Millisecond

// waitEnded reports whether the process has ended, or does so presently.
func (g *generation) waitEnded() bool { return closedWithin(deathGrace, g.proc.done) }

// destroy kills the process and gives everything back, within a bound.
func (g *generation) destroy() {
	if g.proc.here {
		// What still opens its store closes it when that is done.
		ctx, cancel := context.WithTimeout(context.Background(), exitGrace)
		defer cancel()
		_, _, _ = rpcStop.call(ctx, g, &pb.StopRequest{})
		g.proc.kill()
		return
	}
	g.proc.kill()
	gone := endsWithin(2*time.Second, func() {
		g.client.Kill() // closes the connection; bounded, now that the process dies
		g.dir.remove()
	})
	if !gone {
		// A process that even SIGKILL does not end (it hangs in the kernel) is left to
		// its fate; the goroutine cleans up when it goes.
		g.log.queue.say(slog.LevelError, "the plugin's process does not end", "pid", g.proc.pid())
	}
}

// exitGrace is how long a plugin may take to exit once its store is closed.
const exitGrace = time.Second

// close ends the process in good order within the time until deadline: the
// plugin closes its store, then exits; what is left at the deadline is killed.
func (g *generation) close(deadline time.Time) error {
	defer g.destroy()
	if g.ended() {
		return nil
	}
	budget := time.Until(deadline)
	ctx, cancel := context.WithTimeout(context.Background(), budget*3/4)
	defer cancel()
	resp, sent, err := rpcStop.call(ctx, g, &pb.StopRequest{TimeoutMs: (budget * 2 / 3).Milliseconds()})
	switch {
	case err != nil && g.waitEnded():
		if !sent {
			return nil // it had ended before
		}
		return errors.New(g.proc.obituary())
	case err != nil:
		return fmt.Errorf("it did not stop (%s) and was killed", g.log.scrub(err.Error()))
	case resp.GetError() != nil:
		err = fmt.Errorf("stop: %w", wire.ToError(resp.GetError(), g.log.scrub))
	}
	g.proc.letGo()
	if !closedWithin(min(exitGrace, time.Until(deadline)), g.proc.done) {
		err = errors.Join(err, errors.New("it did not exit and was killed"))
	}
	return err
}
