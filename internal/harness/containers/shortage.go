package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// Shortage describes how to exhaust a resource of a server: either with commands in its container
// (Take exhausts the resource and Give restores it), or with idle connections.
type Shortage struct {
	Take, Give []string
	Idle       int // number of idle connections that leaves no room for other clients
}

// None reports whether s defines no way to exhaust the resource.
func (s Shortage) None() bool { return len(s.Take) == 0 && s.Idle == 0 }

// releaseTimeout limits the Give command after a failed Take, and the wait for the server to close
// a connection.
const releaseTimeout = 30 * time.Second

// Exhaust makes the server run out of the resource that s describes. The returned function restores
// the resource.
func (c *Container) Exhaust(ctx context.Context, s Shortage) (giveBack func(context.Context) error, err error) {
	if s.Idle > 0 {
		return c.holdIdleConnections(ctx, s.Idle)
	}

	give := func(ctx context.Context) error {
		_, err := c.Exec(ctx, s.Give...)
		return err
	}
	if _, err := c.Exec(ctx, s.Take...); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		defer cancel()
		return nil, errors.Join(err, give(ctx)) // undo a partial Take
	}
	return give, nil
}

// holdIdleConnections keeps n idle connections open. Servers close connections that exceed their
// limit, and some close idle ones, so each connection is reopened to take any capacity that other
// clients release. Rejected connections are retried one at a time, because a flood of them would
// overload a server that forks a process per connection.
func (c *Container) holdIdleConnections(ctx context.Context, n int) (func(context.Context) error, error) {
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var holders sync.WaitGroup
	release := func(context.Context) error {
		cancel()
		holders.Wait()
		return nil
	}

	retryTicker := time.NewTicker(rejectedRetryInterval) // shared, so that each tick wakes one goroutine
	context.AfterFunc(life, retryTicker.Stop)

	dialed := make(chan error, n)
	for range n {
		holders.Go(func() {
			startTime := time.Now()
			conn, err := c.dialIdle(life)
			dialed <- err
			for {
				if err == nil {
					holdConnection(life, conn)
				}

				wasRejected := err != nil || time.Since(startTime) < rejectedWithin
				if wasRejected {
					select {
					case <-life.Done():
					case <-retryTicker.C:
					}
				}

				if life.Err() != nil {
					return
				}
				startTime = time.Now()
				conn, err = c.dialIdle(life)
			}
		})
	}

	for i := range n {
		if err := <-dialed; err != nil {
			err = fmt.Errorf("opening idle connection %d of %d to exhaust the server: %w", i+1, n, err)
			return nil, errors.Join(err, release(ctx))
		}
	}
	return release, nil
}

const (
	rejectedWithin        = 5 * time.Second       // a connection that closes sooner counts as rejected
	rejectedRetryInterval = 20 * time.Millisecond // interval between retries of rejected connections
)

var idleDialer = net.Dialer{Timeout: 10 * time.Second}

// partialMessage is an incomplete message, so servers keep waiting for the rest. A connection that
// sends nothing may not count towards the server's limit: with TCP_DEFER_ACCEPT the server sees a
// connection only after its first data, and a client notices that a full accept queue dropped its
// connection only after sending.
const partialMessage = "P"

// dialIdle opens one idle connection.
func (c *Container) dialIdle(ctx context.Context) (net.Conn, error) {
	conn, err := idleDialer.DialContext(ctx, "tcp", c.addr)
	if err != nil {
		return nil, err
	}
	_, _ = io.WriteString(conn, partialMessage) // if the write fails, the caller reconnects
	return conn, nil
}

// holdConnection keeps conn open until the server closes it or life ends. When life ends, it
// half-closes conn and waits for the server to close its side, because a busy server frees the
// capacity late.
func holdConnection(life context.Context, conn net.Conn) {
	defer conn.Close()

	unhook := context.AfterFunc(life, func() {
		_ = conn.SetReadDeadline(time.Now().Add(releaseTimeout))
		if c, ok := conn.(interface{ CloseWrite() error }); !ok || c.CloseWrite() != nil {
			conn.Close()
		}
	})
	defer unhook()

	_, _ = io.Copy(io.Discard, conn)
}
