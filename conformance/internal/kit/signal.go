package kit

import (
	"errors"
	"os"

	"github.com/anarchon-go/anarchon/conformance/internal/skip"
)

// Signaler is a [Process] that can receive signals.
type Signaler interface {
	// Signal sends a signal to the plugin. The returned function reports whether the process that
	// received the signal is still running.
	Signal(sig os.Signal) (running func() bool, err error)
}

// Signal sends a signal to a client's process, which must come from [Run.OpenOwn]. The returned
// function reports whether that process is still running. The check must declare [NeedKill], and is
// skipped if the process is not a [Signaler].
func (r *Run) Signal(c *Client, sig os.Signal) (running func() bool) {
	s, ok := c.process.(Signaler)
	if !ok {
		r.skip(NeedKill, skip.NotCovered+"the subject's processes cannot receive signals")
	}

	running, err := s.Signal(sig)
	if errors.Is(err, errors.ErrUnsupported) {
		r.skip(NeedKill, skip.NotCovered+"this system cannot send signals")
	}
	r.must(err, "sending the signal %q to the plugin of %s", sig, c.name)
	return running
}
