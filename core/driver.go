package core

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// driver is the thin shell around the machine while Run runs.
type driver struct {
	*Scheduler
	many   store.Batches   // the store's, if it has any
	values context.Context // that of Run, without its end: what handlers begin with
	calls  sync.WaitGroup  // calls to the store that have not ended
	told   []Event         // of this turn
	turn   callGroups      // the calls of this turn so far
	undone int             // actions of this turn, with the one that is being done
}

// loop feeds the machine and does what it says, until a graceful stop is over. It
// returns the runs whose handlers did not return in time.
func (d *driver) loop(ctx context.Context) []Run {
	// Calls and handlers outlive ctx: a graceful stop needs the store.
	d.values = context.WithoutCancel(ctx)
	base, cancel := context.WithCancel(d.values)
	defer d.settle()
	defer cancel()
	timer := time.NewTimer(0)
	defer timer.Stop()
	stop := ctx.Done()
	var inputs []input
	for {
		select {
		case <-timer.C:
		case <-d.inbox.signal:
		case <-stop:
			stop = nil
			d.refuseJobs()
			d.m.stop(d.now())
		}
		inputs = d.inbox.take(inputs)
		for i, in := range inputs {
			in.apply(d.m, d.now())
			inputs[i] = nil
		}
		d.m.tick(d.now())
		actions := d.m.take()
		for i := range actions {
			d.undone = len(actions) - i
			d.do(&actions[i])
		}
		clear(actions) // or the list, which is reused, would keep what they were about
		d.turn.begin(base)
		if len(d.told) > 0 { // all at once: whoever tells them on need not be woken for each
			d.events.put(d.told...)
			clear(d.told)
			d.told = d.told[:0]
		}
		d.setHealth(d.m.unhealthy())
		if d.m.idle() {
			return d.m.stuckRuns()
		}
		timer.Reset(d.m.wake(d.now()))
	}
}

// refuseJobs makes Add say that a job would never run.
func (d *driver) refuseJobs() {
	d.mu.Lock()
	d.stopping = true
	d.mu.Unlock()
}

// settle waits until the calls that nobody needs any more, such as a recall, have
// ended: who called Run may close the store now.
func (d *driver) settle() {
	ended := make(chan struct{})
	go func() {
		d.calls.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(overdue):
	}
}

func (d *driver) setHealth(err error) {
	d.mu.Lock()
	d.Scheduler.health = err
	d.mu.Unlock()
}

// do does one action. Nothing here blocks: calls and handlers run on other goroutines,
// and what they need of a run is read now.
func (d *driver) do(a *action) {
	switch a.kind {
	case doClaim:
		sendAmong(d, d.many.Claim, claimsInBatch, a.timeout, &claims, a.claim, d.m.claimRequest(a.claim))
	case doBeat:
		sendAmong(d, d.many.Heartbeat, othersInBatch, a.timeout, &heartbeats, a.attempt, d.m.heartbeatRequest(a.attempt))
	case doFinish:
		sendAmong(d, d.many.Finish, othersInBatch, a.timeout, &finishes, a.attempt, d.m.finishRequest(a.attempt))
	case doRecall:
		send(d, a.timeout, &recalls, struct{}{}, store.UnfinishedRequest{Jobs: a.names})
	case doHistory:
		send(d, a.timeout, &histories, a.job, store.HistoryRequest{Job: a.job.spec.Name, Limit: a.job.historyLimit()})
	case doJobs:
		send(d, a.timeout, &jobStates, a.lookup, store.JobsRequest{Jobs: a.lookup.names()})
	case doLookUp:
		send(d, a.timeout, &lookUps, a.attempt, store.HistoryRequest{Job: a.attempt.job.spec.Name, Limit: catchUpHistory})
	case doStart:
		d.execute(a.attempt)
	case doCancel:
		if a.attempt.execution != nil {
			a.attempt.execution.cancel(a.cause)
		}
	case doEvent:
		d.told = append(d.told, a.event)
	case doReply:
		a.click.answer <- a.cause // which has room for it
	}
}

// input is something that the machine is told.
type input interface {
	apply(*machine, instant)
}

type inputFunc func(*machine, instant)

func (f inputFunc) apply(m *machine, now instant) { f(m, now) }

// inbox collects the machine's inputs. Putting one never blocks.
type inbox struct {
	mu     sync.Mutex
	inputs []input
	signal chan struct{} // holds one if inputs may be there
}

// mostKept: a list that was longer once, as when all jobs are added, is not kept to be reused.
const mostKept = 4096

func (b *inbox) init() { b.signal = make(chan struct{}, 1) }

func (b *inbox) put(in input) {
	b.mu.Lock()
	b.inputs = append(b.inputs, in)
	b.mu.Unlock()
	select {
	case b.signal <- struct{}{}:
	default:
	}
}

// peek returns the inputs that nobody took yet.
func (b *inbox) peek() []input {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.inputs)
}

// take swaps the collected inputs for an empty slice, which is reused.
func (b *inbox) take(empty []input) []input {
	b.mu.Lock()
	defer b.mu.Unlock()
	in := b.inputs
	if b.inputs = empty[:0]; cap(empty) > mostKept {
		b.inputs = nil
	}
	return in
}
