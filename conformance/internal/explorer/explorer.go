// Package explorer sends a long random sequence of calls to a store, one at a time, and verifies
// each response. It draws every field of every request, so it finds the bugs that need a
// combination of rules for which no check was written.
//
// The sequence consists of episodes. Each episode uses two new jobs and its own frequencies of
// operations, because a state such as "paused, with an expired manual run" is rare if all
// operations are always equally likely. Bursts repeat one operation until a count has several digits.
//
// A second namespace has jobs and control records of the same names, so a statement that omits the
// namespace causes a wrong response in one of the two. After a wrong response, the explorer replays
// ever fewer of the calls on new jobs, and reports the shortest sequence that still fails.
//
// The explorer does not control the store's clock, and accepts whatever the protocol leaves open.
// Both distinguish it from the tests that compare this repository's backends with the model field
// by field.
package explorer

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

const (
	minEpisodes     = 6 // includes every burst
	maxEpisodes     = 24
	stepsPerEpisode = 50
	// maxDuration is the time after which no optional episode starts, so that a slow store receives fewer calls.
	maxDuration = 30 * time.Second
)

// ShortFigure names the figure that [Run] records if it had no time for all episodes.
const ShortFigure = "short exploration"

// sequence is the state that the namespaces of one exploration, or of one replay, share.
type sequence struct {
	r           *kit.Run
	isolated    bool // the namespaces hold only the explorer's data
	supports    features
	started     time.Time
	prefix      string          // starts all job names and control keys
	pickProcess func(n int) int // selects the process for the next action

	now   int64     // the greatest Now of any response, or 0
	nowAt time.Time // when that response arrived

	actions      []action
	episodeStart int // index of the current episode's first action
	calls        []call
}

// explorer sends and verifies the calls of one namespace.
type explorer struct {
	*sequence
	namespace string // "A" or "B" in reports
	clients   []*kit.Client
	neighbour *explorer // the other namespace; nil in namespace B, and if the subject has no namespaces

	jobs    []*job // of all episodes
	episode episode
	records map[string]store.ControlRecord // the stored control records, by key
	// pruneRules holds, by subject (see call.subjects), the rule that states the effect of its last prune.
	pruneRules map[string]string
}

func (s *sequence) newExplorer(namespace string, clients ...*kit.Client) *explorer {
	return &explorer{
		sequence:   s,
		namespace:  namespace,
		clients:    clients,
		records:    map[string]store.ControlRecord{},
		pruneRules: map[string]string{},
	}
}

// features lists the optional operations that a store supports.
type features struct{ history, jobs, pause, control, controlListing, prune bool }

// episode holds the choices that apply to one part of the sequence.
type episode struct {
	jobs   []*job
	steps  []func() // each occurs as often as its weight
	manual int      // percentage of claims that are manual
	allow  int      // percentage of claims that allow overlap
	brief  int      // percentage of leases that expire immediately
	sizes  []int    // the values of HistorySize
}

// Run explores the subject of r, and ends the check at the first response that breaks a rule.
func Run(r *kit.Run) {
	e := open(r)
	e.detectFeatures()
	e.started = time.Now()

	n := 0
	v := catch(func() {
		if e.neighbour != nil {
			e.runInBothNamespaces()
		}
		for ; e.hasTimeFor(n); n++ {
			e.runEpisode(n)
		}
	})
	if v != nil {
		e.explain(v)
		return
	}

	extent := fmt.Sprintf("%d of %d episodes, %d calls", n, maxEpisodes, countCalls(e.calls))
	r.Figure("explored", "%s", extent)
	if n < maxEpisodes {
		r.Figure(ShortFigure, "%s", extent)
	}
}

// hasTimeFor reports whether episode n may start.
func (e *explorer) hasTimeFor(n int) bool {
	elapsed := time.Since(e.started)
	if window := e.r.Description().Memory.Window; window > 0 && elapsed > window/4 {
		return false // the episode must end before the store may forget the first one
	}

	mayStartOptional := n < maxEpisodes && elapsed < maxDuration
	return n < minEpisodes || mayStartOptional
}

// open opens two processes. If the subject has namespaces, they get a namespace of their own, and a
// third process gets another.
func open(r *kit.Run) *explorer {
	s := &sequence{r: r, prefix: r.Job(""), pickProcess: r.IntN}
	var clients []*kit.Client
	for _, name := range []string{"explore", "explore", "beside"} {
		c, err := r.OpenNamespace(r.Namespace(name))
		if err != nil {
			return s.newExplorer("A", r.Open(2)...)
		}
		clients = append(clients, c)
	}

	e := s.newExplorer("A", clients[:2]...)
	e.isolated = true
	e.neighbour = s.newExplorer("B", clients[2])
	return e
}

// detectFeatures sends each optional request in a form that changes nothing.
func (e *explorer) detectFeatures() {
	c := e.clients[0]
	ctx := e.r.Context()
	name := e.r.Job("probe")

	jobs, err := store.Jobs(ctx, c.Store(), store.JobsRequest{Jobs: []string{name}})
	e.observeClock(jobs.Now)
	e.supports = features{history: e.r.Description().History, jobs: !errors.Is(err, store.ErrUnsupported)}

	if !e.r.Leases() {
		return
	}
	e.observeClock(c.Unfinished(name).Now)

	_, err = store.SetPause(ctx, c.Store(), store.PauseRequest{Job: name, By: "probe"})
	e.supports.pause = !errors.Is(err, store.ErrUnsupported)

	_, err = store.Prune(ctx, c.Store(), store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{Job: name}}})
	e.supports.prune = !errors.Is(err, store.ErrUnsupported)

	e.supports.control = c.SupportsControl(store.GetControlRequest{Keys: []string{name}})
	e.supports.controlListing = e.supports.control && c.SupportsControl(store.GetControlRequest{Prefix: name, Limit: 1})
}

// startEpisode draws the jobs and frequencies of an episode. The neighbour gets jobs with the same
// names and slots.
func (e *explorer) startEpisode(name string) {
	e.episodeStart = len(e.actions)
	e.episode = episode{
		jobs:   []*job{e.newJob(name), e.newJob(name + pick(e, "/a", ".", " ", ":0"))},
		steps:  e.drawSteps(),
		manual: pick(e, 10, 30, 60),
		allow:  pick(e, 10, 50, 90),
		brief:  pick(e, 20, 50, 80),
		sizes:  pick(e, []int{100}, []int{100}, []int{1}, []int{2, 3}, []int{1, 2, 10, store.MaxHistory}),
	}

	if neighbour := e.neighbour; neighbour != nil {
		neighbour.episode = e.episode
		neighbour.episode.steps = neighbour.drawSteps()
		neighbour.episode.jobs = nil
		for _, j := range e.episode.jobs {
			twin := neighbour.newJob(j.name)
			twin.slot = j.slot
			twin.slotGap = j.slotGap
			neighbour.episode.jobs = append(neighbour.episode.jobs, twin)
		}
	}
}

func (e *explorer) runEpisode(n int) {
	e.startEpisode(e.prefix + fmt.Sprint(n))
	if bursts := e.bursts(); n > 0 && n <= len(bursts) { // a simple bug fails episode 0, with simpler calls
		bursts[n-1](e.episode.jobs[0])
	}

	withNeighbour := e.neighbour != nil && n%4 == 3
	for range stepsPerEpisode {
		step := pick(e, e.episode.steps...)
		step()
		if withNeighbour && e.chance(30) {
			e.stepInNeighbour()
		}
	}

	e.readEpisode()
	if withNeighbour {
		e.neighbour.readEpisode()
	}
}

// drawSteps returns the supported steps with random weights.
func (e *explorer) drawSteps() (steps []func()) {
	// add draws one of the weights, and adds that many copies of step.
	add := func(supported bool, step func(), weights ...int) {
		for n := pick(e, weights...); supported && n > 0; n-- {
			steps = append(steps, step)
		}
	}

	claimSome := func() {
		j := e.drawJob()
		e.claim(j, e.drawClaim(j))
	}
	leases := e.r.Leases()
	claimWeight := 8
	if leases {
		claimWeight = 18 // a claim has more verdicts
	}

	add(true, claimSome, claimWeight)
	add(true, e.repeatClaim, 2, 4)
	add(true, e.finishSome, 3, 6, 10)
	add(leases, e.reuseClaimID, 1, 2)
	add(leases, e.heartbeatSome, 3, 6)
	add(leases, func() { e.sleep(time.Duration(2+e.r.IntN(30)) * time.Millisecond) }, 2, 5)
	add(leases, func() { e.readUnfinished(e.drawFilter()) }, 2)
	add(e.supports.history, func() { e.readHistory(e.drawJob(), pick(e, 1, 2, 3, 10, store.MaxHistory)) }, 2)
	add(e.supports.jobs, e.readSomeJobs, 3)
	add(e.supports.pause, e.pauseSome, 0, 2, 5)
	add(e.supports.control, e.putSomeRecords, 1, 2)
	add(e.supports.control, e.readSomeRecords, 1)
	add(e.supports.prune, e.pruneSome, 0, 1, 4)
	return steps
}

// readEpisode reads the state of the episode's jobs, because a wrong write may not have affected a
// response yet.
func (e *explorer) readEpisode() {
	jobs := e.episode.jobs
	if e.r.Leases() {
		e.readUnfinished(namesOf(jobs))
	}
	if e.supports.jobs {
		e.readJobs(store.JobsRequest{Jobs: namesOf(jobs), Limit: e.r.IntN(2)})
	}
	for _, j := range jobs {
		if e.supports.history {
			e.readHistory(j, pick(e, 2, 5, store.MaxHistory))
		}
	}
}

// sleep lets leases and pauses expire.
func (e *explorer) sleep(d time.Duration) {
	e.begin(d)
	e.calls = append(e.calls, call{request: "wait " + kit.Wait(d)})
	e.r.Sleep(d)
}

// observeClock records the Now of a response.
func (e *explorer) observeClock(now int64) {
	if now > e.now {
		e.now, e.nowAt = now, time.Now()
	}
}

// estimateNow returns the approximate time on the store's clock, or the local time if no response
// has carried one. Only requests depend on the estimate. Responses are verified with their own Now.
func (e *explorer) estimateNow() int64 {
	if e.now == 0 {
		return time.Now().UnixMilli()
	}
	return e.now + time.Since(e.nowAt).Milliseconds()
}

// pick returns a random element of values.
func pick[T any](e *explorer, values ...T) T { return values[e.r.IntN(len(values))] }

// pickRecent returns one of the last few elements, most often the last.
func pickRecent[T any](e *explorer, all []T) T {
	return all[max(0, len(all)-1-pick(e, 0, 0, 0, 0, 1, 1, 2, 4))]
}

// chance returns true in the given percentage of calls.
func (e *explorer) chance(percent int) bool { return e.r.IntN(100) < percent }
