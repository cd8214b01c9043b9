package machine

import (
	"hash/fnv"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// simWorld is a discrete-event simulation of a fleet of instances that share one store. It is
// driven only by a queue of events in virtual time, so the plan, and therefore the seed, determines
// everything that happens.
//
// "True time" is the simulation's own clock. The clocks of the nodes and of the store can deviate
// from it.
type simWorld struct {
	plan *simPlan
	now  int64 // true time, in nanoseconds since the start of the simulation

	queue []simEvent
	seq   uint64

	nodes    []*simNode
	store    *simStore
	net      *simNet
	faults   *simFaults
	operator *simOperator
	ledger   []*simLedger // by job
	jobNo    map[string]int

	trace     simTrace
	coverage  *simCoverage
	violation *simViolation
	tolerable []*simViolation // with simPlan.safetyOnly, the first violation of each of the tolerableRules

	tolerated        string // an invariant whose violations a simCase ignores
	clocksAheadAt    int64  // true time when the "ahead" fault last moved all clocks forward
	dependencyBackAt int64  // true time until which handlers fail; see failDependency
	healed           bool   // fault injection has ended; pending faults and duplicate requests are dropped
}

// simEpoch is the start of the simulation, 2026-01-01, in Unix nanoseconds.
const simEpoch = 1_767_225_600 * int64(time.Second)

// trueTimeOf returns the true time at which a correct clock reaches slot.
func trueTimeOf(slot int64) int64 { return slot*int64(time.Millisecond) - simEpoch }

type simEvent struct {
	at  int64
	seq uint64
	do  func()
}

func newSimWorld(plan *simPlan, seen *simCoverage) *simWorld {
	w := &simWorld{plan: plan, coverage: seen, jobNo: map[string]int{}}
	w.store = newSimStore(w)
	w.net = &simNet{world: w, rand: w.random("net")}

	for i := range plan.jobs {
		j := &plan.jobs[i]
		w.jobNo[j.name] = i
		w.ledger = append(w.ledger, newSimLedger(w, i))
	}
	for i := range plan.nodes {
		w.nodes = append(w.nodes, newSimNode(w, i))
	}

	w.operator = newSimOperator(w)
	w.faults = &simFaults{world: w}
	return w
}

// random returns a separate random source for each purpose, so that disabling one kind of fault
// does not change the others.
func (w *simWorld) random(purpose string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(purpose))
	return rand.New(rand.NewPCG(w.plan.seed, h.Sum64()))
}

func (w *simWorld) after(d time.Duration, do func()) { w.at(w.now+int64(d), do) }

func (w *simWorld) at(t int64, do func()) {
	w.seq++
	q := append(w.queue, simEvent{at: max(t, w.now), seq: w.seq, do: do})
	i := len(q) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if !q[i].before(&q[parent]) {
			break
		}

		q[i], q[parent] = q[parent], q[i]
		i = parent
	}
	w.queue = q
}

func (e *simEvent) before(o *simEvent) bool {
	return e.at < o.at || (e.at == o.at && e.seq < o.seq)
}

func (w *simWorld) pop() simEvent {
	q := w.queue
	first, last := q[0], len(q)-1
	q[0], q[last] = q[last], simEvent{}
	q = q[:last]
	for i := 0; ; {
		child := 2*i + 1
		if child >= last {
			break
		}
		if child+1 < last && q[child+1].before(&q[child]) {
			child++
		}
		if !q[child].before(&q[i]) {
			break
		}
		q[i], q[child] = q[child], q[i]
		i = child
	}
	w.queue = q
	return first
}

// run processes events until the given true time, or until an invariant is violated.
func (w *simWorld) run(until int64) {
	for w.violation == nil && len(w.queue) > 0 && w.queue[0].at <= until {
		e := w.pop()
		w.now = e.at
		w.coverage.Events++
		e.do()
	}
	if w.violation == nil {
		w.now = until
	}
}

// simulate runs a whole plan: it starts all nodes, injects faults for the plan's length, and then
// runs the final checks of [simWorld.finish].
func simulate(plan *simPlan) *simWorld {
	w := newSimWorld(plan, &simCoverage{})
	w.runPlan()
	return w
}

func (w *simWorld) runPlan() {
	w.start()
	w.run(int64(w.plan.length))
	w.finish()
}

func (w *simWorld) start() {
	stagger := w.random("stagger")
	for _, n := range w.nodes {
		w.at(stagger.Int64N(int64(20*time.Second)), n.start)
	}

	if w.plan.retries && w.plan.kind == store.KindLease && w.plan.hasJobsQuery() {
		w.coverage.SeedsWithRetries++
	}
	w.faults.begin()
	w.scheduleOwedAudits()
}

// finish removes all faults, stops all instances, and starts a single instance again. That instance
// must take over or close every run that is still unfinished.
func (w *simWorld) finish() {
	if w.violation != nil {
		return
	}

	w.heal()
	w.run(w.now + int64(30*time.Second))

	for _, n := range w.nodes {
		if n.proc != nil {
			n.proc.stop()
		}
	}
	w.run(w.now + int64(3*time.Minute))
	for _, n := range w.nodes {
		if n.proc != nil {
			n.crash() // a handler that never returns has kept the process alive
		}
	}

	w.checkHistories()
	if w.violation != nil || w.plan.kind != store.KindLease {
		return
	}

	last := w.nodes[0]
	last.start()
	w.run(w.now + int64(w.plan.maxLease()+w.plan.maxHeartbeat()*2+time.Minute))
	w.checkOnlyHeldBy(last.proc)
	w.operator.checkRecovery()

	last.proc.stop()
	w.run(w.now + int64(time.Minute))
	w.checkNothingUnfinished()
}

func (w *simWorld) heal() {
	w.healed = true
	w.store.heal()
	if w.plan.operator {
		w.operator.resume()
		for _, l := range w.ledger {
			w.operator.resumeJob(l.job)
		}
	}
	for _, n := range w.nodes {
		n.heal()
	}
}
