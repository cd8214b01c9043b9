package history

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// tolerance is what a time that a store says may differ from the model's, in
// milliseconds: both are cut to whole ones, in the store maybe after a calculation
// with finer ones.
const tolerance = 1

// leaseState is where a job can be. It is never changed once it is one.
type leaseState struct {
	job *model.Job
	now int64 // the store's clock at the last change
	// over has a bit for each pending call that had its effect, or can have none any
	// more.
	over string
}

// leaseJudge judges a job of a lease store. Calls that may have taken effect or not
// are no calls of the search, which would have to try each of them at every place:
// before each answered call the state branches by what they may have done by then.
type leaseJudge struct {
	pending []*Op
	last    []int64 // when each of them can have had its effect at the latest
	rising  bool    // the store's clock never went back
	budget  *budget
}

// clockOrder is by how much, in milliseconds, the nows of changes of one job may be
// out of order while the store's clock rises: a step reads the clock inside, after
// whatever lock it waits for.
const clockOrder = 10

func leaseRules(ops []*Op, b *budget) rules[leaseState] {
	l := &leaseJudge{rising: clockRises(ops), budget: b}
	for _, o := range ops {
		if isPending(o) && !o.reads() {
			l.pending = append(l.pending, o)
			l.last = append(l.last, o.latest())
		}
	}
	r := rules[leaseState]{
		init:   leaseState{new(model.Job), math.MinInt64 / 2, string(make([]byte, (len(l.pending)+7)/8))},
		step:   l.step,
		skip:   isPending,
		covers: leaseState.covers,
		hash:   func(s leaseState) uint64 { return s.job.Hash() },
	}
	if l.rising {
		r.when = narrow(ops)
	}
	return r
}

// clockRises reports whether no call says an earlier now than one that had returned
// before it was made.
func clockRises(ops []*Op) bool {
	called := where(ops, func(o *Op) bool { return o.Class == Answered })
	slices.SortFunc(called, byCall)
	returned := slices.SortedFunc(slices.Values(called), func(a, b *Op) int { return cmp.Compare(a.Return, b.Return) })
	latest := int64(math.MinInt64 / 2)
	for _, c := range called {
		for ; len(returned) > 0 && returned[0].Return < c.Call; returned = returned[1:] {
			latest = max(latest, returned[0].Now())
		}
		if c.Now() < latest-tolerance {
			return false
		}
	}
	return true
}

// step returns the states that an answered call can lead to.
func (l *leaseJudge) step(before leaseState, o *Op) (after []leaseState) {
	for _, s := range l.branches(before, o) {
		for _, job := range answeredStep(s.job, o) {
			if o.reads() {
				after = append(after, s)
			} else if next, ok := l.changed(s, job, o.Now()); ok {
				after = append(after, next)
			}
		}
	}
	return after
}

// changed returns the state after a change, and false if its now can't be.
func (l *leaseJudge) changed(s leaseState, job *model.Job, now int64) (leaseState, bool) {
	if !l.rising {
		return leaseState{job, s.now, s.over}, true
	}
	return leaseState{job, max(now, s.now), s.over}, now >= s.now-clockOrder
}

// covers reports whether whatever can follow from t can follow from s, too: it is the
// same job, no more pending calls are over, and it is no later.
func (s leaseState) covers(t leaseState) bool {
	if s.now > t.now {
		return false
	}
	for i := range len(s.over) {
		if s.over[i]&^t.over[i] != 0 {
			return false
		}
	}
	return s.job.Equal(t.job)
}

// answeredStep returns the states after a call that agree with its answer.
func answeredStep(before *model.Job, o *Op) (after []*model.Job) {
	if o.reads() {
		// On a copy: what is read changes nothing, while the model's own read may cut
		// leases.
		if readAgrees(before.Clone(), o) {
			after = append(after, before)
		}
		return after
	}
	now := o.Now()
	for _, j := range atEdge(before, now, o) {
		switch {
		case o.Claim != nil:
			for _, req := range nearBounds(*o.Claim, now) {
				j := j.Clone()
				if a, err := j.ClaimSeen(now, req, o.Claimed.Token); err == nil && claimAgrees(before, now, a, o.Claimed) {
					after = append(after, j)
				}
			}
		case o.Heartbeat != nil:
			if j.Heartbeat(now, *o.Heartbeat).Renewed == o.Beaten.Renewed {
				after = append(after, j)
			}
		default:
			if j.Finish(now, *o.Finish).Recorded == o.Finished.Recorded {
				after = append(after, j)
			}
		}
	}
	return after
}

// atEdge returns copies of a job for a call to work on. There are two if a lease
// ends in the millisecond of a claim: a store that counts more finely may see it
// live or over.
func atEdge(before *model.Job, now int64, o *Op) []*model.Job {
	exact := before.Clone()
	if o.Claim == nil {
		return []*model.Job{exact}
	}
	var edge *model.Job
	for _, u := range before.Clone().Unfinished(now - 1) {
		if u.Open && ms(u.Left) == 1 {
			if edge == nil {
				edge = before.Clone()
			}
			edge.Heartbeat(now, store.HeartbeatRequest{Slot: u.Slot, Token: u.Token, Lease: span(1)})
		}
	}
	if edge == nil {
		return []*model.Job{exact}
	}
	return []*model.Job{exact, edge}
}

// nearBounds returns the claim, and what a store with a finer clock may take it
// for if it comes in the millisecond in which it becomes late or stops being early.
func nearBounds(req store.ClaimRequest, now int64) []store.ClaimRequest {
	reqs := []store.ClaimRequest{req}
	if late := now - req.Slot - ms(req.MaxLate+store.LateTolerance); near(late, 0) {
		for _, by := range []int64{-1, 1} {
			r := req
			r.MaxLate += span(by)
			reqs = append(reqs, r)
		}
	}
	if early := req.Slot - now - ms(req.MaxEarly); near(early, 0) {
		for _, by := range []int64{-1, 1} {
			r := req
			r.MaxEarly += span(by)
			reqs = append(reqs, r)
		}
	}
	return reqs
}

// claimAgrees reports whether a store may say what it said where the model says
// want.
func claimAgrees(before *model.Job, now int64, want, got store.ClaimAnswer) bool {
	if want.Verdict != got.Verdict {
		return false
	}
	left := near(ms(want.Left), ms(got.Left))
	switch want.Verdict {
	case store.VerdictWon:
		return want.Attempt == got.Attempt && want.Token == got.Token && left
	case store.VerdictRunning:
		return want.Attempt == got.Attempt && left && (want.Holder == got.Holder || got.Holder == "" && got.Left == 0)
	case store.VerdictOverlap:
		return want.Slot == got.Slot && want.Holder == got.Holder && left || inTheWay(before, now, got)
	case store.VerdictFinished:
		return want.Status == got.Status || got.Status == 0
	case store.VerdictSuperseded:
		return want.Slot == got.Slot
	case store.VerdictExhausted:
		return want.Attempt == got.Attempt
	default: // late, early
		return near(ms(want.By), ms(got.By))
	}
}

// inTheWay reports whether the run that an overlap names is another one of those
// that hold a lease.
func inTheWay(before *model.Job, now int64, got store.ClaimAnswer) bool {
	return slices.ContainsFunc(before.Clone().Unfinished(now), func(u store.UnfinishedRun) bool {
		return u.Slot == got.Slot && u.Holder == got.Holder && u.Left > 0 && near(ms(u.Left), ms(got.Left))
	})
}

// readAgrees reports whether the job reads as the answer says.
func readAgrees(j *model.Job, o *Op) bool {
	if o.Unfinished != nil {
		return slices.EqualFunc(j.Unfinished(o.Now()), o.Listed.Runs, func(want, got store.UnfinishedRun) bool {
			got.Job = want.Job
			ok := near(ms(want.Left), ms(got.Left))
			// When a heartbeat without an answer took effect is not known, once its lease is over.
			got.Left, got.End = want.Left, want.End
			return ok && want == got
		})
	}
	if o.History.Page != "" {
		return true // where a page begins is the store's own
	}
	want, err := j.History(o.Now(), *o.History)
	if err != nil {
		return false
	}
	got := o.Page.Attempts
	if o.Page.Next != "" { // a page may be shorter than it has to be
		want.Attempts = want.Attempts[:min(len(want.Attempts), len(got))]
	}
	return slices.EqualFunc(want.Attempts, got, func(want, got store.Attempt) bool {
		ok := near(want.StartedAt, got.StartedAt) && near(want.EndedAt, got.EndedAt) && (want.EndedAt == 0) == (got.EndedAt == 0)
		got.StartedAt, got.EndedAt = want.StartedAt, want.EndedAt
		return ok && want == got
	})
}

// near reports whether two times are as good as the same.
func near(a, b int64) bool { return a-b <= tolerance && b-a <= tolerance }

// narrow returns when each call of a lease store can have had its effect, where
// calls are slow a much shorter time than from call to return: what changes a job
// does so in the order of its nows, but for clockOrder, as long as the clock rises.
// So two changes whose nows are far apart are given times that do not overlap.
//
// A step may take effect long after it read the clock, if it is held up while it
// has the lock: no other change then comes in between, and a reading may. So a
// reading that was made while a change was under way counts as made before the
// change's end.
func narrow(ops []*Op) map[*Op][2]time.Duration {
	low, high := int64(math.MinInt64/2), int64(math.MaxInt64/2) // the store's clock minus ours, in nanoseconds
	const ms = int64(time.Millisecond)
	answered := where(ops, func(o *Op) bool { return o.Class == Answered && !o.InFlight })
	for _, o := range answered {
		if now := o.Now(); now != 0 {
			low, high = max(low, now*ms-int64(o.Return)), min(high, (now+1)*ms-int64(o.Call))
		}
	}
	const slack = (clockOrder + clockSlack) * ms
	windows := map[*Op][2]time.Duration{}
	for _, o := range where(answered, func(o *Op) bool { return !o.reads() }) {
		from := max(o.Call, time.Duration(o.Now()*ms-high-slack))
		to := min(o.Return, time.Duration((o.Now()+1)*ms-low+slack))
		if from > to {
			return nil // the clock is not as steady as that
		}
		windows[o] = [2]time.Duration{from, to}
	}
	for _, r := range where(answered, (*Op).reads) {
		from := r.Call
		for w, window := range windows {
			if !w.reads() && w.Call <= r.Call && w.Return >= r.Call {
				from = min(from, window[1])
			}
		}
		windows[r] = [2]time.Duration{from, r.Return}
	}
	return windows
}
