package natsstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
)

// controlPrefix starts the keys of control records.
const controlPrefix = "control."

// controlProbeInterval is how long a denied probe is trusted. The server logs an error for every
// denied publish, so probes must be rare.
const controlProbeInterval = time.Minute

// controlPermission records whether the user may write control records. A user whose permissions
// list the kinds of records one by one, instead of the namespace's wildcard, may lack this one.
type controlPermission struct {
	log *slog.Logger

	mu       sync.Mutex // held during a probe, so that a batch of writes sends only one
	granted  bool
	deniedAt time.Time // time of the last denied probe; zero if there was none
}

// checkControlPermission returns [store.ErrUnsupported] if the user may run jobs but not write
// control records, and logs a warning the first time. Reads need no such check, because their
// permission covers the whole stream.
func (c *cells) checkControlPermission(ctx context.Context, key string) error {
	p := &c.control
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.granted {
		return nil
	}
	if c.writeDenied != nil && !c.hasWritten.Load() { // a read-only user, unless that has changed
		_, err := c.probePublish(ctx, c.stream, c.root+key)
		p.granted = err == nil
		return err
	}

	subject := c.root + controlPrefix + ">"
	if p.deniedAt.IsZero() || time.Since(p.deniedAt) >= controlProbeInterval {
		if err := context.Cause(ctx); err != nil {
			return notApplied("check the permission to publish to %q: %w", subject, err)
		}

		_, err := c.probePublish(ctx, c.stream, c.root+key)
		if !errors.Is(err, nats.ErrPermissionViolation) {
			p.granted = err == nil
			return err
		}

		if p.deniedAt.IsZero() {
			p.log.Warn("the NATS user may not write control records; grant the permission to publish to the subject", "subject", subject)
		}
		p.deniedAt = time.Now()
	}
	return fmt.Errorf("%w: nats: the user may not write control records; grant the permission to publish to %q",
		store.ErrUnsupported, subject)
}
