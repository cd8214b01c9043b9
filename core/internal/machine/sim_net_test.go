package machine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// simReply delivers the result of a call to the machine.
type simReply = func(*Machine, Instant)

// simCall is one call from a process to the store. The request is applied when it arrives, which
// may be never or more than once. The process receives exactly one result, which may be an error.
type simCall struct {
	p           *simProcess
	verb        string
	job         string              // empty for a recall
	claim       *store.ClaimRequest // nil for other calls
	sent        int64               // true time
	deadline    int64               // monotonic
	apply       func(*simCall) simReply
	onError     func(error) simReply
	arrived     simReply // a result that arrived while the process was paused
	faulty      bool
	metOutage   bool // an outage of the store is the call's only fault
	applied     bool
	isDuplicate bool // the request being applied is a delayed duplicate
	refused     bool // the caller received ErrNotApplied, so no duplicate may be applied
	failed      bool // the caller received an error
	done        bool

	followsFailure bool  // simJobView.failedRecently held when the claim was sent
	sentMillis     int64 // when the claim was sent, on the process's wall clock
}

// The errors that a caller receives in place of a response. errSimUnclassified matches no error
// class, so the machine must treat it as ErrUnknown.
var (
	errSimTimeout      = fmt.Errorf("%w: no answer in time", store.ErrUnknown)
	errSimReset        = fmt.Errorf("%w: connection reset", store.ErrUnknown)
	errSimRefused      = fmt.Errorf("%w: connection refused", store.ErrNotApplied)
	errSimLocked       = fmt.Errorf("%w: locked", store.ErrNotApplied)
	errSimUnclassified = fmt.Errorf("an error of another kind")
)

// simNet is the network between the processes and the store. It loses, delays and duplicates
// messages.
type simNet struct {
	world *simWorld
	rand  *rand.Rand
	storm int64 // true time until which the plan's stormRates apply

	// scripted lets a simCase decide the fate of a call. If ok is false, the fate is random.
	scripted func(c *simCall) (f simFate, ok bool)
}

// simFate describes what the network does to one call.
type simFate struct {
	requestDelay, responseDelay time.Duration
	requestLost                 bool            // the request never arrives
	responseLost                bool            // the response never arrives
	callerErr                   error           // the error that the caller receives after a loss; nil means that the call times out
	duplicates                  []time.Duration // delays after which duplicates of the request arrive
}

// simRates holds the probability of each network fault, per call.
type simRates struct {
	requestLost, responseLost, slow, duplicated float64
}

func (n *simNet) fate(c *simCall) simFate {
	f := simFate{requestDelay: n.latency(), responseDelay: n.latency()}
	if n.world.healed {
		return f
	}
	if n.scripted != nil {
		if s, ok := n.scripted(c); ok {
			return s
		}
	}

	rates := &n.world.plan.rates
	if n.storm > n.world.now {
		rates = &n.world.plan.stormRates
	}
	if *rates == (simRates{}) {
		return f
	}

	r := n.rand
	switch x := r.Float64(); {
	case x < rates.requestLost:
		f.requestLost = true
		f.callerErr = oneOf(r, nil, errSimReset, errSimRefused, errSimUnclassified)
	case x < rates.requestLost+rates.responseLost:
		f.responseLost = true
		f.callerErr = oneOf(r, nil, errSimReset, nil, errSimUnclassified)
	}

	if r.Float64() < rates.slow {
		f.requestDelay += n.randomDelay(20 * time.Second)
	}
	if r.Float64() < rates.slow {
		f.responseDelay += n.randomDelay(20 * time.Second)
	}

	for r.Float64() < rates.duplicated {
		f.duplicates = append(f.duplicates, n.randomDelay(20*time.Minute))
	}
	return f
}

func (n *simNet) latency() time.Duration {
	return time.Duration(100+n.rand.IntN(2000)) * time.Microsecond
}

// randomDelay returns a random duration up to limit, biased towards short ones.
func (n *simNet) randomDelay(limit time.Duration) time.Duration {
	x := n.rand.Float64()
	return time.Duration(float64(limit) * x * x * x)
}

func (f *simFate) clean() bool {
	return !f.requestLost && !f.responseLost && f.requestDelay+f.responseDelay < 100*time.Millisecond
}

// call sends a request to the store through the simulated network.
func (p *simProcess) call(verb, job string, timeout time.Duration, apply func(*simCall) simReply, fail func(error) simReply) *simCall {
	w := p.world
	c := &simCall{p: p, verb: verb, job: job, sent: w.now, deadline: p.node.mono() + int64(timeout), apply: apply, onError: fail}
	p.calls = append(p.calls, c)
	w.coverage.Calls++
	f := w.net.fate(c)
	if cut := p.node.partition; cut != 0 && !w.healed {
		cut.applyTo(&f)
	}
	if !f.clean() {
		c.markFaulty()
	}

	for _, later := range f.duplicates {
		w.after(f.requestDelay+later, func() { c.deliverDuplicate() })
	}
	if f.requestLost {
		w.coverage.RequestsLost++
		c.refused = errors.Is(f.callerErr, store.ErrNotApplied)
		if f.callerErr != nil {
			w.after(f.requestDelay, func() { c.resolve(c.fail(f.callerErr)) })
		}
	} else {
		w.after(f.requestDelay, func() { w.store.receive(c, f) })
	}

	if f.requestLost || f.responseLost || f.requestDelay+f.responseDelay > timeout/2 {
		c.awaitDeadline()
	}
	return c
}

func (c *simCall) isRead() bool {
	switch c.verb {
	case "describe", "recall", "history", "jobs", "control read", "open slots":
		return true
	}
	return false
}

// fail returns the reply that delivers err.
func (c *simCall) fail(err error) simReply {
	return func(m *Machine, now Instant) {
		c.failed = true
		if c.verb != "open slots" { // a failure of that read is not an outage
			c.p.checks.failedMono = c.p.node.mono()
			if c.isRead() {
				c.p.checks.readFailedAt = c.p.world.now
			}
		}

		s := c.p.world.store
		revealsOutage := c.verb == "recall" || c.verb == "describe"
		if revealsOutage && s.down() && c.p.checks.sawOutageAt < s.blackout.from {
			c.p.checks.sawOutageAt = c.p.world.now
		}

		c.onError(err)(m, now)
	}
}

// markFaulty records that a fault affected the call. The process does not count as healthy until
// the call has ended.
func (c *simCall) markFaulty() {
	if !c.faulty && !c.done {
		c.faulty = true
		c.p.faultyCalls++
		c.disturbNode()
	}
}

func (c *simCall) disturbNode() {
	if n := c.p.node; c.metOutage {
		n.disturbedAt = max(n.disturbedAt, n.world.now)
	} else {
		n.disturb()
	}
}

// awaitDeadline schedules the call's timeout. Calls whose response will arrive in time skip it,
// which saves an event for most calls.
func (c *simCall) awaitDeadline() {
	c.p.world.after(time.Duration(max(0, c.deadline-c.p.node.mono())), c.expire)
}

// applyAndRespond applies the request to the store and sends the response.
func (c *simCall) applyAndRespond(f simFate) {
	w := c.p.world
	c.applied = true
	c.isDuplicate = false
	if c.done || c.p.dead {
		w.coverage.AppliedAfterDeadline++
	}

	reply := c.apply(c)
	if f.responseLost {
		w.coverage.AnswersLost++
		if f.callerErr != nil {
			w.after(f.responseDelay, func() { c.resolve(c.fail(f.callerErr)) })
		} else {
			c.awaitDeadline()
		}
		return
	}

	w.after(f.responseDelay, func() {
		if c.p.node.partition == 0 {
			c.resolve(reply)
		} else if !c.done {
			w.coverage.AnswersLost++
			c.markFaulty() // the partition may have begun after the call was sent
			c.awaitDeadline()
		}
	})
}

func (c *simCall) deliverDuplicate() {
	w := c.p.world
	if w.healed || w.store.down() || c.refused {
		return
	}

	w.coverage.Copies++
	w.record(simEntry{actor: "net", what: "delivers a duplicate {text} of " + c.p.name, job: c.job, text: c.verb, verboseOnly: c.job == ""})
	c.isDuplicate = true
	c.apply(c)
}

// resolve delivers the call's only result, or holds it while the process is paused.
func (c *simCall) resolve(reply simReply) {
	switch {
	case c.done || c.p.dead:
	case c.p.node.paused:
		if c.arrived == nil {
			c.arrived = reply
		}
	default:
		c.close()
		c.p.step(reply)
	}
}

func (c *simCall) expire() {
	if c.done || c.p.dead || c.p.node.paused {
		return
	}
	if c.deadline > c.p.node.mono() {
		c.awaitDeadline() // the node was suspended, so its monotonic clock has not reached the deadline
		return
	}

	c.markFaulty()
	c.close()
	c.p.step(c.fail(errSimTimeout))
}

// afterPause returns the call's result when its process resumes, or nil if the call is still
// pending.
func (c *simCall) afterPause() simReply {
	over := c.p.node.mono() >= c.deadline
	reply := c.arrived
	switch {
	case reply == nil && !over:
		c.awaitDeadline()
		return nil
	case reply == nil, over && c.p.world.net.rand.IntN(2) == 0:
		reply = c.fail(errSimTimeout)
	}

	c.close()
	return reply
}

func (c *simCall) close() {
	c.done = true
	p := c.p
	if i := slices.Index(p.calls, c); i >= 0 {
		p.calls = slices.Delete(p.calls, i, i+1)
	}
	if c.isRead() {
		p.checks.recallFailed = false
	}
	if c.faulty {
		p.faultyCalls--
		c.disturbNode()
	}
}

// simPartition is a kind of network partition between a node and the store.
type simPartition uint8

const (
	partitionSilent  simPartition = iota + 1 // requests are dropped and calls time out
	partitionRefused                         // calls fail immediately with ErrNotApplied
	partitionOneWay                          // requests arrive, but responses are dropped
)

func (c simPartition) String() string {
	return [...]string{"", "requests are dropped", "connections are refused", "responses are dropped"}[c]
}

func (c simPartition) applyTo(f *simFate) {
	switch c {
	case partitionSilent:
		f.requestLost = true
		f.callerErr = nil
	case partitionRefused:
		f.requestLost = true
		f.callerErr = errSimRefused
	case partitionOneWay:
		f.responseLost = true
		f.callerErr = nil
	}
}
