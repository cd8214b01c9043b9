package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// readVerb is a call that changes nothing, because it is a read or because the store must refuse
// it. Its response depends on stored data, so a backend that mistakes a failed read for missing
// data returns a different response.
type readVerb struct {
	name string
	// send makes the call through c, and formats those parts of the response that do not change
	// with time.
	send func(ctx context.Context, c *kit.Client) (response string, err error)
}

// readProcesses is the number of processes that share the read verbs, so that their waits for
// reconnects overlap.
const readProcesses = 7

// sweepReads closes the connection at each round trip of each call that changes nothing. It uses a
// namespace of its own, so that a listing takes few round trips.
func sweepReads(r *kit.Run) {
	namespace := r.Namespace("reads")
	other, err := r.OpenNamespace(namespace)
	if err != nil { // the subject has no namespaces
		namespace = ""
		other = r.Open(1)[0]
	}

	stored := time.Now()
	verbs := readVerbs(r, other, namespace != "")

	tallies := make([]closeTally, len(verbs))
	var taken atomic.Int64
	r.Parallel(min(readProcesses, len(verbs)), func(int) {
		c, link := r.OpenLinkedIn(namespace)
		for {
			i := int(taken.Add(1)) - 1
			if i >= len(verbs) {
				return
			}
			sweep := &closeSweep{r: r, c: c, link: link}
			tallies[i] = sweep.runRead(verbs[i], other, stored)
		}
	})

	for i, t := range tallies {
		r.Figure("connections closed during a "+verbs[i].name, "%d; %d calls did not return on their own",
			t.closed, t.abandoned)
	}
}

// runRead sweeps a verb, and compares each response with the one that other receives. The data
// was written after the time stored.
func (s *closeSweep) runRead(verb readVerb, other *kit.Client, stored time.Time) closeTally {
	want := retryUntilResponse(s.r, other, 1, verb.send, other)
	compare := func(what, got string) {
		if got == want {
			return
		}
		if m := s.r.Description().Memory; !m.Forever && m.Window > 0 && time.Since(stored) >= m.Window {
			s.r.Inconclusive("the check took longer than the memory window of %v", m.Window)
		}
		s.r.Fatalf("%s must return an error or the same response as in another process: want %s, got %s", what, want, got)
	}
	reconnect := func(when string) {
		compare("a "+verb.name+" "+when, retryUntilResponse(s.r, s.c, 1, verb.send, s.c))
	}

	reconnect("over a healthy connection")
	s.forEachPoint(0, 1, func(at closePoint) bool {
		var got string
		closed, err := s.closeDuring(at, func(ctx context.Context) (err error) {
			got, err = verb.send(ctx, s.c)
			return err
		})

		wantNotInvalid(s.r, at.describe(verb.name), err)
		if err == nil {
			compare(at.describe(verb.name), got)
		}
		reconnect("after its connection was closed")
		return closed || err != nil
	})
	return s.tally
}

// readVerbs stores a job with an ended and a held run, and returns the verbs that the subject
// implements. Listings are included only if the namespace is isolated from other checks.
func readVerbs(r *kit.Run, c *kit.Client, isolated bool) []readVerb {
	job := r.Job("read")
	ended := complete(c, r.Ask(job, 0, "a"))
	held := c.Win(with(r.Ask(job, 1, "a"), leaseOf(4*kit.Long)))

	verbs := []readVerb{{name: "claim of a run that is taken", send: func(ctx context.Context, c *kit.Client) (string, error) {
		a, err := c.TryClaimContext(ctx, r.Ask(job, 1, "b"))
		return a.Verdict.String(), err
	}}}

	if r.Leases() || r.Description().History {
		verbs = append(verbs, readVerb{name: "read of the history", send: func(ctx context.Context, c *kit.Client) (string, error) {
			return showPages(func(page string) ([]string, string, error) {
				a, err := c.Store().History(ctx, store.HistoryRequest{Job: job, Limit: 10, Page: page})
				return showEach(a.Attempts, showAttemptState), a.Next, err
			})
		}})
	}

	supportsJobs := func(req store.JobsRequest) bool {
		_, err := store.Jobs(r.Context(), c.Store(), req)
		return !errors.Is(err, store.ErrUnsupported)
	}
	if supportsJobs(store.JobsRequest{Jobs: []string{job}}) {
		verbs = append(verbs, jobsVerb("recall of a job", job))
		if supportsJobs(store.JobsRequest{Limit: 1}) && isolated {
			verbs = append(verbs, jobsVerb("recall of all jobs"))
		}
	}

	if r.Leases() {
		verbs = append(verbs, unfinishedVerb("recall of a job's unfinished runs", job))
		if isolated {
			verbs = append(verbs, unfinishedVerb("recall of all unfinished runs"))
		}
		verbs = slices.Concat(verbs, controlReadVerbs(r, c), refusedVerbs(r, c, ended, held))
	}

	return append(verbs, readVerb{name: "request for the description", send: func(ctx context.Context, c *kit.Client) (string, error) {
		d, err := c.Store().Describe(ctx)
		return fmt.Sprintf("%v with the memory window %v", d.Kind, d.Memory), err
	}})
}

func jobsVerb(name string, jobs ...string) readVerb {
	showJob := func(j store.JobState) string {
		return fmt.Sprintf("%s: newest slot %d, unfinished %t, last %s",
			j.Job, j.Newest, j.Unfinished, showAttemptState(j.Last))
	}

	return readVerb{name: name, send: func(ctx context.Context, c *kit.Client) (string, error) {
		return showPages(func(page string) ([]string, string, error) {
			req := store.JobsRequest{Jobs: jobs}
			if len(jobs) == 0 {
				req.Limit = 10
				req.Page = page
			}
			a, err := store.Jobs(ctx, c.Store(), req)
			return showEach(a.Jobs, showJob), a.Next, err
		})
	}}
}

func unfinishedVerb(name string, jobs ...string) readVerb {
	showRun := func(u store.UnfinishedRun) string {
		return fmt.Sprintf("%s: slot %d, attempt %d, holder %s", u.Job, u.Slot, u.Attempt, u.Holder)
	}

	return readVerb{name: name, send: func(ctx context.Context, c *kit.Client) (string, error) {
		a, err := c.Store().Unfinished(ctx, store.UnfinishedRequest{Jobs: jobs})
		return fmt.Sprintf("%q", showEach(a.Runs, showRun)), err
	}}
}

// controlReadVerbs stores control records, and returns the verbs that depend on them.
func controlReadVerbs(r *kit.Run, c *kit.Client) []readVerb {
	if !supportsControl(r, c) {
		return nil
	}

	prefix := r.Job("read") + "/"
	stale := newRecords(prefix+"a", prefix+"b")
	mustWrite(r, c, stale...)

	get := func(name string, req store.GetControlRequest) readVerb {
		return readVerb{name: name, send: func(ctx context.Context, c *kit.Client) (string, error) {
			return showPages(func(page string) ([]string, string, error) {
				req.Page = page
				a, err := store.GetControl(ctx, c.Store(), req)
				return showEach(a.Records, showRecord), a.Next, err
			})
		}}
	}
	putStale := func(ctx context.Context, c *kit.Client) (string, error) {
		a, err := store.PutControl(ctx, c.Store(), store.PutControlRequest{Records: stale[:1]})
		return fmt.Sprint("written: ", a.Written), err
	}

	verbs := []readVerb{
		get("read of control records", readOf(controlKeys(stale)...)),
		{name: "write of a control record with an old version", send: putStale},
	}
	list := store.GetControlRequest{Prefix: prefix, Limit: 10}
	if c.SupportsControl(list) {
		verbs = append(verbs, get("listing of control records", list))
	}
	return verbs
}

// refusedVerbs returns the calls that a lease backend must refuse, apart from a claim.
func refusedVerbs(r *kit.Run, c *kit.Client, ended, held kit.Grant) []readVerb {
	heartbeat := func(ctx context.Context, c *kit.Client) (string, error) {
		a, err := c.TryHeartbeatContext(ctx, ended.Beat(kit.Long))
		return fmt.Sprint("renewed: ", a.Renewed), err
	}
	finish := func(ctx context.Context, c *kit.Client) (string, error) {
		a, err := c.TryFinishContext(ctx, ended.End(store.OutcomeFailed, "too late"))
		return fmt.Sprint("recorded: ", a.Recorded), err
	}
	verbs := []readVerb{
		{name: "heartbeat of an ended attempt", send: heartbeat},
		{name: "finish of an ended attempt with another outcome", send: finish},
	}

	if canPrune(r, c) {
		req := pruneOf(pruneTime(r, c, held), held.Req.Job)
		prune := func(ctx context.Context, c *kit.Client) (string, error) {
			a, err := store.Prune(ctx, c.Store(), req)
			return fmt.Sprint(a.Kept), err
		}
		verbs = append(verbs, readVerb{name: "prune of a job with an unfinished run", send: prune})
	}
	return verbs
}

// showPages reads all pages, and formats their items in sorted order and without duplicates.
func showPages(read func(page string) (items []string, next string, err error)) (string, error) {
	var all []string
	page := ""
	for {
		items, next, err := read(page)
		all = append(all, items...)
		page = next
		if err != nil || next == "" {
			slices.Sort(all)
			return fmt.Sprintf("%q", slices.Compact(all)), err
		}
	}
}

func showEach[T any](items []T, show func(T) string) (texts []string) {
	for _, item := range items {
		texts = append(texts, show(item))
	}
	return texts
}

func showAttemptState(a store.Attempt) string {
	return fmt.Sprintf("slot %d, attempt %d, %v", a.Slot, a.Attempt, a.Status)
}
