package checks

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// closedCheck tests how a plugin classifies its own errors. The other link checks cancel the call,
// so they see the host's error, which is always unknown.
var closedCheck = kit.Check{
	ID:       "link/closed",
	Promises: []string{"R-ERROR-3"},
	Says: "for each round trip of every call, " +
		"the request reaches the store and the connection is closed in place of the response, " +
		"once with reconnects accepted and once with reconnects refused: " +
		"a call that took effect is never reported as not applied or as refused, " +
		"and a read or a call that must be refused returns the correct response or an error",
	Causes: "an error of a read is treated as a missing record or as the end of the results; " +
		"every error of a write or a COMMIT is wrapped in store.ErrNotApplied; " +
		"the driver resends the write and reports only the error of the last try; " +
		"a resent write conflicts with its own first copy",
	Needs: kit.NeedLink,
	Limit: 3 * time.Minute,
	Do: func(r *kit.Run) {
		concurrently(r, func() { sweepWrites(r) }, func() { sweepReads(r) })
	},
}

// sweepWrites closes the connection at each round trip of each call that changes the store.
func sweepWrites(r *kit.Run) {
	other := r.Open(1)[0]
	verbs := writeVerbs(r, other)
	tallies := make([]closeTally, len(verbs))
	r.Parallel(len(verbs), func(i int) { tallies[i] = sweepWrite(r, verbs[i], other) })

	for i, t := range tallies {
		r.Figure("connections closed during a "+verbs[i].name, "%d, of which %d after the write; "+
			"%d calls did not return on their own",
			t.closed, t.applied, t.abandoned)
	}
}

// writeVerb is a call that changes the store.
type writeVerb struct {
	name string
	// prepare uses other to set up a new job, and returns a call of the verb on that job.
	prepare func(r *kit.Run, other *kit.Client) writeCall
	// processes is the number of processes that share the verb's round trips, so that their waits
	// for reconnects overlap.
	processes int
}

// writeCall is one call of a [writeVerb]. A correct store accepts the call.
type writeCall struct {
	// send makes the call through c, and reports whether the response is a refusal.
	send func(ctx context.Context, c *kit.Client) (refused bool, err error)
	// applied reports whether another process sees the effect of the call. It may change the job,
	// so it is called only once.
	applied func() bool
}

// writeVerbs returns the verbs that the subject implements and whose effect can be observed.
func writeVerbs(r *kit.Run, c *kit.Client) []writeVerb {
	verbs := []writeVerb{{name: "claim", prepare: prepareClaimCall, processes: 1}}
	if r.Leases() {
		verbs = append(verbs, writeVerb{name: "heartbeat", prepare: prepareHeartbeatCall, processes: 1})
	}
	if r.Leases() || r.Description().History {
		verbs = append(verbs, writeVerb{name: "finish", prepare: prepareFinishCall, processes: 1})
	}
	if r.Leases() && canPause(r, c) {
		verbs = append(verbs, writeVerb{name: "pause", prepare: preparePauseCall, processes: 1})
	}
	if r.Leases() && supportsControl(r, c) {
		verbs = append(verbs, writeVerb{name: "write of control records", prepare: prepareControlCall, processes: 1})
	}
	if r.Leases() && canPrune(r, c) {
		verbs = append(verbs, writeVerb{name: "prune", prepare: preparePruneCall, processes: 2})
	}
	return verbs
}

// canPause reports whether the subject implements pauses. It ends the pause of a job that never
// ran, which changes nothing.
func canPause(r *kit.Run, c *kit.Client) bool {
	_, err := store.SetPause(r.Context(), c.Store(), store.PauseRequest{Job: r.Job("never paused"), By: "ann"})
	return !errors.Is(err, store.ErrUnsupported)
}

// canPrune reports whether the subject implements Prune. It prunes a job that never ran.
func canPrune(r *kit.Run, c *kit.Client) bool {
	_, err := store.Prune(r.Context(), c.Store(), pruneOf(1, r.Job("never ran")))
	return !errors.Is(err, store.ErrUnsupported)
}

func prepareClaimCall(r *kit.Run, other *kit.Client) writeCall {
	req := freshClaim(r)
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := c.TryClaimContext(ctx, req)
			return a.Verdict != store.VerdictWon, err
		},
		applied: func() bool {
			return other.Refused(r.Ask(req.Job, 0, "b"), store.VerdictWon, takenVerdict(r)).Verdict != store.VerdictWon
		},
	}
}

func prepareHeartbeatCall(r *kit.Run, other *kit.Client) writeCall {
	g := other.Win(freshClaim(r))
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := c.TryHeartbeatContext(ctx, g.Beat(4*kit.Long))
			return !a.Renewed, err
		},
		applied: func() bool {
			runs := other.Unfinished(g.Req.Job).Runs
			return len(runs) == 1 && runs[0].Left > 2*kit.Long
		},
	}
}

func prepareFinishCall(r *kit.Run, other *kit.Client) writeCall {
	g := other.Win(freshClaim(r))
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := c.TryFinishContext(ctx, g.End(store.OutcomeSuccess, ""))
			return !a.Recorded && r.Leases(), err // a claim-only store may refuse a resent finish
		},
		applied: func() bool {
			a, _ := findAttempt(other, g)
			return a.Status == store.StatusSuccess
		},
	}
}

func preparePauseCall(r *kit.Run, other *kit.Client) writeCall {
	req := freshClaim(r)
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := store.SetPause(ctx, c.Store(), pauseRequest(req.Job, store.Forever))
			return !a.Pause.Stands(a.Now), err
		},
		applied: func() bool { return other.Claim(req).Paused },
	}
}

// prepareControlCall writes two records, because a backend may write them in separate round trips.
// The call has taken effect as soon as one of them is written.
func prepareControlCall(r *kit.Run, other *kit.Client) writeCall {
	key := freshClaim(r).Job
	records := newRecords(key+"/a", key+"/b")
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := store.PutControl(ctx, c.Store(), store.PutControlRequest{Records: records})
			return slices.Contains(a.Written, false), err
		},
		applied: func() bool { return len(other.GetControl(readOf(controlKeys(records)...)).Records) > 0 },
	}
}

// preparePruneCall prunes a job with a history and a control record. The call has taken effect as
// soon as the job's state is deleted, but may succeed only after the rest is deleted too.
func preparePruneCall(r *kit.Run, other *kit.Client) writeCall {
	g := complete(other, freshClaim(r))
	req := withRecords(r, other, pruneOf(pruneTime(r, other, g), g.Req.Job))
	succeeded := false
	return writeCall{
		send: func(ctx context.Context, c *kit.Client) (bool, error) {
			a, err := store.Prune(ctx, c.Store(), req)
			succeeded = err == nil
			return succeeded && a.Kept[0] != pruned, err
		},
		applied: func() bool {
			if succeeded {
				wantNoTrace(r, other, req.Jobs[0])
			}
			return other.Claim(r.Ask(g.Req.Job, 0, "b")).Verdict == store.VerdictWon
		},
	}
}

// closeDelays holds the time between the first dropped byte and the close, for each sweep. A store
// may start its response to a pipeline of statements before it has executed the COMMIT, so an
// immediate close can abort the write. A sweep in which no call took effect is repeated with the
// next delay.
var closeDelays = []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second}

// sweepWrite repeats a [closeSweep] of the verb until one of its calls has both taken effect and
// lost its response.
func sweepWrite(r *kit.Run, verb writeVerb, other *kit.Client) (total closeTally) {
	sweeps := make([]closeSweep, verb.processes)
	r.Parallel(len(sweeps), func(i int) {
		c, link := r.OpenLinked()
		sweeps[i] = closeSweep{r: r, c: c, link: link}
	})

	for _, delay := range closeDelays {
		r.Parallel(len(sweeps), func(i int) {
			s := &sweeps[i]
			s.closeDelay = delay
			s.tally = closeTally{}
			s.forEachPoint(i, len(sweeps), func(at closePoint) bool { return s.tryWrite(verb, other, at) })
		})

		for _, s := range sweeps {
			total.add(s.tally)
		}
		if total.applied > 0 {
			return total
		}
	}

	r.Inconclusive("no %s both took effect and lost its response, although %d connections were closed", verb.name, total.closed)
	return total
}

// tryWrite makes a call whose connection is closed at the given point, and verifies the result. It
// returns false if the call ended before that point.
func (s *closeSweep) tryWrite(verb writeVerb, other *kit.Client, at closePoint) bool {
	// Reconnect and complete any one-time setup, so that the responses belong to the call itself.
	retryUntilResponse(s.r, s.c, 1, verb.prepare(s.r, other).send, s.c)

	call := verb.prepare(s.r, other)
	var refused bool
	closed, err := s.closeDuring(at, func(ctx context.Context) (err error) {
		refused, err = call.send(ctx, s.c)
		return err
	})

	what := at.describe(verb.name)
	wantNotInvalid(s.r, what, err)
	switch {
	case err == nil && refused:
		s.r.Fatalf("%s must succeed or return an error, but it was refused", what)
	case err == nil && !closed:
		return false
	}

	applied := call.applied()
	switch {
	case err == nil && !applied:
		s.r.Fatalf("%s succeeded, but another process does not see its effect", what)
	case err != nil && applied && !store.IsUnknown(err):
		s.r.Fatalf("%s took effect: want an error for which store.IsUnknown is true, got %v", what, err)
	}

	if closed && applied {
		s.tally.applied++
	}
	return true
}
