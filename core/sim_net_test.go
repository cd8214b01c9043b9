package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// simReply delivers the result of a call to the machine.
type simReply = func(*machine, instant)

// simCall is one call from a process to the store. The request is applied when it arrives, which
// may be never or more than once. The process receives exactly one result, which may be an error.
type simCall struct {
	p        *simProcess
	verb     string
	job      string // empty for a recall
	sent     int64  // true time
	deadline int64  // monotonic
	apply    func(*simCall) simReply
	fail     func(error) simReply
	arrived  simReply // a result that arrived while the process was paused
	unclean  bool
	applied  bool
	copy     bool // the request being applied is a delayed duplicate
	refused  bool // the caller received ErrNotApplied, so no duplicate may be applied
	done     bool
}

// The errors that a caller receives in place of a response. errSimUnclassified matches no error
// class, so the machine must treat it as ErrUnknown.
var (
	errSimTimeout = fmt.Errorf("%w: no answer in time", store.ErrUnknown)
	errSimReset   = fmt.Errorf("%w: connection reset", store.ErrUnknown)
	errSimRefused = fmt.Errorf("%w: connection refused", store.ErrNotApplied)
	errSimLocked  = fmt.Errorf("%w: locked", store.ErrNotApplied)
	errSimOdd     = fmt.Errorf("an error of another kind")
)

// simNet is the network between the processes and the store. It loses, delays and duplicates
// messages.
type simNet struct {
	w     *simWorld
	rand  *rand.Rand
	storm int64 // true time until which the plan's stormRates apply

	// scripted lets a simCase decide the fate of a call. If ok is false, the fate is random.
	scripted func(c *simCall) (f simFate, ok bool)
}

// simFate describes what the network does to one call.
type simFate struct {
	there, back time.Duration
	lost        bool            // the request never arrives
	mute        bool            // the response never arrives
	heard       error           // the error that the caller receives after a loss; nil means that the call times out
	copies      []time.Duration // delays after which duplicates of the request arrive
}

// simRates holds the probability of each network fault, per call.
type simRates struct {
	lost, mute, slow, copies float64
}

func (n *simNet) fate(c *simCall) simFate {
	f := simFate{there: n.travel(), back: n.travel()}
	if n.w.healed {
		return f
	}
	if n.scripted != nil {
		if s, ok := n.scripted(c); ok {
			return s
		}
	}
	rates := &n.w.plan.rates
	if n.storm > n.w.now {
		rates = &n.w.plan.stormRates
	}
	if *rates == (simRates{}) {
		return f
	}
	r := n.rand
	switch x := r.Float64(); {
	case x < rates.lost:
		f.lost = true
		f.heard = []error{nil, errSimReset, errSimRefused, errSimOdd}[r.IntN(4)]
	case x < rates.lost+rates.mute:
		f.mute = true
		f.heard = []error{nil, errSimReset, nil, errSimOdd}[r.IntN(4)]
	}
	if r.Float64() < rates.slow {
		f.there += n.long(20 * time.Second)
	}
	if r.Float64() < rates.slow {
		f.back += n.long(20 * time.Second)
	}
	for r.Float64() < rates.copies {
		f.copies = append(f.copies, n.long(20*time.Minute))
	}
	return f
}

func (n *simNet) travel() time.Duration {
	return time.Duration(100+n.rand.IntN(2000)) * time.Microsecond
}

// randomDelay returns a random duration up to limit, biased towards short ones.
func (n *simNet) long(most time.Duration) time.Duration {
	x := n.rand.Float64()
	return time.Duration(float64(most) * x * x * x)
}

func (f *simFate) clean() bool {
	return !f.lost && !f.mute && f.there+f.back < 100*time.Millisecond
}

// call sends a request to the store through the simulated network.
func (p *simProcess) call(verb, job string, timeout time.Duration, apply func(*simCall) simReply, fail func(error) simReply) {
	w := p.w
	c := &simCall{p: p, verb: verb, job: job, sent: w.now, deadline: p.node.mono() + int64(timeout), apply: apply, fail: fail}
	p.calls = append(p.calls, c)
	w.seen.Calls++
	f := w.net.fate(c)
	if cut := p.node.cut; cut != 0 && !w.healed {
		cut.spoil(&f)
	}
	if !f.clean() {
		c.spoil()
	}
	for _, later := range f.copies {
		w.after(f.there+later, func() { c.copyArrives() })
	}
	if f.lost {
		w.seen.RequestsLost++
		c.refused = errors.Is(f.heard, store.ErrNotApplied)
		if f.heard != nil {
			w.after(f.there, func() { c.resolve(c.fail(f.heard)) })
		}
	} else {
		w.after(f.there, func() { w.store.receive(c, f) })
	}
	if f.lost || f.mute || f.there+f.back > timeout/2 {
		c.awaitDeadline()
	}
}

// markFaulty records that a fault affected the call. The process does not count as healthy until
// the call has ended.
func (c *simCall) spoil() {
	if !c.unclean && !c.done {
		c.unclean = true
		c.p.unclean++
		c.p.node.disturb()
	}
}

// awaitDeadline schedules the call's timeout. Calls whose response will arrive in time skip it,
// which saves an event for most calls.
func (c *simCall) awaitDeadline() {
	c.p.w.after(time.Duration(max(0, c.deadline-c.p.node.mono())), c.expire)
}

// applyAndRespond applies the request to the store and sends the response.
func (c *simCall) answerWith(f simFate) {
	w := c.p.w
	c.applied, c.copy = true, false
	if c.done || c.p.dead {
		w.seen.AppliedAfterDeadline++
	}
	reply := c.apply(c)
	if f.mute {
		w.seen.AnswersLost++
		if f.heard != nil {
			w.after(f.back, func() { c.resolve(c.fail(f.heard)) })
		} else {
			c.awaitDeadline()
		}
		return
	}
	w.after(f.back, func() {
		if c.p.node.cut == 0 {
			c.resolve(reply)
		} else if !c.done {
			w.seen.AnswersLost++
			c.awaitDeadline()
		}
	})
}

func (c *simCall) copyArrives() {
	w := c.p.w
	if w.healed || w.store.down() || c.refused {
		return
	}
	w.seen.Copies++
	w.note(simEntry{who: "net", what: "delivers a duplicate {text} of " + c.p.name, job: c.job, text: c.verb, aside: c.job == ""})
	c.copy = true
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
	c.spoil() // covers a partition that began while the response was in flight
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
	case reply == nil, over && c.p.w.net.rand.IntN(2) == 0:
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
	if c.unclean {
		p.unclean--
		p.node.disturb()
	}
}

// simPartition is a kind of network partition between a node and the store.
type simCut uint8

const (
	cutSilent  simCut = iota + 1 // requests are dropped and calls time out
	cutRefused                   // calls fail immediately with ErrNotApplied
	cutOneWay                    // requests arrive, but responses are dropped
)

func (c simCut) String() string {
	return [...]string{"", "requests are dropped", "connections are refused", "responses are dropped"}[c]
}

func (c simCut) spoil(f *simFate) {
	switch c {
	case cutSilent:
		f.lost, f.heard = true, nil
	case cutRefused:
		f.lost, f.heard = true, errSimRefused
	case cutOneWay:
		f.mute, f.heard = true, nil
	}
}
