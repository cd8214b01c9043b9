package kit

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// Client calls one process of the subject for a check. Each call is bounded in
// time, written down for the failure's text, and looked at: an answer that no
// store may give to anything ends the check.
//
// The plain methods end the check on an error, but for one that says that the
// call was surely not applied: a store may say so at any time, and is asked
// again a few times. The Try methods return errors. A call that was not answered
// in time is an outcome of its own ([Error]), with both.
type Client struct {
	run     *Run
	process Process
	name    string
}

// Name is how the calls of a failure name the process.
func (c *Client) Name() string { return c.name }

// Span is when a call was made and when it returned, on this process's clock.
// What the store did, it did in between.
type Span struct{ Called, Returned time.Time }

// Claimed is the answer to a claim.
type Claimed struct {
	store.ClaimAnswer
	Span
}

// Renewal is the answer to a heartbeat: the lease was renewed, or is lost.
type Renewal struct {
	store.HeartbeatAnswer
	Span
}

// Beaten is another name of Renewal.
//
// Deprecated: use [Renewal].
type Beaten = Renewal

// Finished is the answer to a finish.
type Finished struct {
	store.FinishAnswer
	Span
}

// Listed is the answer to a recall of unfinished runs.
type Listed struct {
	store.UnfinishedAnswer
	Span
}

// Page is a page of history.
type Page struct {
	store.HistoryAnswer
	Span
}

// TryClaim claims and returns the error.
func (c *Client) TryClaim(req store.ClaimRequest) (Claimed, error) {
	return c.TryClaimContext(c.run.ctx, req)
}

// TryClaimContext is TryClaim within a context of the check's own; its end is no
// fault of the subject.
func (c *Client) TryClaimContext(ctx context.Context, req store.ClaimRequest) (Claimed, error) {
	a, span, err := call(ctx, c, c.process.Claim, req)
	return Claimed{a, span}, err
}

// Claim claims.
func (c *Client) Claim(req store.ClaimRequest) Claimed {
	return insist(c, "claim", func() (Claimed, error) { return c.TryClaim(req) })
}

// TryHeartbeat renews and returns the error.
func (c *Client) TryHeartbeat(req store.HeartbeatRequest) (Renewal, error) {
	return c.TryHeartbeatContext(c.run.ctx, req)
}

// TryHeartbeatContext is TryHeartbeat within a context of the check's own.
func (c *Client) TryHeartbeatContext(ctx context.Context, req store.HeartbeatRequest) (Renewal, error) {
	a, span, err := call(ctx, c, c.process.Heartbeat, req)
	return Renewal{a, span}, err
}

// Heartbeat renews.
func (c *Client) Heartbeat(req store.HeartbeatRequest) Renewal {
	return insist(c, "heartbeat", func() (Renewal, error) { return c.TryHeartbeat(req) })
}

// TryFinish finishes and returns the error.
func (c *Client) TryFinish(req store.FinishRequest) (Finished, error) {
	return c.TryFinishContext(c.run.ctx, req)
}

// TryFinishContext is TryFinish within a context of the check's own.
func (c *Client) TryFinishContext(ctx context.Context, req store.FinishRequest) (Finished, error) {
	a, span, err := call(ctx, c, c.process.Finish, req)
	return Finished{a, span}, err
}

// Finish finishes.
func (c *Client) Finish(req store.FinishRequest) Finished {
	return insist(c, "finish", func() (Finished, error) { return c.TryFinish(req) })
}

// TryUnfinished recalls unfinished runs and returns the error.
func (c *Client) TryUnfinished(jobs ...string) (Listed, error) {
	a, span, err := call(c.run.ctx, c, c.process.Unfinished, store.UnfinishedRequest{Jobs: jobs})
	return Listed{a, span}, err
}

// Unfinished recalls unfinished runs; without names, of all jobs.
func (c *Client) Unfinished(jobs ...string) Listed {
	return insist(c, "recall of unfinished runs", func() (Listed, error) { return c.TryUnfinished(jobs...) })
}

// TryHistory reads a page of history and returns the error.
func (c *Client) TryHistory(req store.HistoryRequest) (Page, error) {
	a, span, err := call(c.run.ctx, c, c.process.History, req)
	return Page{a, span}, err
}

// HistoryPage reads a page of history.
func (c *Client) HistoryPage(req store.HistoryRequest) Page {
	return insist(c, "history", func() (Page, error) { return c.TryHistory(req) })
}

// History reads the newest attempts of a job, as many as can be read at once.
func (c *Client) History(job string) []store.Attempt {
	return c.HistoryPage(store.HistoryRequest{Job: job, Limit: store.MaxHistory}).Attempts
}

// Describe asks the process to describe the store.
func (c *Client) Describe() store.Description {
	return insist(c, "describe", func() (store.Description, error) { return c.Store().Describe(c.run.ctx) })
}

// Store is the client for what works with stores. Its calls are like those of the Try methods.
func (c *Client) Store() store.Store {
	return &wrap.Store{To: c.process, By: func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		a, _, err := call(ctx, c, func(ctx context.Context, _ any) (any, error) { return do(ctx) }, request)
		return a, err
	}}
}

// insist asks until there is an answer, as long as the error says that nothing
// was done, and ends the check on any other.
func insist[A any](c *Client, verb string, ask func() (A, error)) A {
	const most = 5
	for n := 1; ; n++ {
		a, err := ask()
		if err == nil {
			return a
		}
		if n == most || !errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrInvalid) || transient.Crashed(err) {
			if c.run.check.Basic { // others may be about errors
				c.run.Blame("see the error: the call failed, whatever this check is about")
			}
			c.run.Unexpected(err, "%s through %s: an error where an answer is due: %v", verb, c.name, err)
		}
		c.run.Sleep(time.Duration(n) * 10 * time.Millisecond)
	}
}

// Calls that a backend need not have: the check must say [NeedJobs] or [NeedPauses].

// Jobs recalls jobs.
func (c *Client) Jobs(req store.JobsRequest) store.JobsAnswer {
	return insist(c, "recall of jobs", func() (store.JobsAnswer, error) { return store.Jobs(c.run.ctx, c.Store(), req) })
}

// Job recalls one job; the zero state if the store does not know it.
func (c *Client) Job(name string) store.JobState {
	a := c.Jobs(store.JobsRequest{Jobs: []string{name}})
	switch {
	case len(a.Jobs) == 0:
		return store.JobState{}
	case len(a.Jobs) > 1 || a.Jobs[0].Job != name:
		c.run.Fatalf("recall of job %q by name tells of %d jobs, the first of which is %q", name, len(a.Jobs), a.Jobs[0].Job)
	}
	return a.Jobs[0]
}

// Pause pauses a job, or ends its pause.
func (c *Client) Pause(req store.PauseRequest) store.PauseAnswer {
	return insist(c, "pause", func() (store.PauseAnswer, error) { return store.SetPause(c.run.ctx, c.Store(), req) })
}

// Slack is what a time seen from here may differ from the store's: its clock
// counts milliseconds, and its rate is not quite ours.
const Slack = 10 * time.Millisecond

// Grant is a won attempt.
type Grant struct {
	Claimed
	Req store.ClaimRequest
}

// Win claims and must win: the attempt after the one that the claim follows, or of a
// claim-only store the first.
func (c *Client) Win(req store.ClaimRequest) Grant {
	a := c.Claim(req)
	c.Want(req, a, store.VerdictWon)
	want := 1
	if c.run.Leases() {
		want += req.After
	}
	if a.Attempt != want {
		c.run.Fatalf("%s through %s: want attempt %d, got %s", show(req), c.name, want, show(a.ClaimAnswer))
	}
	return Grant{a, req}
}

// Refused claims and must get one of these verdicts.
func (c *Client) Refused(req store.ClaimRequest, verdicts ...store.Verdict) Claimed {
	a := c.Claim(req)
	c.Want(req, a, verdicts...)
	return a
}

// Want ends the check if the answer's verdict is none of these.
func (c *Client) Want(req store.ClaimRequest, a Claimed, verdicts ...store.Verdict) {
	if !slices.Contains(verdicts, a.Verdict) {
		c.run.Fatalf("%s through %s: want %v, got %s", show(req), c.name, verdicts, show(a.ClaimAnswer))
	}
}

// Renew renews the grant's lease, which must be answered so.
func (c *Client) Renew(g Grant, lease time.Duration) Grant {
	req := g.Beat(lease)
	a := c.Heartbeat(req)
	if !a.Renewed {
		c.run.Fatalf("%s through %s: want renewed, got lost", show(req), c.name)
	}
	g.Req.Lease, g.Span, g.Now = lease, a.Span, a.Now
	return g
}

// Record ends the grant's attempt, which must be recorded.
func (c *Client) Record(g Grant, o store.Outcome, text string) Finished {
	req := g.End(o, text)
	a := c.Finish(req)
	if !a.Recorded {
		c.run.Fatalf("%s through %s: want recorded, got lost", show(req), c.name)
	}
	return a
}

// BeatLost sends a heartbeat that must be refused.
func (c *Client) BeatLost(req store.HeartbeatRequest, why string) {
	if a := c.Heartbeat(req); a.Renewed {
		c.run.Fatalf("%s through %s, %s: want lost, got renewed", show(req), c.name, why)
	}
}

// FinishLost sends a finish that must be refused.
func (c *Client) FinishLost(req store.FinishRequest, why string) {
	if a := c.Finish(req); a.Recorded {
		c.run.Fatalf("%s through %s, %s: want lost, got recorded", show(req), c.name, why)
	}
}

// Next returns a claim of the attempt after this one, by another instance.
func (g Grant) Next(instance string) store.ClaimRequest {
	req := g.Req
	req.ID, req.Instance, req.After, req.Reason = store.NewClaimID(), instance, g.Attempt, store.ReasonTakeover
	return req
}

// Beat returns a heartbeat of this attempt.
func (g Grant) Beat(lease time.Duration) store.HeartbeatRequest {
	return store.HeartbeatRequest{Job: g.Req.Job, Slot: g.Req.Slot, Token: g.Token, Lease: lease}
}

// End returns a finish of this attempt.
func (g Grant) End(o store.Outcome, text string) store.FinishRequest {
	return store.FinishRequest{Job: g.Req.Job, Slot: g.Req.Slot, Token: g.Token, Outcome: o, Error: text, ID: g.Req.ID}
}

// HoldsUntil is the earliest moment at which the lease can be over, as seen from
// here: whoever was granted the run before it was granted it too early.
func (g Grant) HoldsUntil() time.Time { return g.Called.Add(g.Req.Lease - Slack) }

// OverBy is the latest moment at which the lease can end, as seen from here:
// whoever asks later must not be refused because of it.
func (g Grant) OverBy() time.Time { return g.Returned.Add(g.Req.Lease + Slack) }
