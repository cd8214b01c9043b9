package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// ChaosResult is the outcome of [Stage.Chaos].
type ChaosResult struct {
	Backend string
	Seed    uint64
	Length  time.Duration
	Hosts   int
	Record  *Record
	Err     error // the cleanup failed or found leftovers

	Acts       map[string]int // number of actions, by type
	Slots      int            // number of slots that were due
	Fates      map[string]int // number of slots by outcome: "ran", or the reason for not running
	Attempts   int
	HandedOver int
	TakenOver  int
	Violations []string

	unsafe bool          // a violation is one that no stall can explain
	stall  time.Duration // the longest stall of this process during the play
}

// OK reports whether no rule was broken.
func (r *ChaosResult) OK() bool { return r.Err == nil && len(r.Violations) == 0 }

// runKey identifies a run.
type runKey struct {
	job  string
	slot int64
}

// grantKey identifies an attempt.
type grantKey struct {
	job     string
	slot    int64
	attempt int
}

// grantKeyOf returns the key of the attempt that an event is about.
func grantKeyOf(l hostprog.Line) grantKey {
	return grantKey{job: l.Job, slot: l.Slot, attempt: l.Attempt}
}

// in formats k for a message, with the slot as an offset from the time zero of r.
func (k grantKey) in(r *Record) string {
	return fmt.Sprintf("%s, slot %s, attempt %d", k.job, r.slot(k.slot), k.attempt)
}

// evaluate checks the record against all invariants. late lists the runs that were still unfinished
// two leases after the final instance started. dir is the play's directory, which is checked for
// leftover sockets.
func (r *ChaosResult) evaluate(dir string, late []store.UnfinishedRun) {
	r.Acts = map[string]int{}
	r.Fates = map[string]int{}
	for _, a := range r.Record.Acts {
		r.Acts[a.What]++
	}

	history := r.checkSafety()
	r.unsafe = len(r.Violations) > 0

	// A machine that stalls can break the remaining rules.
	for k, a := range history {
		if a.Status == store.StatusRunning && r.Record.Store.Kind == store.KindLease {
			r.violation("%s is still running at the end", k.in(r.Record))
		}
	}
	r.everySlot(history, r.Record.Jobs, r.Record.Zero.Add(r.Length))
	for _, u := range late {
		r.violation("%s, slot %s is still running two leases after the last start, held by %s", u.Job, r.Record.slot(u.Slot), u.Holder)
	}

	left, err := os.ReadDir(dir)
	if err != nil {
		r.violation("%v", err)
	}
	for _, e := range left {
		if strings.HasPrefix(e.Name(), "anarchon") {
			r.violation("a socket was left: %s", e.Name())
			// An instance that was too slow to stop (r.Err) was killed during its cleanup.
			if r.Err == nil && !r.Record.killedWithoutPlugin() {
				r.unsafe = true
			}
		}
	}
}

// killedWithoutPlugin reports whether an instance was killed while its plugin was starting or
// dead. No process then removes the plugin's socket, and a stall prolongs that state.
func (r *Record) killedWithoutPlugin() bool {
	plugins := r.events("plugin", "")
	previous := map[string]time.Time{} // by lane: the last start of the instance or kill of its plugin
	for _, a := range r.Acts {
		switch {
		case a.What == "start", strings.Contains(a.What, "plugin"):
			previous[a.Lane] = a.At
		case a.What == "kill -9":
			ready := false
			for _, l := range plugins {
				if laneOf(l.Instance) == a.Lane && l.At.After(previous[a.Lane]) && l.At.Before(a.At) {
					ready = l.PID != 0
				}
			}
			if !ready {
				return true
			}
		}
	}
	return false
}

// checkSafety verifies the rules that hold however slow the machine is. It counts the attempts
// of the store's history and returns them.
func (r *ChaosResult) checkSafety() map[grantKey]store.Attempt {
	history := map[grantKey]store.Attempt{}
	for job, attempts := range r.Record.History {
		for _, a := range attempts {
			k := grantKey{job: job, slot: a.Slot, attempt: a.Attempt}
			if _, twice := history[k]; twice {
				r.violation("%s is in the history twice", k.in(r.Record))
			}
			history[k] = a

			r.Attempts++
			r.HandedOver += pick(a.HandedOver, 1, 0)
			r.TakenOver += pick(a.Reason == store.ReasonTakeover, 1, 0)
		}
	}

	if r.Record.lacksHistory() {
		r.Attempts = len(r.Record.runs(""))
	}

	r.oneWinner()
	r.successIsFinal(history)
	r.historyNamesWinners(history)
	r.tokensRise()
	r.outcomesStand(history)
	if r.Record.Store.Kind == store.KindLease {
		holds := r.Record.holds()
		if err := r.Record.checkNeverEarly(holds); err != nil {
			r.violation("%v", err)
		}
		r.neverTwoLeases(r.Record.Jobs, holds)
	}
	r.endedByItself()
	return history
}

func (r *ChaosResult) violation(format string, args ...any) {
	r.Violations = append(r.Violations, fmt.Sprintf(format, args...))
}

// oneWinner verifies that each attempt was granted to one instance and started once.
func (r *ChaosResult) oneWinner() {
	won := map[grantKey]hostprog.Line{}
	started := map[grantKey]string{}
	for _, l := range r.Record.Lines {
		k := grantKeyOf(l)
		switch {
		case l.What == "claim" && l.Answer == "won":
			other, twice := won[k]
			isSameGrant := other.Instance == l.Instance && other.Token == l.Token
			if twice && !isSameGrant {
				r.violation("%s has two winners, %s and %s", k.in(r.Record), other.Instance, l.Instance)
			}
			won[k] = l
		case l.What == "started":
			if other, twice := started[k]; twice {
				r.violation("%s was started twice, by %s and by %s", k.in(r.Record), other, l.Instance)
			}
			started[k] = l.Instance
		}
	}
}

// successIsFinal verifies that no later attempt of a run started after the store recorded a
// success. A stall can delay the start of an earlier attempt, so attempts are compared, not times.
func (r *ChaosResult) successIsFinal(history map[grantKey]store.Attempt) {
	succeeded := map[grantKey]bool{}
	for k, a := range history {
		succeeded[k] = a.Status == store.StatusSuccess
	}
	for _, l := range r.Record.Lines {
		if l.What == "succeeded" && !l.Unproven {
			succeeded[grantKeyOf(l)] = true
		}
	}

	for _, l := range r.Record.Lines {
		if l.What != "started" {
			continue
		}
		for attempt := 1; attempt < l.Attempt; attempt++ {
			k := grantKey{job: l.Job, slot: l.Slot, attempt: attempt}
			if succeeded[k] {
				r.violation("%s was recorded as a success, but %s started attempt %d", k.in(r.Record), l.Instance, l.Attempt)
			}
		}
	}
}

// historyNamesWinners verifies that the history attributes each grant to the instance that won it.
func (r *ChaosResult) historyNamesWinners(history map[grantKey]store.Attempt) {
	for _, l := range r.Record.Lines {
		if l.What != "claim" || l.Answer != "won" || !r.Record.recalled(l.Job) {
			continue
		}

		k := grantKeyOf(l)
		if a, known := history[k]; !known {
			r.violation("%s was won by %s but is missing from the history", k.in(r.Record), l.Instance)
		} else if hostprog.NameOf(a.Instance) != l.Instance {
			r.violation("%s was won by %s, but the history shows %s", k.in(r.Record), l.Instance, a.Instance)
		}
	}
}

// tokensRise verifies that a claim that was sent after another claim's grant had returned got a
// greater token. A retried claim counts from its first send, because retries reuse the claim id.
func (r *ChaosResult) tokensRise() {
	if !r.Record.Store.Fenced {
		return
	}

	type claimKey struct {
		instance, job string
		slot          int64
	}
	firstSent := map[claimKey]time.Time{} // first send time of each claim that has no response yet

	type grant struct {
		hostprog.Line
		sent time.Time
	}
	var grants []grant

	// An instance retries a slow claim with the same id. Both responses may then arrive and report
	// the same grant.
	type answer struct {
		instance string
		grantKey
		token int64
	}
	seenGrants := map[answer]bool{}

	for _, l := range r.Record.Lines {
		if l.What != "claim" {
			continue
		}

		k := claimKey{instance: l.Instance, job: l.Job, slot: l.Slot}
		if firstSent[k].IsZero() {
			firstSent[k] = l.At.Add(-l.Took)
		}
		if l.Error != "" {
			continue
		}

		a := answer{instance: l.Instance, grantKey: grantKeyOf(l), token: l.Token}
		if l.Answer == "won" && !seenGrants[a] {
			seenGrants[a] = true
			grants = append(grants, grant{Line: l, sent: firstSent[k]})
		}
		delete(firstSent, k)
	}

	// Visit the grants in the order of sending. grants itself is in the order of the responses, so
	// grants[:answered] had returned before g was sent.
	newest := map[string]hostprog.Line{} // by job: the answered grant with the greatest token
	answered := 0
	bySendTime := slices.SortedFunc(slices.Values(grants), func(a, b grant) int { return a.sent.Compare(b.sent) })
	for _, g := range bySendTime {
		for answered < len(grants) && grants[answered].At.Before(g.sent) {
			if l := grants[answered].Line; l.Token > newest[l.Job].Token {
				newest[l.Job] = l
			}
			answered++
		}

		if n := newest[g.Job]; g.Token <= n.Token {
			r.violation("%s got token %d, after %s had got %d",
				grantKeyOf(g.Line).in(r.Record), g.Token, grantKeyOf(n).in(r.Record), n.Token)
		}
	}
}

// outcomesStand verifies that every success that an instance reported as recorded is in the
// history.
func (r *ChaosResult) outcomesStand(history map[grantKey]store.Attempt) {
	for _, l := range r.Record.Lines {
		k := grantKeyOf(l)
		isRecordedSuccess := l.What == "succeeded" && !l.Unproven
		if isRecordedSuccess && r.Record.recalled(l.Job) && history[k].Status != store.StatusSuccess {
			r.violation("%s was reported by %s as a recorded success, but the history shows %v",
				k.in(r.Record), l.Instance, history[k].Status)
		}
	}
}

// neverTwoLeases verifies that no two runs of a job with overlap "skip" held leases at the same
// time.
func (r *ChaosResult) neverTwoLeases(jobs []hostprog.Job, holds []hold) {
	skips := map[string]bool{}
	for _, j := range jobs {
		skips[j.Name] = j.Overlap == "skip"
	}

	last := map[string]hold{} // by job: the hold that ends last
	for _, h := range byToken(holds) {
		if !skips[h.Job] {
			continue
		}

		if before, ok := last[h.Job]; ok && h.from.Before(before.to.Add(-clockGrain)) {
			r.violation("%s, slot %s was granted to %s while %s held slot %s for another %v",
				h.Job, r.Record.slot(h.Slot), h.Instance,
				before.Instance, r.Record.slot(before.Slot), before.to.Sub(h.from))
		}
		if h.to.After(last[h.Job].to) {
			last[h.Job] = h
		}
	}
}

// everySlot verifies that each due slot either ran or was reported as skipped, unless no instance
// was up long enough to report it.
func (r *ChaosResult) everySlot(history map[grantKey]store.Attempt, jobs []hostprog.Job, end time.Time) {
	outcomes := map[runKey]string{}
	if r.Record.lacksHistory() {
		outcomes = r.Record.fatesFromEvents()
	}
	for k := range history {
		outcomes[runKey{job: k.job, slot: k.slot}] = "ran"
	}

	every := map[string]int64{}
	for _, j := range jobs {
		every[j.Name] = j.Every.Milliseconds()
	}
	for _, l := range r.Record.Lines {
		if l.What != "skipped" {
			continue
		}
		for slot := l.Slot; slot <= max(l.Last, l.Slot); slot += every[l.Job] { // one event may cover several slots
			k := runKey{job: l.Job, slot: slot}
			if outcomes[k] == "" {
				outcomes[k] = l.Reason
			}
		}
	}

	up := r.Record.upTimes()
	for _, j := range jobs {
		for n := range j.Count {
			slot := j.First + int64(n)*j.Every.Milliseconds()
			due := time.UnixMilli(slot)
			if due.After(end) {
				break
			}

			r.Slots++
			fate := outcomes[runKey{job: j.Name, slot: slot}]
			if fate == "" {
				fate = "no instance was up"

				// An instance reports a skipped slot by the time the next slot is due, plus the
				// time for a store call.
				from := due.Add(-100 * time.Millisecond)
				until := due.Add(j.Every + 3*time.Second)
				coversSlot := func(u upTime) bool { return u.from.Before(from) && u.to.After(until) }
				if i := slices.IndexFunc(up, coversSlot); i >= 0 {
					r.violation("%s, slot %s did not run, and no instance reported skipping it, although %s was up from %s to %s",
						j.Name, r.Record.slot(slot), up[i].instance, r.Record.since(up[i].from), r.Record.since(up[i].to))
				}
			}
			r.Fates[fate]++
		}
	}
}

// upTime is an interval in which an instance was running and no fault was applied to it.
type upTime struct {
	instance string
	from, to time.Time
}

func (r *Record) upTimes() []upTime {
	var all []upTime
	for _, l := range r.events("ready", "") {
		last := Act{At: l.At}
		for _, a := range r.Acts { // by time
			if a.Lane != laneOf(l.Instance) || a.At.Before(last.At) {
				continue
			}

			if last.What != "SIGSTOP" { // frozen time does not count
				all = append(all, upTime{instance: l.Instance, from: last.At, to: a.At})
			}
			last = a
			if a.What == "kill -9" || a.What == "SIGTERM" || a.What == "ended" {
				break
			}
		}
	}
	return all
}

// endedByItself verifies that a ready instance exits only after it is killed or stopped.
func (r *ChaosResult) endedByItself() {
	signalled := map[string]bool{}
	started := map[string]int{}
	for _, a := range r.Record.Acts {
		switch a.What {
		case "start":
			started[a.Lane]++
			signalled[a.Lane] = false
		case "kill -9", "SIGTERM":
			signalled[a.Lane] = true
		case "ended":
			name := (&host{lane: a.Lane, starts: started[a.Lane]}).name()
			wasUp := slices.ContainsFunc(r.Record.Lines, func(l hostprog.Line) bool { return l.What == "ready" && l.Instance == name })
			if wasUp && !signalled[a.Lane] {
				r.violation("%s exited unexpectedly at %s", name, r.Record.since(a.At))
			}
		}
	}
}

// Tell writes the statistics and all violations as text.
func (r *ChaosResult) Tell(w io.Writer) {
	fmt.Fprintf(w, "%s: %v of chaos with seed %d, %d instances, %d jobs\n",
		r.Backend, store.FormatDuration(r.Length), r.Seed, r.Hosts, chaosJobs)
	fmt.Fprintf(w, "  done: %s\n", counts(r.Acts))
	fmt.Fprintf(w, "  %d slots were due: %s\n", r.Slots, counts(r.Fates))
	fmt.Fprintf(w, "  %d attempts, %d taken over, %d handed over\n", r.Attempts, r.TakenOver, r.HandedOver)
	if r.Record != nil && r.Record.lacksHistory() {
		fmt.Fprintln(w, "  the backend keeps no history, so only the instances' events were checked")
	}

	if r.Err != nil {
		fmt.Fprintf(w, "  FAULT %v\n", r.Err)
	}
	for _, v := range r.Violations {
		fmt.Fprintf(w, "  VIOLATION %s\n", v)
	}
	fmt.Fprintf(w, "  %d violations\n", len(r.Violations))
}

// TellJobs writes all events of the jobs that have violations.
func (r *ChaosResult) TellJobs(w io.Writer) {
	for _, j := range r.Record.Jobs {
		job := j.Name
		hasViolation := slices.ContainsFunc(r.Violations, func(v string) bool { return strings.HasPrefix(v, job) })
		if !hasViolation {
			continue
		}

		fmt.Fprintf(w, "%s:\n", job)
		for _, l := range r.Record.Lines {
			if l.Job == job {
				fmt.Fprintf(w, "%10s  %-5s %-10s %7s #%d token %d %s %s %s took %v\n",
					r.Record.since(l.At), l.Instance, l.What, r.Record.slot(l.Slot), l.Attempt, l.Token,
					l.Reason, l.Answer, l.Error, l.Took.Round(time.Millisecond))
			}
		}
	}
}

// counts formats a map of counts in descending order.
func counts(m map[string]int) string {
	keys := slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(m[b]-m[a], strings.Compare(a, b)) })
	var parts []string
	for _, k := range keys {
		parts = append(parts, fmt.Sprintf("%s %d", k, m[k]))
	}
	return strings.Join(parts, ", ")
}
