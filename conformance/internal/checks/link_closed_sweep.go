package checks

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// closeSweep closes the connection of a process at each round trip of a call in turn.
type closeSweep struct {
	r     *kit.Run
	c     *kit.Client // is behind link
	link  kit.Link
	tally closeTally

	closeDelay time.Duration // between the first dropped byte and the close; see closeDelays
}

// closeTally counts the calls whose connection was closed.
type closeTally struct {
	closed    int // all such calls
	applied   int // calls that took effect
	abandoned int // calls that the check cancelled, because the plugin kept waiting
}

func (t *closeTally) add(u closeTally) {
	t.closed += u.closed
	t.applied += u.applied
	t.abandoned += u.abandoned
}

// closePoint selects when and how the connection of a call is closed.
type closePoint struct {
	responses        int // the number of responses that arrive before the close
	refuseReconnects bool
}

// describe returns the subject of a failure message about a call of the named verb.
func (at closePoint) describe(verb string) string {
	what := fmt.Sprintf("a %s whose connection was closed in place of response %d", verb, at.responses+1)
	if at.refuseReconnects {
		what += ", with reconnects refused,"
	}
	return what
}

const (
	// maxRoundTrips ends a sweep of a plugin whose background traffic is hit by every fault.
	maxRoundTrips = 32
	// refusalTime is how long the link refuses reconnects. It covers a driver's immediate retries.
	refusalTime = 100 * time.Millisecond
)

// forEachPoint calls try for each round trip, once with reconnects accepted and once with reconnects
// refused, until try reports that the call ended before the point. It visits only the round trips
// first, first+step and so on, counted from 0, so that several processes can share a sweep.
func (s *closeSweep) forEachPoint(first, step int, try func(closePoint) (reached bool)) {
	for n := first; n < maxRoundTrips; n += step {
		reached := try(closePoint{responses: n, refuseReconnects: false})
		if !reached {
			return
		}
		try(closePoint{responses: n, refuseReconnects: true})
	}
}

// closeDuring closes the connection at the given point of call, and returns the error of call.
// closed is false if the call ended before that point.
func (s *closeSweep) closeDuring(at closePoint, call func(context.Context) error) (closed bool, err error) {
	before := s.link.Traffic().Swallowed
	s.link.SwallowAfter(at.responses)

	ctx, cancel := s.r.Within(faultHitTimeout)
	defer cancel()
	var abandoned bool
	concurrently(s.r, func() {
		defer cancel()
		err = call(ctx)
		abandoned = err != nil && ctx.Err() != nil
	}, func() {
		closed = s.closeOnResponse(ctx, before, at.refuseReconnects)
	})

	if closed {
		s.tally.closed++
		if abandoned {
			s.tally.abandoned++
		}
	}
	return closed, err
}

// closeOnResponse waits until the link has dropped more than swallowedBefore, closes the
// connection and restores the link. It returns false if ctx ended before a response was dropped.
func (s *closeSweep) closeOnResponse(ctx context.Context, swallowedBefore int64, refuseReconnects bool) bool {
	defer s.link.Mend() // closes the connections on which a response was dropped
	if !awaitSwallowed(ctx, s.r, s.link, swallowedBefore) {
		return false
	}

	_ = wait.For(ctx, s.closeDelay) // ctx ends when the call returns
	if refuseReconnects {
		s.link.Cut()
		_ = wait.For(ctx, refusalTime)
	}
	return true
}
