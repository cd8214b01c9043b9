package kit

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// OpenLinked opens a process that reaches the store through its own [Link]. The check must declare
// [NeedLink].
func (r *Run) OpenLinked() (*Client, Link) { return r.OpenLinkedIn("") }

// OpenOwn opens a process that is closed after the check instead of being reused.
func (r *Run) OpenOwn(name string) *Client {
	c, err := r.adopt(name)(open(r.ctx, r.suite.Subject, ""))
	r.must(err, "opening a process")
	return c
}

// TryOpen opens one more process and returns the error if that fails. ctx bounds the startup.
func (r *Run) TryOpen(ctx context.Context) error {
	_, err := r.adopt("")(open(ctx, r.suite.Subject, ""))
	return err
}

// Close closes a client's process before the check ends. The process must not be shared with
// another check.
func (r *Run) Close(c *Client) {
	r.disown(c)
	r.must(closeAll([]Process{c.process}), "closing the plugin of %s", c.name)
}

// Kill terminates a client's process as by kill -9. The check must declare [NeedKill].
func (r *Run) Kill(c *Client) {
	r.disown(c)
	r.atEnd(func() { closeAll([]Process{c.process}) }) // closing a killed process may fail
	r.must(c.process.(Killer).Kill(), "killing the plugin of %s", c.name)
}

// disown makes the caller responsible for closing the client's process.
func (r *Run) disown(c *Client) {
	r.mu.Lock()
	defer r.mu.Unlock()

	belongsToClient := func(p Process) bool { return p == c.process }
	r.own = slices.DeleteFunc(r.own, belongsToClient)
	r.pooled = slices.DeleteFunc(r.pooled, belongsToClient)
}

// Freeze suspends a client's process as by SIGSTOP, until thaw is called or the check ends. The
// check must declare [NeedFreeze].
func (r *Run) Freeze(c *Client) (thaw func()) {
	f := c.process.(Freezer)
	r.must(f.Freeze(), "stopping the plugin of %s", c.name)

	// Ignore the error: a plugin that was killed in the meantime need not be resumed.
	thaw = sync.OnceFunc(func() { _ = f.Thaw() })
	r.atEnd(thaw)
	return thaw
}

// StartHost starts a host that claims and holds the run of req. The check must declare [NeedHost].
func (r *Run) StartHost(req store.ClaimRequest) (Host, Grant) {
	called := time.Now()
	h, err := r.suite.Subject.(Hoster).StartHost(r.ctx, "", req)
	r.must(err, "starting a host")
	r.atEnd(func() { _ = h.Close() })

	a := Claimed{ClaimAnswer: h.Claimed(), Span: Span{Called: called, Returned: time.Now()}}
	r.trace.recordStart("claim", called)
	r.trace.recordReturn("claim", tracedCall{Span: a.Span, process: "host", request: req, outcome: a.ClaimAnswer})

	if a.Verdict != store.VerdictWon {
		r.Fatalf("%s through a host's plugin: want won, got %s", show(req), show(a.ClaimAnswer))
	}
	return h, Grant{Claimed: a, Req: req}
}

// Server returns the store's server. The check must declare [NeedPause] or [NeedCrash], and set
// [Check.Alone]. Processes that were opened earlier are not reused after the check.
func (r *Run) Server() Server {
	r.atEnd(func() {
		_ = r.suite.pool.close() // their connections are broken

		r.mu.Lock()
		r.own = append(r.own, r.pooled...)
		r.pooled = nil
		r.mu.Unlock()
	})
	return r.suite.Subject.(Served).Server()
}

// OpenSmall opens n processes on the store that [Run.Exhaust] fills. The check must declare
// [NeedSpace].
func (r *Run) OpenSmall(n int) []*Client {
	openSmall := func() (Process, error) { return r.suite.Subject.(Scarce).OpenSmall(r.ctx) }

	clients := make([]*Client, n)
	for i := range clients {
		p, err := callBounded(r.ctx, openSmall)
		clients[i], err = r.adopt(fmt.Sprintf("p%d", i+1))(p, err)
		r.must(err, "opening the store that is to be filled")
	}
	return clients
}

// Exhaust makes the store run out of space or connections, until the returned function is called or
// the check ends. The check must declare that need and set [Check.Alone]. Exhaust ignores the
// check's time limit, so that the server is always restored.
func (r *Run) Exhaust(what Needs) (giveBack func()) {
	detachedContext := func() (context.Context, context.CancelFunc) {
		return context.WithTimeout(context.WithoutCancel(r.ctx), time.Minute)
	}

	ctx, cancel := detachedContext()
	defer cancel()
	release, err := r.suite.Subject.(Scarce).Exhaust(ctx, what)
	r.must(err, "exhausting the store's %v", what)

	giveBack = sync.OnceFunc(func() {
		ctx, cancel := detachedContext()
		defer cancel()
		if err := release(ctx); err != nil {
			r.end(Error, transientFailure, fmt.Sprintf("releasing the store's exhausted %v: %v", what, err))
		}
	})
	r.atEnd(giveBack)
	return giveBack
}

// OpenFresh opens the named store, which is private to this check. The check must declare
// [NeedFresh].
func (r *Run) OpenFresh(name string) *Client {
	c, err := r.TryOpenFresh(name)
	if err != nil {
		reopen := func() error {
			_, err := r.TryOpenFresh(name)
			return err
		}
		if transient.Is(err) && r.persists(err, reopen) {
			r.Fatalf("opening a new store: %v%s", err, persisted)
		}
		r.Unexpected(err, "opening a new store: %v", err)
	}
	return c
}

// TryOpenFresh is like OpenFresh, but returns the error if the plugin refuses to open the store.
func (r *Run) TryOpenFresh(name string) (*Client, error) {
	s := r.suite.Subject.(Tamperer)
	p, err := callBounded(r.ctx, func() (Process, error) { return s.OpenFresh(r.ctx, r.Namespace(name)) })
	return r.adopt(name)(p, err)
}

// OpensMissing reports whether the subject opens the named store, which must be unused, for a command
// that only reads. hasOption reports that the subject declares the option create, which was then false.
// The check must declare [NeedFresh].
func (r *Run) OpensMissing(name string) (opened, hasOption bool) {
	s, ok := r.suite.Subject.(interface {
		OpensMissing(ctx context.Context, name string) (opened, hasOption bool)
	})
	if !ok {
		return false, false
	}
	return s.OpensMissing(r.ctx, r.Namespace(name))
}

// Tamper applies an operation to the named fresh store, bypassing the plugin. The check must
// declare [NeedTamper].
func (r *Run) Tamper(name string, what Tampering) []string {
	tamper := func() ([]string, error) { return r.suite.Subject.(Tamperer).Tamper(r.ctx, r.Namespace(name), what) }
	repeat := func() error {
		_, err := tamper()
		return err
	}

	lines, err := tamper()
	if !transient.Final(err) && r.persists(err, repeat) {
		r.end(Error, crash, fmt.Sprintf("tampering with the store (%s): %v%s", what, err, persisted))
		runtime.Goexit()
	}
	r.must(err, "tampering with the store (%s)", what)
	return lines
}

// Skew returns how far the store's clock is ahead of the local clock, to the nearest second, or
// 0 if the store does not report its time. A check that needs a skewed clock must declare [NeedSkew].
func (r *Run) Skew() time.Duration { return r.suite.skew }

// SetClock sets how far the store's clock is ahead of the local clock after the next restart of its
// [Server]. The check must declare [NeedClock].
func (r *Run) SetClock(ctx context.Context, ahead time.Duration) error {
	return r.suite.Subject.(Clocked).SetClock(ctx, ahead)
}

// Within returns a child of the check's context that ends after d, for calls that are expected to
// time out.
func (r *Run) Within(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.ctx, d)
}

// Outwait is like Within, but the subject's own timeout is expected to end a call too. d must be shorter than
// Suite.CallLimit.
func (r *Run) Outwait(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithValue(r.ctx, outwaitKey{}, true), d)
}

type outwaitKey struct{}
