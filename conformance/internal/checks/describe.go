package checks

import (
	"errors"
	"reflect"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// describeChecks tests that the plugin's description matches its behaviour.
var describeChecks = []kit.Check{{
	ID:       "describe/complete",
	Promises: []string{"R-DESCRIBE-1"},
	Says: "the description includes the kind, memory window, clock, product and format; " +
		"a lease backend also declares fencing, history, a clock and unlimited memory; " +
		"every process returns the same description every time",
	Causes: "a field is left at its zero value",
	Basic:  true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		d := procs[0].Describe()
		isLease := d.Kind == store.KindLease
		failIf := func(cond bool, what string) {
			if cond {
				r.Fatalf("%s; got %+v", what, d)
			}
		}

		failIf(d.Kind != store.KindLease && d.Kind != store.KindClaimOnly, "Kind must be lease or claim-only")
		failIf(d.Memory.IsZero(), "Memory must declare how long the store remembers a slot")
		failIf(d.Memory.Window < 0 || d.Memory.Runs < 0, "Memory.Window and Memory.Runs must not be negative")
		failIf(d.Memory.Forever && (d.Memory.Window != 0 || d.Memory.Runs != 0), "Memory.Forever must not be combined with Window or Runs")
		failIf(d.Clock != store.ClockStore && d.Clock != store.ClockNone, "Clock must be ClockStore or ClockNone")
		failIf(d.Product == "", "Product must name the store")
		failIf(d.Format < 1, "Format must be at least 1")

		failIf(isLease && !d.Fenced, "a lease backend must declare Fenced")
		failIf(isLease && !d.History, "a lease backend must declare History")
		failIf(isLease && d.Clock != store.ClockStore, "a lease backend must declare ClockStore")
		failIf(isLease && !d.Memory.Forever, "a lease backend must declare Memory.Forever")

		for _, w := range d.Warnings {
			failIf(w == "", "Warnings must not contain an empty string")
		}

		for _, c := range procs {
			if again := c.Describe(); !reflect.DeepEqual(d, again) {
				r.Fatalf("the description must not change\n  want %+v\n  got  %+v", d, again)
			}
		}

		r.Figure("memory", "%v", d.Memory)
		r.Figure("product", "%s", d.Product)
	},
}, {
	ID:       "describe/verbs",
	Promises: []string{"R-DESCRIBE-1", "R-ERROR-2"},
	Says: "the calls of the declared kind work, and the others fail as unsupported: " +
		"a lease backend renews and recalls, and a claim-only backend does not; " +
		"history is available if and only if it is declared",
	Causes: "the hard-coded description is out of date",
	Basic:  true,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		d := r.Description()
		job := r.Job("j")
		g := c.Win(r.Ask(job, 0, "a"))

		_, heartbeatErr := c.TryHeartbeat(g.Beat(kit.Long))
		_, recallErr := c.TryUnfinished(job)
		page, historyErr := c.TryHistory(store.HistoryRequest{Job: job, Limit: 10})
		for _, verb := range []struct {
			name     string
			declared bool
			err      error
		}{
			{"heartbeat", r.Leases(), heartbeatErr},
			{"recall of unfinished runs", r.Leases(), recallErr},
			{"history", d.History, historyErr},
		} {
			isEmptyHistory := verb.name == "history" && verb.err == nil && len(page.Attempts) == 0
			switch {
			case verb.declared && verb.err != nil:
				r.Unexpected(verb.err, "the plugin declares kind %v and history %v, but %s fails: %v",
					d.Kind, d.History, verb.name, verb.err)
			case !verb.declared && isEmptyHistory:
				// An empty history is equivalent to an unsupported one.
			case !verb.declared && !errors.Is(verb.err, store.ErrUnsupported):
				r.Unexpected(verb.err, "the plugin declares kind %v and history %v; "+
					"%s: want store.ErrUnsupported, got %v",
					d.Kind, d.History, verb.name, verb.err)
			}
		}

		hasOneRunning := len(page.Attempts) == 1 && page.Attempts[0].Status == store.StatusRunning
		if d.History && !hasOneRunning {
			r.Fatalf("the plugin declares history: want one running attempt after a grant, got %+v", page.Attempts)
		}
		c.Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "describe/tokens",
	Promises: []string{"R-DESCRIBE-1"},
	Says:     "grants carry a token if fencing is declared, and 0 if it is not",
	Causes:   "the hard-coded description is out of date",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		for slot := range 3 {
			g := c.Win(r.Ask(r.Job("j"), slot, "a"))
			if fenced := r.Description().Fenced; fenced != (g.Token > 0) {
				r.Fatalf("a token must be positive if and only if Fenced is declared: Fenced is %v, got token %d",
					fenced, g.Token)
			}
			c.Record(g, store.OutcomeSuccess, "")
		}
	},
}, {
	ID:       "describe/now",
	Promises: []string{"R-DESCRIBE-2"},
	Says: "every response carries the store's current time, " +
		"which never decreases between responses, through any process, and advances at the rate of the local clock; " +
		"if no clock is declared, the time is 0",
	Causes: "the clock is read as local time, although the processes run in different time zones; " +
		"the response for a rare verdict omits Now; one call uses the plugin's clock and another the store's",
	Basic: true,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		hasClock := r.Description().Clock == store.ClockStore

		var last int64
		responses := 0
		wholeSeconds := true
		checkNow := func(what string, now int64) {
			responses++
			wholeSeconds = wholeSeconds && now%1000 == 0
			if hasClock && wholeSeconds && responses == 10 {
				r.Blame("the store's clock is read in whole seconds; milliseconds are needed")
			}

			switch {
			case !hasClock && now != 0:
				r.Fatalf("the plugin declares no clock; Now in the response to %s: want 0, got %d", what, now)
			case hasClock && now <= 0:
				r.Fatalf("Now in the response to %s: want the store's current time, got none", what)
			case hasClock && now < last-2: // the clock may be read separately from the decision
				r.Fatalf("the store's time must not decrease; Now in the response to %s: got %d, want at least %d",
					what, now, last)
			}
			last = max(last, now)
		}

		// round provokes each kind of response on a new job. i selects the process that holds the run.
		round := func(i int, job string) {
			c, other := procs[i%2], procs[(i+1)%2]
			g := c.Win(r.Ask(job, 1, "a"))
			checkNow("a claim that won", g.Now)
			checkNow("the same claim again", c.Repeat(g).Now)

			if r.Leases() {
				checkNow("a claim that returned running", other.Refused(g.Next("b"), store.VerdictRunning).Now)
				checkNow("a claim that returned overlap", other.Refused(r.Ask(job, 2, "b"), store.VerdictOverlap).Now)
				checkNow("a claim that was superseded", other.Refused(r.Ask(job, 0, "b"), store.VerdictSuperseded).Now)

				late := r.Ask(job+" late", 0, "b")
				early := r.Ask(job+" early", 0, "b")
				late.MaxLate = 0
				early.MaxEarly = 0
				early.Slot = g.Now + time.Hour.Milliseconds()
				checkNow("a claim that was late", c.Refused(late, store.VerdictLate).Now)
				checkNow("a claim that was early", c.Refused(early, store.VerdictEarly).Now)

				checkNow("a heartbeat", c.Heartbeat(g.Beat(kit.Long)).Now)
				wrong := g.Beat(kit.Long)
				wrong.Token++
				checkNow("a heartbeat that returned lost", c.Heartbeat(wrong).Now)
				wrong.Job += " unknown"
				checkNow("a heartbeat of an unknown job", c.Heartbeat(wrong).Now)

				checkNow("a recall of unfinished runs", c.Unfinished(job).Now)
				checkNow("a recall of unfinished runs of an unknown job", c.Unfinished(job+" unknown").Now)

				wrongEnd := g.End(store.OutcomeSuccess, "")
				wrongEnd.Token++
				checkNow("a finish that returned lost", c.Finish(wrongEnd).Now)
			} else {
				checkNow("a claim of a run that is taken", other.Taken(rivalClaim(r, g, "b")).Now)
			}

			if r.Description().History {
				checkNow("a history", c.HistoryPage(store.HistoryRequest{Job: job, Limit: 1}).Now)
			}
			checkNow("a finish", c.Record(g, store.OutcomeSuccess, "").Now)
			checkNow("a claim that returned finished", other.Refused(g.Next("b"), store.VerdictFinished).Now)
		}

		called := time.Now()
		round(0, r.Job("j0"))
		returned := time.Now()
		first := last

		r.Sleep(r.Lease() / 2)
		again := time.Now()
		g := procs[1].Win(r.Ask(r.Job("pace"), 0, "a"))
		checkNow("a claim", g.Now)

		low := again.Sub(returned) - kit.Slack
		high := g.Returned.Sub(called) + kit.Slack
		advanced := msSpan(last - first)
		if hasClock && (advanced < low || advanced > high) {
			r.Fatalf("the store's time must advance like the local clock: "+
				"want between %v and %v from one response to the next, got %d ms",
				kit.Wait(low), kit.Wait(high), last-first)
		}

		round(1, r.Job("j1"))
	},
}}
