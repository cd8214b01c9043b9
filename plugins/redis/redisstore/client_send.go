package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// exec sends the calls of b whose indexes are in which on a connection of the service's client, and
// returns one reply per index. It returns when ctx is done, even if the client ignores deadlines.
func (c *borrowedConn) exec(ctx context.Context, to route, b *batch, which []int, evalsha bool) []reply {
	calls, confirm := b.calls, b.confirm

	// The goroutine that sends the commands may outlive this call, so it works on copies.
	copies := make([]call, len(which))
	guards := make([]*writeGuard, len(which))
	cmds := make([]noRetryCmd, len(which))
	for n, i := range which {
		copies[n] = calls[i]
		copies[n].args = slices.Clone(calls[i].args)
		cmds[n] = newCommand(ctx, &copies[n], evalsha)
		if calls[i].script != nil {
			args := cmds[n].Args() // args[1] is the script's hash or text
			guards[n] = &writeGuard{text: args[1].(string)}
			args[1] = guards[n]
		}
	}

	var wait *redis.IntCmd
	if confirm != nil {
		wait = redis.NewIntCmd(ctx, confirm.Args()...)
	}
	done := c.detach(func() error { return execCommands(ctx, to.conn, cmds, wait) })

	replies := make([]reply, len(which))
	select {
	case execErr := <-done:
		for n := range replies {
			replies[n] = readReply(&copies[n], cmds[n].Cmd)
			if errors.Is(replies[n].err, errReply) && execErr != nil {
				replies[n].err = execErr // a hook failed without setting the command's error
			}
		}
		copyWaitResult(confirm, wait)
	case <-ctx.Done():
		for n := range replies {
			replies[n].err = ctx.Err()
		}
		if confirm != nil {
			confirm.SetErr(ctx.Err())
		}
	}

	for n, guard := range guards {
		if guard != nil {
			written := guard.seal()
			replies[n].err = classifyScriptError(copies[n].name(), replies[n].err, written)
		}
	}
	return replies
}

// writeGuard is a command argument that lets the driver write its command at most once, and records
// whether it did. With the service's client, an error alone does not show whether a script was sent:
// a dialer, a limiter or a credentials provider may return any error, and a hook may retry.
type writeGuard struct {
	text string
	used atomic.Bool
}

var errResend = errors.New("the client tried to send the command again; " +
	"hooks must not repeat a command whose NoRetry method returns true")

// MarshalBinary is called by the driver when it writes the command to a connection.
func (g *writeGuard) MarshalBinary() ([]byte, error) {
	if g.used.Swap(true) {
		return nil, errResend
	}
	return []byte(g.text), nil
}

// String returns the argument for hooks that log or trace commands.
func (g *writeGuard) String() string { return g.text }

// seal prevents any later write, and reports whether the command was written.
func (g *writeGuard) seal() (written bool) { return g.used.Swap(true) }

// classifyScriptError classifies err, which may be nil, by whether the script was written. It leaves
// the server's reply to a written script unclassified.
func classifyScriptError(name string, err error, written bool) error {
	switch {
	case written && isReply(err):
		return err
	case written:
		return errs.Unknown(name, err) // even a dial error may come from a hook's retry
	case errors.Is(err, redis.ErrPoolTimeout), errors.Is(err, redis.ErrPoolExhausted), err == context.DeadlineExceeded:
		err = fmt.Errorf("the client provided no connection: %w; "+
			"if the server is reachable, raise the client's PipelinePoolSize or PoolSize", err)
	}
	return errs.NotApplied(name, err)
}
