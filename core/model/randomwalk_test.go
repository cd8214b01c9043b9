package model

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// A randomWalk sends random claims, heartbeats and finishes to one job, including duplicates of any
// earlier request at any time. It uses only the job's public methods, and checks the responses
// against the protocol's promises instead of against package rules.
type randomWalk struct {
	rng  *rand.Rand
	job  *Job
	now  int64
	by   int64 // how far the clock is ahead
	last store.Token

	pausedUntil int64

	overlaps []store.Overlap // the policies from which claims choose
	history  int
	sent     []store.ClaimRequest
	grants   []grant
	older    int // number of grants that followed a grant of a newer slot
	trace    []string
	broken   string // the first promise that was broken
}

// grant is what the holder of an attempt knows about it.
type grant struct {
	req      store.ClaimRequest
	attempt  int
	token    store.Token
	at       int64         // time of the grant
	recorded store.Outcome // of the finish that was recorded
	ended    int64         // time of that finish
	byHand   bool          // this or an earlier attempt of the run was triggered manually
	lost     bool          // a heartbeat was refused
}

const (
	second = int64(1000)
	gap    = 10 * second // between slots

	maxLease = 30 * time.Second // the longest lease that a request uses
)

func newRandomWalk(seed uint64, f Fault) *randomWalk {
	s := &randomWalk{rng: rand.New(rand.NewPCG(seed, 1)), job: NewJob(f), now: 1000 * second}
	policies := [][]store.Overlap{{store.OverlapSkip}, {store.OverlapAllow}, {store.OverlapSkip, store.OverlapAllow}}
	s.overlaps = policies[s.rng.IntN(len(policies))]
	s.history = 1 + s.rng.IntN(3)
	return s
}

// wentBack reports whether the clock is more than a minute behind the last grant. In that case,
// slots granted in the future do not supersede earlier ones.
func (s *randomWalk) wentBack() bool { return int64(s.last) > s.now+60*second }

// outOfOrder reports whether slots may have been granted out of order. In that case, a newer slot's
// record may be trimmed before an older one's.
func (s *randomWalk) outOfOrder() bool { return s.older > 0 || s.wentBack() }

// isNewest reports whether the job may report slot as its newest granted slot.
func (s *randomWalk) isNewest(slot, newest int64) bool {
	known := len(s.ofSlot(slot)) > 0 || slot == s.grants[0].req.Slot-beforeFirst
	return slot == newest || (s.wentBack() && slot < newest && known)
}

// beforeFirst is how long before its first slot a job may report a newest slot; see rules.Gap.
const beforeFirst = 24*3600*second + 1

func (s *randomWalk) fail(format string, a ...any) {
	if s.broken == "" {
		s.broken = fmt.Sprintf(format, a...)
	}
}

// run takes steps until a promise is broken.
func (s *randomWalk) run(steps int) {
	for range steps {
		s.step()
		if s.broken != "" {
			return
		}
	}
}

func (s *randomWalk) step() {
	switch n := s.rng.IntN(100); {
	case n < 60:
		s.now += s.rng.Int64N(13) * second / 2
	case n < 62:
		s.now -= s.rng.Int64N(60) * second
	case n < 63:
		s.now -= s.by
		s.by = 0
		if s.rng.IntN(2) == 0 {
			s.by = s.rng.Int64N(3600) * second
		}
		s.now += s.by
	}

	if s.rng.IntN(40) == 0 {
		s.pause()
	}

	before := s.job.Clone()
	open := before.Unfinished(s.now) // this also shortens leases, as every call does
	switch n := s.rng.IntN(10); {
	case n < 4:
		s.claim(before, open, s.fresh())
	case n < 6 && len(s.sent) > 0:
		s.claim(before, open, s.sent[s.rng.IntN(len(s.sent))])
	case n < 8 && len(s.grants) > 0:
		s.heartbeat(before, open, s.draw())
	case n < 9 && len(s.grants) > 0:
		s.finish(before, open, s.draw())
	case n < 10 && len(s.grants) > 0:
		s.sendWrongToken(before, s.draw())
	}

	s.check(before, open)
}

// draw picks a random grant, usually a recent one.
func (s *randomWalk) draw() *grant {
	n := len(s.grants)
	if s.rng.IntN(3) > 0 {
		return &s.grants[n-1-s.rng.IntN(min(3, n))]
	}
	return &s.grants[s.rng.IntN(n)]
}

func (s *randomWalk) fresh() store.ClaimRequest {
	slot := s.now/gap*gap + gap*(s.rng.Int64N(5)-3)
	after := 0
	for _, g := range s.grants {
		if g.req.Slot == slot {
			after = g.attempt
		}
	}
	if s.rng.IntN(10) == 0 {
		after = s.rng.IntN(3)
	}

	n := len(s.sent) + 1
	req := store.ClaimRequest{
		Job: "j", Slot: slot, ID: store.ClaimID{byte(n), byte(n >> 8), 1}, After: after,
		Instance: string(rune('A' + s.rng.IntN(3))), Reason: store.ReasonScheduled,
		Lease:    time.Duration(10+s.rng.IntN(40)) * time.Second / 2,
		MaxEarly: 5 * time.Second, MaxLate: time.Duration(s.rng.IntN(15)) * time.Second,
		Overlap: s.overlaps[s.rng.IntN(len(s.overlaps))], MaxAttempts: 1 + s.rng.IntN(3), HistorySize: s.history,
		Schedule: fmt.Sprint("every ", n), ByHand: s.rng.IntN(10) == 0,
	}
	s.sent = append(s.sent, req)
	return req
}

func (s *randomWalk) claim(before *Job, open []store.UnfinishedRun, req store.ClaimRequest) {
	a, err := s.job.Claim(s.now, req)
	s.trace = append(s.trace, fmt.Sprintf("%d: claim %d id %x after %d lease %v %v max %d -> %v attempt %d token %d left %v",
		s.now, req.Slot, req.ID[:2], req.After, req.Lease, req.Overlap, req.MaxAttempts, a.Verdict, a.Attempt, a.Token, a.Left))
	if err != nil {
		s.fail("a claim with its own id is invalid: %v", err)
		return
	}

	own := slices.IndexFunc(s.grants, func(g grant) bool { return g.req.ID == req.ID })
	mine := s.ofSlot(req.Slot)
	held := findRun(open, req.Slot)
	switch a.Verdict {
	case store.VerdictWon:
		if own >= 0 {
			g := s.grants[own]
			if !isOpen(open, &g) {
				s.fail("a duplicate claim won although its attempt has ended")
			}
			sameGrant := g.attempt == a.Attempt && g.token == a.Token
			sameLease := held != nil && held.Left == a.Left
			if !sameGrant || !sameLease || !s.job.Equal(before) {
				s.fail("a duplicate claim got a different grant or changed the job")
			}
			return
		}

		s.checkGrant(before, open, req, a, mine)
		s.grants = append(s.grants, grant{req: req, attempt: a.Attempt, token: a.Token, at: s.now, byHand: req.ByHand || byHand(mine)})
		s.last = max(s.last, a.Token)
	case store.VerdictRunning:
		live := held != nil && held.Left > 0
		couldTakeOver := !live && req.After == len(mine)
		wrongLease := live && (held.Left != a.Left || held.Holder != a.Holder)
		if couldTakeOver || wrongLease {
			s.fail("incorrect Running verdict")
		}
	case store.VerdictOverlap:
		if a.Paused {
			pauseApplies := s.now < s.pausedUntil && !req.ByHand && !byHand(mine)
			describesPause := a.Slot == req.Slot && rules.MS(a.Left) == s.pausedUntil-s.now
			if !pauseApplies || !describesPause {
				s.fail("incorrect refusal for a pause")
			}
			break
		}

		other := findRun(open, a.Slot)
		otherIsLive := other != nil && other.Left > 0 && a.Slot != req.Slot
		otherBlocks := otherIsLive && (req.Overlap == store.OverlapSkip || s.usesOverlapSkip(other))
		if !otherBlocks || other.Left != a.Left {
			s.fail("incorrect Overlap verdict")
		}
	case store.VerdictFinished:
		if held != nil || len(mine) == 0 {
			s.fail("incorrect Finished verdict")
			break
		}

		last := mine[len(mine)-1].recorded
		mayBeTrimmed := a.Status == 0 && s.outOfOrder()
		if last != 0 && last.Status() != a.Status && !mayBeTrimmed {
			s.fail("a run that ended with %v is reported as %v", last, a.Status)
		}
	case store.VerdictSuperseded:
		newest, ok := before.Newest()
		hasNewerSlot := ok && newest > req.Slot
		namesNewerSlot := hasNewerSlot && s.isNewest(a.Slot, newest) && a.Slot > req.Slot
		if !namesNewerSlot || findRun(s.job.Unfinished(s.now), req.Slot) != nil {
			s.fail("incorrect Superseded verdict, or the run was not closed")
		}
	case store.VerdictExhausted:
		if len(mine) == 0 || s.counted(mine) < mine[0].req.MaxAttempts || findRun(s.job.Unfinished(s.now), req.Slot) != nil {
			s.fail("incorrect Exhausted verdict, or the run was not closed")
		}
	case store.VerdictLate:
		if len(mine) > 0 || s.now-req.Slot <= rules.MS(req.MaxLate+store.LateTolerance) {
			s.fail("incorrect Late verdict")
		}
	case store.VerdictEarly:
		if len(mine) > 0 || req.Slot-s.now <= rules.MS(req.MaxEarly) {
			s.fail("incorrect Early verdict")
		}
	}

	if own >= 0 && isOpen(open, &s.grants[own]) && a.Verdict != store.VerdictWon {
		s.fail("the holder's retry got the verdict %v", a.Verdict)
	}
	mayChangeJob := a.Verdict == store.VerdictWon || a.Verdict == store.VerdictSuperseded || a.Verdict == store.VerdictExhausted
	if !mayChangeJob && !s.job.Equal(before) {
		s.fail("a refused claim changed the job")
	}
}

// checkGrant validates a new grant.
func (s *randomWalk) checkGrant(before *Job, open []store.UnfinishedRun, req store.ClaimRequest, a store.ClaimAnswer, mine []grant) {
	if a.Attempt != len(mine)+1 {
		s.fail("attempt %d granted after %d others", a.Attempt, len(mine))
	}
	if a.Token <= s.last || a.Token < store.Token(s.now) {
		s.fail("token %d after %d at %d", a.Token, s.last, s.now)
	}
	if a.Left != req.Lease {
		s.fail("a grant with a lease of %v reports %v remaining", req.Lease, a.Left)
	}

	if newest, granted := before.Newest(); granted && req.Slot < newest {
		s.older++
		if !s.wentBack() {
			s.fail("granted after a newer slot")
		}
	}

	late := s.now - req.Slot
	outsideWindow := late > rules.MS(req.MaxLate+store.LateTolerance) || -late > rules.MS(req.MaxEarly)
	if len(mine) == 0 && outsideWindow {
		s.fail("granted %d ms after its slot", late)
	}
	if s.now < s.pausedUntil && !req.ByHand && !byHand(mine) {
		s.fail("granted while the job is paused")
	}

	for _, r := range open {
		switch {
		case r.Left <= 0:
		case r.Slot == req.Slot:
			s.fail("an attempt with a live lease was taken over")
		case req.Overlap == store.OverlapSkip || s.usesOverlapSkip(&r):
			s.fail("granted while another run is live, although one of them has OverlapSkip")
		}
	}

	if len(mine) > 0 && s.counted(mine) >= mine[0].req.MaxAttempts {
		s.fail("granted more attempts than the first claim allowed")
	}
	for _, r := range s.job.Unfinished(s.now) {
		if r.Slot != req.Slot && r.Left == 0 {
			s.fail("a grant did not close another run that has no live lease")
		}
	}
	for _, g := range mine {
		if g.recorded != 0 && g.recorded != store.OutcomeReleased {
			s.fail("a run that ended is granted again")
		}
	}
}

func (s *randomWalk) heartbeat(before *Job, open []store.UnfinishedRun, g *grant) {
	lease := time.Duration(1+s.rng.IntN(30)) * time.Second
	a := s.job.Heartbeat(s.now, store.HeartbeatRequest{Job: "j", Slot: g.req.Slot, Token: g.token, Lease: lease})
	s.trace = append(s.trace, fmt.Sprintf("%d: heartbeat %d token %d lease %v -> %v", s.now, g.req.Slot, g.token, lease, a.Renewed))
	if a.Renewed != isOpen(open, g) {
		s.fail("heartbeat: attempt open=%v, but renewed=%v", !a.Renewed, a.Renewed)
		return
	}

	if a.Renewed && g.lost {
		s.fail("a heartbeat was accepted after an earlier one was refused")
	}
	g.lost = !a.Renewed
	if !a.Renewed {
		if !s.job.Equal(before) {
			s.fail("a refused heartbeat changed the job")
		}
		return
	}

	want := max(lease, findRun(open, g.req.Slot).Left)
	if now := findRun(s.job.Unfinished(s.now), g.req.Slot); now == nil || now.Left != want {
		s.fail("a renewed lease does not have %v left", want)
	}
}

func (s *randomWalk) finish(before *Job, open []store.UnfinishedRun, g *grant) {
	o := []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeReleased}[s.rng.IntN(3)]
	if g.recorded != 0 && s.rng.IntN(4) > 0 {
		o = g.recorded // retry the recorded finish
	}

	a := s.job.Finish(s.now, store.FinishRequest{Job: "j", Slot: g.req.Slot, Token: g.token, Outcome: o})
	s.trace = append(s.trace, fmt.Sprintf("%d: finish %d token %d %v -> %v", s.now, g.req.Slot, g.token, o, a.Recorded))

	switch {
	case isOpen(open, g):
		if !a.Recorded {
			s.fail("the finish of an open attempt was not recorded")
		}
		if isOpen(s.job.Unfinished(s.now), g) {
			s.fail("a recorded finish leaves the attempt open")
		}
		g.recorded = o
		g.ended = s.now
	case !s.job.Equal(before):
		s.fail("the finish of an ended attempt changed the job")
	case a.Recorded && g.recorded != o:
		s.fail("outcome %v was recorded although the attempt had ended with another outcome", o)
	case !a.Recorded && g.recorded == o && s.remembered(g):
		s.fail("a retried finish was not recorded although the attempt is still in the history")
	}
}

// pause pauses or resumes the job.
func (s *randomWalk) pause() {
	until := s.now + s.rng.Int64N(40)*second
	if s.rng.IntN(3) == 0 {
		until = 0
	}

	a := s.job.Pause(s.now, store.PauseRequest{Job: "j", Until: until, By: "ann"})
	s.trace = append(s.trace, fmt.Sprintf("%d: pause until %d -> %+v", s.now, until, a.Pause))
	if until > s.now {
		s.pausedUntil = until
	} else if s.pausedUntil > s.now {
		s.pausedUntil = 0 // the pause stays ended even if the clock goes back
	}

	if a.Pause.Stands(s.now) != (s.now < s.pausedUntil) {
		s.fail("%v until %d, not %d", a.Pause, a.Pause.Until, s.pausedUntil)
	}
}

// byHand reports whether the run of these grants was triggered manually.
func byHand(grants []grant) bool { return len(grants) > 0 && grants[len(grants)-1].byHand }

// sendWrongToken sends a request with a token that is off by one or belongs to another slot.
func (s *randomWalk) sendWrongToken(before *Job, g *grant) {
	slot, token := g.req.Slot, g.token+store.Token(s.rng.IntN(3)-1)
	if token == g.token {
		slot += gap
	}
	for _, other := range s.grants {
		if other.req.Slot == slot && other.token == token {
			return
		}
	}

	s.trace = append(s.trace, fmt.Sprintf("%d: heartbeat and finish %d with stray token %d", s.now, slot, token))
	beat := s.job.Heartbeat(s.now, store.HeartbeatRequest{Job: "j", Slot: slot, Token: token, Lease: time.Minute})
	end := s.job.Finish(s.now, store.FinishRequest{Job: "j", Slot: slot, Token: token, Outcome: store.OutcomeSuccess})
	if beat.Renewed || end.Recorded || !s.job.Equal(before) {
		s.fail("a token that was never granted for the slot is accepted, or changes something")
	}
}

func TestRandomWalkKeepsPromises(t *testing.T) {
	won, older := 0, 0
	for seed := range uint64(300) {
		s := newRandomWalk(seed, NoFault)
		s.run(150)
		won += len(s.grants)
		older += s.older
		if s.broken != "" {
			t.Fatalf("seed %d: %s\n%s\n%v", seed, s.broken, s.recentCalls(), s.job)
		}
	}

	if won < 2000 || older < 200 {
		t.Errorf("only %d grants, %d of them after the clock went back: the random walk has too little coverage", won, older)
	}
}

// The random walk must detect every fault in the rules, except those listed below.
func TestRandomWalkFindsFaults(t *testing.T) {
	const granted = "the walk checks grants, not whether a superseded slot could have been granted"
	const ids = "each claim has its own id"
	const oneSize = "each walk uses one history size"
	const text = "the walk sends no error texts and no invalid cursors"
	invisible := map[Fault]string{
		FaultAheadSilences: granted, FaultAheadTwoGaps: granted,
		FaultIDAnyInstance: ids, FaultIDAnySlot: ids, FaultHistorySizeFirst: oneSize,
		FaultErrorLost: text, FaultErrorUncut: text, FaultErrorBytes: text, FaultHistoryPageAny: text,
	}

	for _, f := range Faults(store.KindLease) {
		if faults[f].job == nil {
			continue // the walk uses a Job without a Store
		}

		why, unseen := invisible[f]
		seeds := uint64(400)
		if unseen {
			seeds = 10
		}

		found := false
		for seed := range seeds {
			s := newRandomWalk(seed, f)
			s.run(150)
			if s.broken != "" {
				found = true
				if testing.Verbose() {
					t.Logf("%v: seed %d, %d calls: %s", f, seed, len(s.trace), s.broken)
				}
				break
			}
		}

		if found == unseen {
			t.Errorf("fault %v (%s): found=%v; reason for which it is listed as undetectable: %q", f, f.Doc(), found, why)
		}
	}
}

// recentCalls formats the last calls for a failure message.
func (s *randomWalk) recentCalls() string {
	text := ""
	for _, line := range s.trace[max(0, len(s.trace)-30):] {
		text += line + "\n"
	}
	return text
}
