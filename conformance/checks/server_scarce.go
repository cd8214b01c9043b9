package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// scarceChecks: the store runs out of something. No other check runs meanwhile.
var scarceChecks = []kit.Check{{
	ID:       "server/full",
	Promises: []string{"R-ERROR-5", "R-ERROR-3", "R-MEMORY-1"},
	Says:     "the store is full: claims that it can't write fail, in time, and are not called invalid; runs that were granted stay granted, ended ones stay ended, and no heartbeat or finish of a holder is called lost; when there is room again the same processes work on, nothing is lost, and every claim asked again is won, once",
	Causes:   "an error of the store that is taken for a refusal; a grant that is answered before it is written; room that is made by dropping the oldest records",
	Needs:    kit.NeedSpace,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.OpenSmall(2)
		s := newTrouble(r, p[0], "while the store was full")
		giveBack := r.Exhaust(kit.NeedSpace)
		s.meanwhile(r, p, func() {})
		giveBack()
		worksAgain(r, p...)
		s.after(r, p[1])
	},
}, {
	ID:       "server/no-connections",
	Promises: []string{"R-ERROR-5", "R-ERROR-4", "R-CLAIM-2"},
	Says:     "a process has lost its connections, and the store refuses new ones since it has as many as it can take: the calls fail, in time, and none is called invalid, refused or lost; when there are connections again the same process works on, and every claim asked again is won, once",
	Causes:   "a refused connection that is taken for an answer; a plugin that gives up after the first refusal; a call that waits for a connection without a deadline",
	Needs:    kit.NeedLink | kit.NeedConnections,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		s := newTrouble(r, c, "while the store had no connection left")
		giveBack := r.Exhaust(kit.NeedConnections)
		// The process loses its connections and the server does not, so that no place becomes
		// free. One that was free is taken for good by the process itself when it connects:
		// whoever was to take it may still be on its way.
		way.Strand()
		s.meanwhile(r, []*kit.Client{c}, way.Strand)
		if s.inARow == 0 {
			r.Inconclusive("%s a process lost its connections %d times, each kept its place at the server, and there was room for one more", s.when, len(s.all)-s.refused)
		}
		opening, cancel := r.Within(5 * time.Second)
		began := time.Now()
		err := r.TryOpen(opening)
		cancel()
		took := time.Since(began)
		if took > 15*time.Second {
			r.Overdue("a process that could not connect came back after %v; its caller's patience was 5 s", kit.Wait(took))
		}
		if err != nil {
			r.Figure("what a new process said meanwhile", "%v, after %v", err, kit.Wait(took))
		}
		giveBack()
		way.Mend()
		worksAgain(r, c)
		s.after(r, c)
	},
}}

// trouble is what a store holds before something is wrong with it, and what is asked of
// it meanwhile.
type trouble struct {
	tries
	ended, held, ending kit.Grant
	recorded            bool  // the finish of ending was acknowledged
	unsure              bool  // it may have been recorded
	refused, inARow     int   // claims that failed; since one was served
	said                error // of one of them
}

func newTrouble(r *kit.Run, c *kit.Client, when string) *trouble {
	s := &trouble{tries: tries{when: when}}
	s.ended, s.held, s.ending = c.Win(r.Ask(r.Job("ended"), 0, "a")), c.Win(r.Ask(r.Job("held"), 0, "a")), c.Win(r.Ask(r.Job("ending"), 0, "a"))
	c.Record(s.ended, store.OutcomeSuccess, "")
	return s
}

// wanted is how many claims in a row a store must have refused to serve to be taken for
// one that has run out of something: one may fail for another reason.
const wanted = 4

// meanwhile asks until the store has refused to serve some claims one after the
// other, and for a while at least. After some hundred it asks no more: what a store
// that serves has written will be seen. served is called when a claim was served.
func (s *trouble) meanwhile(r *kit.Run, p []*kit.Client, served func()) {
	const most, least = 600, 2 * time.Second
	since := time.Now()
	for len(s.all) < most && (s.inARow < wanted || time.Since(since) < least) {
		c := p[len(s.all)%len(p)]
		if s.claim(r, c) {
			if s.refused <= wanted {
				s.others(r, c)
			}
			r.Sleep(50 * time.Millisecond)
			continue
		}
		if len(s.all)%100 == 0 {
			s.others(r, c)
		}
		since = time.Now()
		served()
	}
}

// claim claims a run of a fresh job, and reports whether that failed.
func (s *trouble) claim(r *kit.Run, c *kit.Client) (refused bool) {
	x := tryFresh(r, c, troubled, s.when)
	s.all = append(s.all, x)
	if x.err == nil {
		c.Want(x.req, x.answer, store.VerdictWon)
		s.inARow = 0
		return false
	}
	s.refused++
	s.inARow++
	s.said = x.err
	return true
}

// others asks for what was there before. Each call may fail; an answer must be right.
// The calls go side by side: some plugins wait for a connection as long as they may.
func (s *trouble) others(r *kit.Run, c *kit.Client) {
	claim := func(req store.ClaimRequest, want store.Verdict) func() {
		return func() {
			if a, err := inTime(r, troubled, "a claim of a run that was granted "+s.when, c.TryClaimContext, req); err == nil && a.Verdict != want {
				r.Fatalf("a claim %s, of a run that was granted before: want %v or an error, got %v", s.when, want, a.Verdict)
			}
		}
	}
	renew := func() {
		if !r.Leases() {
			return
		}
		if a, err := inTime(r, troubled, "a heartbeat "+s.when, c.TryHeartbeatContext, s.held.Beat(kit.Long)); err == nil && !a.Renewed {
			r.Fatalf("a heartbeat of a holder %s is answered lost", s.when)
		}
	}
	finish := func() {
		a, err := inTime(r, troubled, "a finish "+s.when, c.TryFinishContext, s.ending.End(store.OutcomeFailed, "on purpose"))
		if err == nil && !a.Recorded && (r.Leases() || !s.recorded && !s.unsure) {
			r.Fatalf("a finish of a holder %s is answered lost", s.when)
		}
		s.recorded, s.unsure = s.recorded || err == nil, s.unsure || store.IsUnknown(err)
	}
	sideBySide(r, finish, renew,
		claim(another(r, s.ended, "b"), store.VerdictFinished),
		claim(another(r, s.held, "b"), takenAs(r)),
		claim(s.held.Req, store.VerdictWon))
}

// after looks at what is there when the store has room again.
func (s *trouble) after(r *kit.Run, c *kit.Client) {
	c.Refused(another(r, s.ended, "b"), store.VerdictFinished)
	c.Refused(another(r, s.held, "b"), takenAs(r))
	same(r, s.held, c.Claim(s.held.Req))
	if r.Leases() {
		c.Renew(s.held, kit.Long)
	}
	c.Record(s.held, store.OutcomeSuccess, "")
	if r.Leases() || !s.recorded && !s.unsure {
		c.Record(s.ending, store.OutcomeFailed, "on purpose")
	}
	c.Refused(another(r, s.ending, "b"), store.VerdictFinished)
	wantAttempt(r, c, s.ended, store.StatusSuccess, false)
	wantAttempt(r, c, s.held, store.StatusSuccess, false)
	if r.Leases() || s.recorded {
		wantAttempt(r, c, s.ending, store.StatusFailed, false)
	}
	s.judge(r, c)
	if s.inARow < wanted {
		r.Inconclusive("%s %d of %d claims were served, and rightly: the store did not run out of what was taken from it", s.when, len(s.all)-s.refused, len(s.all))
	}
	r.Figure("what a claim said "+s.when, "%v", s.said)
}
