package checks

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// Calls that may get no answer, and the way back to a store that answers.

// verb is a call of a client that its caller can give up.
type verb[Q, A any] = func(context.Context, Q) (A, error)

// caller says when a call is given up, and when it must have returned, on a slow machine too.
type caller struct{ patience, limit time.Duration }

var (
	troubled = caller{2 * time.Second, 6 * time.Second}   // of a store with which something is wrong
	stopped  = caller{patience, patience + 3*time.Second} // of a plugin that is stopped
)

// inTime makes a call that may fail, but in time, and not as invalid.
func inTime[Q, A any](r *kit.Run, who caller, what string, do verb[Q, A], req Q) (A, error) {
	ctx, cancel := r.Within(who.patience)
	defer cancel()
	called := time.Now()
	a, err := do(ctx, req)
	notInvalid(r, what, err)
	if took := time.Since(called); took > who.limit {
		r.Overdue("%s returned after %v; its caller's patience was %v", what, kit.Wait(took), who.patience)
	}
	return a, err
}

func notInvalid(r *kit.Run, what string, err error) {
	if errors.Is(err, store.ErrInvalid) {
		r.Fatalf("%s is called invalid, which says that it can never succeed: %v", what, err)
	}
}

// try is a first claim that may have got no answer.
type try struct {
	req    store.ClaimRequest
	answer kit.Claimed
	err    error
}

// tryFresh claims a run of a fresh job.
func tryFresh(r *kit.Run, c *kit.Client, who caller, when string) try {
	req := freshClaim(r)
	a, err := inTime(r, who, "a claim "+when, c.TryClaimContext, req)
	return try{req, a, err}
}

// again asks with the same claim id. It must win, what it had won if it was answered, and there
// must be one attempt of the run, which is the job's newest.
func (x try) again(r *kit.Run, c *kit.Client, when string) kit.Grant {
	notInvalid(r, "a claim "+when, x.err)
	g := c.Win(x.req)
	if a := x.answer; x.err == nil && (a.Verdict != store.VerdictWon || a.Token != g.Token) {
		r.Fatalf("a claim %s, asked again, wins token %d; the first answer was %v, attempt %d, token %d", when, g.Token, a.Verdict, a.Attempt, a.Token)
	}
	if r.Description().History {
		if h := c.History(x.req.Job); len(h) == 0 || len(h) > 1 && h[1].Slot == x.req.Slot {
			r.Fatalf("a claim %s, asked again, must leave one attempt of its run: %+v", when, h)
		}
	}
	return g
}

// tries are claims of fresh jobs while something is wrong with the store.
type tries struct {
	when string // in the words of a failure: "a claim …"
	all  []try
}

// claimAround claims while something happens to the store or to the connection to it: one
// half of the claims are made before or at about the same time, the other half afterwards.
func claimAround(r *kit.Run, p []*kit.Client, n int, when string, happens func()) tries {
	t := tries{when, make([]try, n)}
	half := func(from int) {
		r.Parallel(n/2, func(i int) {
			r.Sleep(time.Duration(i) * 4 * time.Millisecond)
			t.all[from+i] = tryFresh(r, p[(from+i)%len(p)], troubled, when)
		})
	}
	sideBySide(r, func() { half(0) }, func() {
		happens()
		half(n / 2)
	})
	return t
}

// judge looks at the claims when the store is there again: each was done once, or not at
// all, and then its error may say so.
func (t tries) judge(r *kit.Run, c *kit.Client) {
	won, notApplied := 0, 0
	for _, x := range t.all {
		notInvalid(r, "a claim "+t.when, x.err)
		switch {
		case x.err == nil:
			won++
			c.Want(x.req, x.answer, store.VerdictWon)
			if x.answer.Token == 0 { // or asking again tells by it
				c.Refused(another(r, kit.Grant{Claimed: x.answer, Req: x.req}, "b"), takenAs(r))
			}
		case errors.Is(x.err, store.ErrNotApplied):
			notApplied++
			// Had it been granted, another asker would see it.
			b := r.Ask(x.req.Job, 0, "b")
			a := c.Claim(b)
			if a.Verdict != store.VerdictWon {
				r.Fatalf("a claim %s says that it was surely not applied, and another claim of the run is answered %v: %v", t.when, a.Verdict, x.err)
			}
			c.Record(kit.Grant{Claimed: a, Req: b}, store.OutcomeSuccess, "")
			continue
		}
		g := x.again(r, c, t.when)
		wantOnly(r, c, g)
		c.Record(g, store.OutcomeSuccess, "")
	}
	r.Figure("claims "+t.when, "%d won, %d not applied, %d unknown", won, notApplied, len(t.all)-won-notApplied)
}

// act does something to the server, or ends the check. It does not end with the
// check's time: a server must not stay stopped.
func act(r *kit.Run, what string, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
	defer cancel()
	if err := f(ctx); err != nil {
		r.Inconclusive("%s: %v", what, err)
	}
}

// recovery is how long a plugin may take to find back to a store that is there
// again.
const recovery = 15 * time.Second

// answeredAgain calls until there were so many answers in a row, and returns the first of them.
func answeredAgain[Q, A any](r *kit.Run, c *kit.Client, want int, do verb[Q, A], req Q) A {
	var answers []A
	for end := time.Now().Add(recovery); len(answers) < want; {
		ctx, cancel := r.Within(troubled.patience)
		a, err := do(ctx, req)
		cancel()
		if err == nil {
			answers = append(answers, a)
			continue
		}
		notInvalid(r, "a call of "+c.Name()+", which was cut off from the store or stopped,", err)
		if time.Now().After(end) {
			r.Overdue("%s was cut off from the store, or stopped; %v after that was over its calls still fail: %v", c.Name(), recovery, err)
		}
		answers = nil
		r.Sleep(50 * time.Millisecond)
	}
	return answers[0]
}

// mended waits until the process can claim again.
func mended(r *kit.Run, c *kit.Client) kit.Grant {
	req := freshClaim(r)
	a := answeredAgain(r, c, 1, c.TryClaimContext, req)
	c.Want(req, a, store.VerdictWon)
	return kit.Grant{Claimed: a, Req: req}
}

// restarted is mended for all verbs: their connections may all be broken, and which verbs
// share one is the plugin's affair.
func restarted(r *kit.Run, p ...*kit.Client) {
	for _, c := range p {
		g := mended(r, c)
		if r.Leases() {
			beatAgain(r, c, 2, g)
		}
		finishAgain(r, c, 2, g)
	}
}

// worksAgain is restarted, and the report says how long it took.
func worksAgain(r *kit.Run, p ...*kit.Client) {
	began := time.Now()
	restarted(r, p...)
	r.Figure("working again after", "%v", kit.Wait(time.Since(began)))
}

// beatAgain renews, so often, as soon as the process can do it again.
func beatAgain(r *kit.Run, c *kit.Client, times int, g kit.Grant) {
	if !answeredAgain(r, c, times, c.TryHeartbeatContext, g.Beat(kit.Long)).Renewed {
		r.Fatalf("a heartbeat of a live attempt is answered lost")
	}
}

// finishAgain is beatAgain for a finish. A claim-only store may refuse its repeat.
func finishAgain(r *kit.Run, c *kit.Client, times int, g kit.Grant) {
	if !answeredAgain(r, c, times, c.TryFinishContext, g.End(store.OutcomeSuccess, "text")).Recorded && r.Leases() {
		r.Fatalf("a finish whose answer was lost, repeated with the same outcome, is answered lost")
	}
}
