package containers

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
)

// errUnreachable reports a failed dial, as opposed to a connection that was accepted and closed.
var errUnreachable = errors.New("the published port is unreachable")

// routeTimeout is how long dials may fail before the address is suspected. It allows for a server
// that logs Spec.Ready before it listens, and for an engine that forwards ports with a delay.
const routeTimeout = 30 * time.Second

const routeRemedy = "if this process runs in a container or the engine is remote, set " + engine.HostOverride +
	" to the engine's host, such as host.docker.internal; otherwise check that the server listens on its port on all interfaces"

// routeWatch detects, long before startTimeout, that this process dials the wrong host. Failed dials
// alone do not prove that, because Podman refuses connections until a slow server listens.
type routeWatch struct {
	spec Spec

	isDone       bool      // a dial has succeeded, so the host is right
	hasWarned    bool      // the remedy was printed
	firstFailure time.Time // zero until a dial fails
	readyAt      time.Time // when Spec.Ready was first seen in the log; zero until then
}

// observe records portErr, a result of checkStaysOpen. It prints the remedy when dials have failed
// for routeTimeout, and returns an error when the server has also been ready for that long.
func (w *routeWatch) observe(portErr error, checkLog func() error) error {
	if !errors.Is(portErr, errUnreachable) {
		w.isDone = true
	}
	if w.isDone {
		return nil
	}

	if w.firstFailure.IsZero() {
		w.firstFailure = time.Now()
	}
	awaitsLog := w.spec.Ready != "" && w.readyAt.IsZero()
	if awaitsLog && checkLog() == nil {
		w.readyAt = time.Now()
	}

	if !w.readyAt.IsZero() && time.Since(w.readyAt) >= routeTimeout {
		return fmt.Errorf("the server %s is ready, but %w; %s", w.spec.Image, portErr, routeRemedy)
	}
	if !w.hasWarned && time.Since(w.firstFailure) >= routeTimeout {
		w.hasWarned = true
		engine.Warnf(w.spec.Console, "still waiting for the server %s: %v; %s", w.spec.Image, portErr, routeRemedy)
	}
	return nil
}
