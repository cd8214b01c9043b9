package kit

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// OpenLinked opens a process with a link of its own to the store. The check must
// say [NeedLink].
func (r *Run) OpenLinked() (*Client, Link) {
	p, link, err := r.suite.Subject.(Linker).OpenLinked(r.ctx, "")
	c, err := r.keep("linked")(p, err)
	r.must(err, "opening a process over a link of its own")
	r.atEnd(link.Mend)
	return c, link
}

// OpenOwn opens a process that no other check gets afterwards.
func (r *Run) OpenOwn(name string) *Client {
	c, err := r.keep(name)(open(r.ctx, r.suite.Subject, ""))
	r.must(err, "opening a process")
	return c
}

// TryOpen opens one more process, if the store lets it in, for what it says. ctx bounds
// the launch.
func (r *Run) TryOpen(ctx context.Context) error {
	_, err := r.keep("")(open(ctx, r.suite.Subject, ""))
	return err
}

// Close closes a client's process before the check is over. It must be one that
// the check has for itself.
func (r *Run) Close(c *Client) {
	r.forget(c)
	r.must(closeAll([]Process{c.process}), "closing the plugin of %s", c.name)
}

// Kill ends a client's process as kill -9 does. The check must say [NeedKill].
func (r *Run) Kill(c *Client) {
	r.forget(c)
	r.atEnd(func() { closeAll([]Process{c.process}) }) // it has nothing left to close well
	r.must(c.process.(Killer).Kill(), "killing the plugin of %s", c.name)
}

// forget leaves the closing of a client's process to the caller.
func (r *Run) forget(c *Client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	its := func(p Process) bool { return p == c.process }
	r.own, r.pooled = slices.DeleteFunc(r.own, its), slices.DeleteFunc(r.pooled, its)
}

// Freeze stops a client's process as SIGSTOP does, until the returned function is
// called, or the check is over. The check must say [NeedFreeze].
func (r *Run) Freeze(c *Client) (thaw func()) {
	f := c.process.(Freezer)
	r.must(f.Freeze(), "stopping the plugin of %s", c.name)
	// A plugin that was killed meanwhile is as good as one that goes on.
	thaw = sync.OnceFunc(func() { _ = f.Thaw() })
	r.atEnd(thaw)
	return thaw
}

// StartHost starts a host that holds the run of req. The check must say
// [NeedHost].
func (r *Run) StartHost(req store.ClaimRequest) (Host, Grant) {
	called := time.Now()
	h, err := r.suite.Subject.(Hoster).StartHost(r.ctx, "", req)
	r.must(err, "starting a host")
	r.atEnd(func() { _ = h.Close() })
	a := Claimed{h.Claimed(), Span{called, time.Now()}}
	r.trace.makes("claim", called)
	r.trace.returned("claim", traced{a.Span, "host", req, a.ClaimAnswer})
	if a.Verdict != store.VerdictWon {
		r.Fatalf("%s through a host's plugin: want won, got %s", show(req), show(a.ClaimAnswer))
	}
	return h, Grant{a, req}
}

// Server is the store's own process. The check must say [NeedPause] or
// [NeedCrash], and that it runs [Check.Alone]. Processes that were lent before are
// not lent again.
func (r *Run) Server() Server {
	r.atEnd(func() {
		_ = r.suite.pool.close() // their connections are broken
		r.mu.Lock()
		r.own, r.pooled = append(r.own, r.pooled...), nil
		r.mu.Unlock()
	})
	return r.suite.Subject.(Served).Server()
}

// OpenSmall opens n processes onto the store that [Run.Exhaust] fills. The check
// must say [NeedSpace].
func (r *Run) OpenSmall(n int) []*Client {
	clients := make([]*Client, n)
	for i := range clients {
		var err error
		clients[i], err = r.keep(fmt.Sprintf("p%d", i+1))(bounded(r.ctx, func() (Process, error) { return r.suite.Subject.(Scarce).OpenSmall(r.ctx) }))
		r.must(err, "opening the store that is to be filled")
	}
	return clients
}

// Exhaust lets the store run out of space or of connections, until the returned
// function is called, or the check is over. The check must say that need, and that
// it runs [Check.Alone]. It does not end with the check's time: a server must not
// stay so.
func (r *Run) Exhaust(what Needs) (giveBack func()) {
	within := func() (context.Context, context.CancelFunc) {
		return context.WithTimeout(context.WithoutCancel(r.ctx), time.Minute)
	}
	ctx, cancel := within()
	defer cancel()
	back, err := r.suite.Subject.(Scarce).Exhaust(ctx, what)
	r.must(err, "using up what the store has of %v", what)
	giveBack = sync.OnceFunc(func() {
		ctx, cancel := within()
		defer cancel()
		if err := back(ctx); err != nil {
			r.end(Error, transientFailure, fmt.Sprintf("giving back what the store had of %v: %v", what, err))
		}
	})
	r.atEnd(giveBack)
	return giveBack
}

// OpenFresh opens the store of that name of this check, which is nobody else's.
// The check must say [NeedFresh].
func (r *Run) OpenFresh(name string) *Client {
	c, err := r.TryOpenFresh(name)
	if err != nil {
		r.Unexpected(err, "opening a store that is set up anew: %v", err)
	}
	return c
}

// TryOpenFresh is OpenFresh where the plugin may refuse.
func (r *Run) TryOpenFresh(name string) (*Client, error) {
	s := r.suite.Subject.(Tamperer)
	return r.keep(name)(bounded(r.ctx, func() (Process, error) { return s.OpenFresh(r.ctx, r.Namespace(name)) }))
}

// Tamper does something to the fresh store of that name, past the plugin. The
// check must say [NeedTamper].
func (r *Run) Tamper(name string, what Tampering) []string {
	lines, err := r.suite.Subject.(Tamperer).Tamper(r.ctx, r.Namespace(name), what)
	r.must(err, "tampering with the store (%s)", what)
	return lines
}

// Skew is how far the store's clock is ahead of this machine's. The check must say
// [NeedSkew].
func (r *Run) Skew() time.Duration { return r.suite.skew }

// SetClock has the store's clock run that far ahead of this machine's from when its
// [Server] is started again. The check must say [NeedClock].
func (r *Run) SetClock(ctx context.Context, ahead time.Duration) error {
	return r.suite.Subject.(Clocked).SetClock(ctx, ahead)
}

// Within returns a context of the check's that ends after d, for calls that are
// expected to be cut off.
func (r *Run) Within(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.ctx, d)
}
