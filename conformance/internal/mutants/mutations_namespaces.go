package mutants

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// namespaceMutants each omit the namespace in one statement. In their functions, c is a call that
// has succeeded, and other is an unsent copy of it in another namespace.
var namespaceMutants = []mutantSpec{
	omitsNamespace("claim", "a claim is refused if another namespace has granted the slot", both, func(c, other *claim) {
		if c.answer.Verdict == store.VerdictWon && other.granted(c.req.Job, c.req.Slot) {
			c.answer = store.ClaimAnswer{Verdict: store.VerdictFinished, Now: c.answer.Now}
		}
	}),
	omitsNamespace("settings", "a claim sets the job's history size in every namespace", lease, func(c, other *claim) {
		other.req.After = store.MaxAttemptsCap // a refused claim only stores the settings
		other.send()
	}),
	omitsNamespace("heartbeat", "a heartbeat renews the slot's lease in every namespace", lease, func(c, other *heartbeat) {
		if c.answer.Renewed {
			other.req.Token = other.run(c.req.Job, c.req.Slot).Token
			other.send()
		}
	}),
	omitsNamespace("finish", "a finish ends the slot's run in every namespace", both, func(c, other *finish) {
		for _, a := range other.attempts(c.req.Job) {
			if c.answer.Recorded && a.Slot == c.req.Slot && a.Status == store.StatusRunning {
				other.req.Token = a.Token
				other.send()
			}
		}
	}),
	omitsNamespace("pause", "a pause also pauses an existing job in another namespace", lease, func(c, other *pause) {
		if c.req.Until != 0 && len(other.attempts(c.req.Job)) > 0 {
			other.send()
		}
	}),
	omitsNamespace("resume", "ending a pause ends it in every namespace", lease, func(c, other *pause) {
		if c.req.Until == 0 {
			other.send()
		}
	}),
	omitsNamespace("prune", "a prune deletes the job's pause in every namespace", lease, func(c, other *prune) {
		if i := slices.Index(c.answer.Kept, pruned); i >= 0 {
			store.SetPause(c.ctx, other.good, store.PauseRequest{Job: c.req.Jobs[i].Job, By: "prune"})
		}
	}),
	omitsNamespace("put-control", "an update of a control record applies in every namespace", lease, func(c, other *putControl) {
		other.req.Records = slices.DeleteFunc(slices.Clone(c.req.Records), func(r store.ControlRecord) bool {
			return r.Version == 0
		})
		other.send()
	}),
	omitsNamespace("get-control", "a listing of control records returns the values of another namespace", lease, func(c, other *getControl) {
		other.send()
		if len(c.req.Keys) == 0 && len(other.answer.Records) == len(c.answer.Records) {
			c.answer.Records = other.answer.Records
		}
	}),
	omitsNamespace("unfinished", "a recall by name finds the unfinished runs of another namespace", lease, func(c, other *recall) {
		other.send()
		if len(c.req.Jobs) > 0 && len(c.answer.Runs) == 0 {
			c.answer.Runs = other.answer.Runs
		}
	}),
	omitsNamespace("history", "the history joins the attempts of another namespace by job and slot", both, func(c, other *history) {
		candidates := other.attempts(c.req.Job)
		for i := range c.answer.Attempts {
			join(&c.answer.Attempts[i], candidates)
		}
	}),
	omitsNamespace("jobs", "a recall of jobs joins the last attempt of another namespace by job and slot", both, func(c, other *jobs) {
		for i, j := range c.answer.Jobs {
			join(&c.answer.Jobs[i].Last, other.attempts(j.Job))
		}
	}),
	omitsNamespace("open-slot", "a slot is not open if another namespace has granted it", both, func(c, other *jobs) {
		c.answer.Open = slices.DeleteFunc(c.answer.Open, func(job string) bool { return other.granted(job, c.req.OpenSlot) })
	}),
	omitsNamespace("history-page", "a later page of the history joins the attempts of another namespace", both, func(c, other *history) {
		if c.req.Page != "" && len(c.answer.Attempts) > 0 {
			join(&c.answer.Attempts[0], other.attempts(c.req.Job))
		}
	}),
	omitsNamespace("jobs-page", "a later page of jobs joins the last attempt of another namespace", both, func(c, other *jobs) {
		if c.req.Page != "" && len(c.answer.Jobs) > 0 {
			join(&c.answer.Jobs[0].Last, other.attempts(c.answer.Jobs[0].Job))
		}
	}),
	omitsNamespace("token", "a finish finds its attempt by the token, in any namespace", both, func(c, other *finish) {
		if !c.answer.Recorded {
			other.send()
			c.answer.Recorded = other.answer.Recorded
		}
	}),
	omitsNamespace("takeover", "a takeover replaces the expired attempt in every namespace", lease, func(c, other *claim) {
		if c.answer.Verdict == store.VerdictWon && c.req.After > 0 {
			other.req.ID = store.NewClaimID()
			other.send()
		}
	}),
}

// join replaces an attempt by the candidate with the same slot and number.
func join(a *store.Attempt, candidates []store.Attempt) {
	i := slices.IndexFunc(candidates, func(b store.Attempt) bool { return a.Slot == b.Slot && a.Attempt == b.Attempt })
	if i >= 0 {
		*a = candidates[i]
	}
}

// omitsNamespace returns a mutant that calls leak after each successful call, with an unsent copy of
// the call for each other namespace that has received a claim.
func omitsNamespace[Q, A any](statement, description string, kinds []store.Kind, leak func(c, other *call[Q, A])) mutantSpec {
	mutate := func(r *rig) {
		stores := map[string]store.Store{}
		r.with(after(func(c *claim) { stores[c.by.namespace] = c.good }))
		r.with(after(func(c *call[Q, A]) {
			for namespace, s := range stores {
				if c.err == nil && namespace != c.by.namespace {
					leak(c, &call[Q, A]{ctx: c.ctx, good: s, req: c.req})
				}
			}
		}))
	}

	return mutantSpec{
		name:        statement + "-omits-namespace",
		description: description,
		kinds:       kinds,
		breaks:      "R-NAME-2",
		check:       "explore/rules",
		mutate:      mutate,
	}
}
