package scenarios

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// Record holds everything that was observed during a play: the instances' events, the script's
// actions and the store's final state.
type Record struct {
	Store  store.Description
	Timing Timing
	Zero   time.Time // time zero of the play
	Done   time.Time // end of the script; later events belong to the cleanup
	Jobs   []hostprog.Job

	Lines   []hostprog.Line            // events of all instances, sorted by time
	Acts    []Act                      // actions of the script, sorted by time
	Roles   map[string]string          // instance names, by the role that the script assigned, such as "runner"
	History map[string][]store.Attempt // by job name, sorted by slot and attempt
	Open    []store.UnfinishedRun      // unfinished runs at the end of the play
	Probes  map[string]string          // results of the script's direct store queries, by name
}

// lacksHistory reports whether the backend keeps no history, which only a claim-only backend may
// declare. History is then nil.
func (r *Record) lacksHistory() bool { return r.Store.Kind == store.KindClaimOnly && !r.Store.History }

// Act is an action that the script performed.
type Act struct {
	At   time.Time
	Lane string // an instance's lane, or "store"
	What string // "start", "kill -9", "SIGSTOP", "SIGCONT", "SIGTERM", "cut", "mended", "ended", "down", "up", "kill -9 plugin"
}

// since formats a time as seconds from time zero, such as "+3.0s".
func (r *Record) since(at time.Time) string {
	return fmt.Sprintf("%+.1fs", at.Sub(r.Zero).Seconds())
}

// slot formats a slot like since, but omits a zero fraction: "+3s".
func (r *Record) slot(slot int64) string {
	s := fmt.Sprintf("%+.1f", float64(slot-r.Zero.UnixMilli())/1000)
	return strings.TrimSuffix(s, ".0") + "s"
}

// lastSlot is a placeholder for a job's last slot, whose time depends on the play's Timing.
const lastSlot = "last slot"

// expandLastSlot replaces lastSlot in text by the offset of the job's last slot.
func (r *Record) expandLastSlot(job, text string) string {
	for _, j := range r.Jobs {
		if j.Name == job && j.Count > 0 {
			last := j.First + int64(j.Count-1)*j.Every.Milliseconds()
			return strings.Replace(text, lastSlot, r.slot(last), 1)
		}
	}
	return text
}

// events returns the job's events of type what.
func (r *Record) events(what, job string) []hostprog.Line {
	return slices.DeleteFunc(slices.Clone(r.Lines), func(l hostprog.Line) bool { return l.What != what || l.Job != job })
}

// act returns the nth action of type what, counting from 1, or the zero Act if there is none.
func (r *Record) act(what string, nth int) Act {
	for _, a := range r.Acts {
		if a.What == what {
			nth--
			if nth <= 0 {
				return a
			}
		}
	}
	return Act{}
}

// run is one execution of a handler, reconstructed from its instance's events.
type run struct {
	hostprog.Line           // the "started" event
	end           time.Time // when the handler returned or its instance died; zero if unknown
	how           string    // the event or action that ended it, such as "succeeded" or "kill -9"
	handed        bool      // the run was handed over
}

// same reports whether a line is about this execution.
func (r *run) same(l hostprog.Line) bool {
	return r.Instance == l.Instance && grantKeyOf(r.Line) == grantKeyOf(l)
}

// noOutcome is the outcome of an execution whose instance died or abandoned it.
const noOutcome = "without an outcome"

// outcome returns the result that the instance reported, in the words of a history row.
func (r run) outcome() string {
	switch r.how {
	case "succeeded":
		return store.StatusSuccess.String()
	case "", "stuck", "kill -9", "ended":
		return noOutcome
	}
	return r.how
}

// lane returns the lane in which the handler ran.
func (r run) lane() string { return laneOf(r.Instance) }

// runs returns the job's executions, or those of all jobs if job is empty, sorted by start time.
func (r *Record) runs(job string) []run {
	var runs []run
	for i, started := range r.Lines {
		isSelected := job == "" || started.Job == job
		if started.What != "started" || !isSelected {
			continue
		}

		execution := run{Line: started}
		for _, l := range r.Lines[i:] {
			if !execution.same(l) || execution.how != "" {
				continue
			}
			switch l.What {
			case "returned":
				execution.end = l.At
			case "succeeded", "failed", "interrupted", "lost", "unrecorded", "stuck":
				execution.end = cmp.Or(execution.end, l.At)
				execution.how = l.What
				execution.handed = l.Handed
			}
		}

		// Without an end event, the execution ended when its instance died.
		for _, a := range r.Acts {
			isLaterInLane := a.Lane == execution.lane() && a.At.After(execution.At)
			isDeath := a.What == "kill -9" || a.What == "ended"
			if execution.how == "" && isLaterInLane && isDeath {
				execution.end = cmp.Or(execution.end, a.At)
				execution.how = a.What
			}
		}
		runs = append(runs, execution)
	}
	return runs
}

// hold is an interval in which an attempt definitely held its lease. It starts when the claim
// returned. It ends when a finish was sent or the lease expired, measured from when the last
// successful renewal was sent.
type hold struct {
	hostprog.Line // the grant
	from, to      time.Time
	released      bool // the attempt may have ended before its lease expired
}

// holds reconstructs the holds from the instances' events, sorted by start time. r.Lines must be
// sorted by time, and the store must use this machine's clock.
func (r *Record) holds() []hold {
	type key struct {
		job   string
		slot  int64
		token int64
	}
	holds := make(map[key]*hold)
	for _, l := range r.Lines {
		k := key{job: l.Job, slot: l.Slot, token: l.Token}
		h := holds[k]
		sent := l.At.Add(-l.Took)

		switch {
		case l.What == "claim" && l.Answer == "won":
			if h == nil {
				holds[k] = &hold{Line: l, from: l.At, to: sent.Add(l.Left)}
			}
		case h == nil:
		case l.What == "heartbeat" && l.Answer == "renewed":
			if to := sent.Add(h.Left); to.After(h.to) && !h.released {
				h.to = to
			}
		case l.What == "finish" && l.Answer != "lost":
			// A finish without a response may also have been recorded, at any time after it was
			// sent.
			if !h.released && sent.Before(h.to) {
				h.to = sent
				h.released = true
			}
		}
	}

	// Also consult the history, because an instance that dies or freezes right after sending a
	// finish emits no event for it. Only a finish can store an error.
	for job, attempts := range r.History {
		for _, a := range attempts {
			h := holds[key{job: job, slot: a.Slot, token: int64(a.Token)}]
			hasOutcome := a.Status == store.StatusSuccess || a.Status == store.StatusFailed
			byHolder := a.HandedOver || a.Error != "" || hasOutcome
			if h == nil || !byHolder {
				continue
			}
			if end := time.UnixMilli(a.EndedAt); a.EndedAt != 0 && end.Before(h.to) {
				h.to = end
				h.released = true
			}
		}
	}

	list := make([]hold, 0, len(holds))
	for _, h := range holds {
		list = append(list, *h)
	}
	slices.SortFunc(list, func(a, b hold) int { return cmp.Or(a.from.Compare(b.from), cmp.Compare(a.Token, b.Token)) })
	return list
}

// byToken sorts holds by job and then in the order in which the store granted them. Start times do
// not give that order, because responses can be delayed.
func byToken(holds []hold) []hold {
	return slices.SortedFunc(slices.Values(holds), func(a, b hold) int {
		return cmp.Or(strings.Compare(a.Job, b.Job), cmp.Compare(a.Token, b.Token))
	})
}

// rows formats a job's history with one line per attempt, such as "+0s #1 scheduled interrupted".
func (r *Record) rows(job string) []string {
	var rows []string
	for _, a := range r.History[job] {
		status := a.Status.String()
		if a.HandedOver {
			status += ", handed over"
		}
		rows = append(rows, fmt.Sprintf("%s #%d %s %s", r.slot(a.Slot), a.Attempt, a.Reason, status))
	}
	return rows
}

// lanes returns the names of the instances that took part, in order.
func (r *Record) lanes() []string {
	seen := map[string]bool{}
	for _, a := range r.Acts {
		if a.What == "start" {
			seen[a.Lane] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}
