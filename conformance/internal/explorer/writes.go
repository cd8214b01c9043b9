package explorer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// This file draws and sends claims, heartbeats, finishes and pauses. Every request takes the same
// steps: begin saves it for replays and selects a process, record logs the response, and the job's
// checker (job.rules) verifies it. A value that is repeated in a call of pick is drawn more often.

// The texts include the longest values, and characters that some store must escape.
var (
	instances    = []string{"a", "b", "c", "10", `host "é" 100% a:b|c`, strings.Repeat("i", store.MaxNameBytes)}
	fingerprints = []string{"", "f", "every 30s", "007", strings.Repeat("f", store.MaxFingerprint)}
	schedules    = []string{"", "every 1m", "*/5 2 * * * Europe/Athens", strings.Repeat("é", store.MaxSchedule/2)}
	errorTexts   = []string{"", "", "boom", "1", "a 'b' \"c\"\n100% é😀 =", strings.Repeat("é", store.MaxErrorLength+1)}
	pauseReasons = []string{"", "bad data", "<a % b>: 'é'\n", strings.Repeat("w", store.MaxWhy)}
)

// wideBound is a MaxLate or MaxEarly that no claim of the explorer exceeds.
const wideBound = 24 * time.Hour

// drawJob returns a job of the episode, usually the first.
func (e *explorer) drawJob() *job { return e.episode.jobs[pick(e, 0, 0, 0, 0, 1)] }

// maxShortLease exceeds every lease and pause that expires during the check.
const maxShortLease = 65 * time.Millisecond

// drawLease returns a lease that expires immediately, within a few steps, or not during the check.
func (e *explorer) drawLease() time.Duration {
	if e.chance(e.episode.brief) {
		return time.Millisecond
	}
	short := time.Duration(5+e.r.IntN(60)) * time.Millisecond
	return pick(e, short, short, kit.Long, kit.Long, store.MaxLease)
}

// newClaim returns a random claim of the slot's next attempt that is neither late nor early.
func (e *explorer) newClaim(j *job, slot int64) store.ClaimRequest {
	q := store.ClaimRequest{
		Job:         j.name,
		Slot:        slot,
		ID:          store.NewClaimID(),
		After:       j.rules.lastAttempt(slot),
		Instance:    pick(e, instances...),
		Reason:      pick(e, store.ReasonScheduled, store.ReasonCatchUp, store.ReasonTakeover),
		Lease:       e.drawLease(),
		MaxEarly:    pick(e, wideBound, store.MaxBound),
		MaxLate:     pick(e, wideBound, store.MaxBound),
		Overlap:     store.OverlapSkip,
		MaxAttempts: pick(e, 1, 2, 2, 3, 3, 10, store.MaxAttemptsCap),
		HistorySize: pick(e, e.episode.sizes...),
		Fingerprint: pick(e, fingerprints...),
		Schedule:    pick(e, schedules...),
		ByHand:      e.chance(e.episode.manual),
	}

	if e.chance(e.episode.allow) {
		q.Overlap = store.OverlapAllow
	}
	return q
}

// drawClaim returns a claim of an unfinished run or of a slot near the newest one, sometimes with a
// wrong After or with bounds that make it late or early, or nearly so.
func (e *explorer) drawClaim(j *job) store.ClaimRequest {
	slot := j.slot + j.slotGap*pick[int64](e, -2, -1, 0, 0, 1, 1, 1, 2)
	if e.r.Leases() && e.chance(40) {
		if runs := j.leases().runs(e.now); len(runs) > 0 {
			slot = pick(e, runs...).Slot
		}
	}

	q := e.newClaim(j, slot)
	afterError := pick(e, 0, 0, 0, 0, 0, 0, 0, 0, -1, 1)
	q.After = max(0, q.After+afterError)

	// Put the bounds at a margin from the claim's actual lateness, which is negative for a future
	// slot. A negative margin makes the claim late or early.
	if e.chance(20) {
		lateness := time.Duration(e.estimateNow()-q.Slot) * time.Millisecond
		margin := pick(e, -store.MaxBound, -3*time.Second, 3*time.Second)
		q.MaxLate = max(0, lateness-store.LateTolerance+margin)
		q.MaxEarly = max(0, -lateness+margin)
	}
	return q
}

// claim is like sendClaim, but usually waits for a brief lease to expire, because a fast store would
// otherwise receive many calls first.
func (e *explorer) claim(j *job, q store.ClaimRequest) bool {
	won := e.sendClaim(j, q)
	holdsBriefLease := won && e.r.Leases() && q.Lease == time.Millisecond
	if holdsBriefLease && e.chance(80) {
		e.sleep(2 * time.Millisecond)
	}
	return won
}

// sendClaim sends a claim, verifies the response and reports whether it was a grant.
func (e *explorer) sendClaim(j *job, q store.ClaimRequest) bool {
	if runs := e.r.Description().Memory.Runs; runs > 0 && len(j.grants) >= runs {
		return false // the store may forget a run at the next grant
	}

	client := e.begin(q)
	got := client.Claim(q)
	sent := &e.actions[len(e.actions)-1] // the action that begin saved
	sent.token = got.Token
	sent.followsLastAttempt = q.After == j.rules.lastAttempt(q.Slot)
	e.record(got.Now, describe(q), describe(got.ClaimAnswer), j.name)

	if e.r.Leases() { // the model would accept such a token, and then differ in a later response
		e.verify("R-TOKEN-2", j.name, kit.TokenAhead(got.ClaimAnswer))
	}
	if want := j.rules.claim(q, got.ClaimAnswer); want != "" {
		e.fail(j.rules.claimRule(q, got.ClaimAnswer), j.name, want)
	}
	if stored, _ := e.storedSettings(j); !isZeroOr(got.Fingerprint, stored...) {
		e.fail("R-CLAIM-12", j.name, fmt.Sprintf("no fingerprint, or one that was stored before this claim: %q", stored))
	}

	won := got.Verdict == store.VerdictWon
	isSameGrant := func(g kit.Grant) bool { return g.Req.ID == q.ID && g.Token == got.Token }
	if won && !slices.ContainsFunc(j.grants, isSameGrant) {
		j.grants = append(j.grants, kit.Grant{Claimed: got, Req: q})
		j.slot = max(j.slot, q.Slot)
		j.settings = nil // a grant replaces the stored fingerprint and history size
	}

	j.claims = append(j.claims, q)
	j.settings = append(j.settings, q)
	return won
}

// repeatClaim sends an earlier claim again, as a retry or a delayed duplicate does.
func (e *explorer) repeatClaim() {
	j := e.drawJob()
	switch {
	case len(j.grants) > 0 && e.chance(60):
		e.claim(j, pickRecent(e, j.grants).Req)
	case len(j.claims) > 0:
		e.claim(j, pickRecent(e, j.claims))
	}
}

// reuseClaimID sends the id of an open attempt with another job, slot or instance.
func (e *explorer) reuseClaimID() {
	j := e.episode.jobs[0]
	open := e.openGrants(j)
	if len(open) == 0 {
		return
	}

	q := pick(e, open...).Req
	switch e.r.IntN(3) {
	case 0:
		q.Job = e.episode.jobs[1].name
	case 1:
		q.Slot += j.slotGap
	default:
		q.Instance = "another"
	}

	e.sendReusedID(q)
}

// reusedID is the action of a claim that must be rejected.
type reusedID store.ClaimRequest

func (e *explorer) sendReusedID(q store.ClaimRequest) {
	client := e.begin(reusedID(q))
	got, err := client.TryClaim(q)
	e.record(got.Now, describe(q), describeResult(got.ClaimAnswer, err), q.Job)
	e.wantRejected("R-CLAIM-3", q.Job, err, "an open attempt with another job, slot or instance has this claim id")
}

// wantRejected fails unless err guarantees that the request had no effect.
func (e *explorer) wantRejected(rule, subject string, err error, why string) {
	switch {
	case errors.Is(err, store.ErrInvalid), errors.Is(err, store.ErrNotApplied):
	case transient.Is(err):
		e.r.Overdue("want store.ErrInvalid, because %s; got %v", why, err)
	default:
		e.fail(rule, subject, "store.ErrInvalid, because "+why)
	}
}

// openGrants returns the grants of a job in a lease store whose attempts are open.
func (e *explorer) openGrants(j *job) []kit.Grant {
	runs := j.leases().runs(e.now)
	return slices.DeleteFunc(slices.Clone(j.grants), func(g kit.Grant) bool {
		return !slices.ContainsFunc(runs, func(u store.UnfinishedRun) bool { return u.Open && u.Token == g.Token })
	})
}

// drawGrant returns a recent grant as the target of a heartbeat or finish. Sometimes the slot or
// the proof of the grant is wrong.
func (e *explorer) drawGrant(j *job) kit.Grant {
	g := pickRecent(e, j.grants)
	if e.r.Leases() && e.chance(50) {
		if open := e.openGrants(j); len(open) > 0 {
			g = pick(e, open...)
		}
	}

	switch e.r.IntN(16) { // the other values leave the grant as it is
	case 0: // an adjacent slot
		g.Req.Slot += j.slotGap * pick[int64](e, -1, 1)
	case 1: // the token and claim id of any grant of the job
		other := pick(e, j.grants...)
		g.Token = other.Token
		g.Req.ID = other.Req.ID
	case 2: // a slightly wrong token, or an unknown claim id
		if e.r.Description().Fenced {
			g.Token = pick(e, g.Token+1, max(1, g.Token-1), g.Token+1<<32)
		} else {
			g.Req.ID = store.NewClaimID()
		}
	case 3, 4, 5: // any attempt of the same run
		isOfOtherRun := func(other kit.Grant) bool { return other.Req.Slot != g.Req.Slot }
		attempts := slices.DeleteFunc(slices.Clone(j.grants), isOfOtherRun)
		g = pick(e, attempts...)
	case 6: // no claim id
		if e.r.Leases() { // the token suffices, and tools send no id
			g.Req.ID = store.ClaimID{}
		}
	}
	return g
}

func (e *explorer) heartbeatSome() {
	j := e.drawJob()
	if len(j.grants) == 0 {
		return
	}
	e.heartbeat(j, e.drawGrant(j).Beat(e.drawLease()))
}

func (e *explorer) heartbeat(j *job, q store.HeartbeatRequest) {
	client := e.begin(q)
	got := client.Heartbeat(q)
	e.record(got.Now, describe(q), fmt.Sprintf("Renewed: %t, Now: %d", got.Renewed, got.Now), j.name)
	e.verify(heartbeatRule(got.Renewed), j.name, j.leases().heartbeat(q, got.HeartbeatAnswer))
}

func (e *explorer) finishSome() {
	j := e.drawJob()
	if len(j.grants) == 0 {
		return
	}

	outcome := pick(e, store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeInterrupted)
	if e.r.Leases() && e.chance(45) {
		outcome = store.OutcomeReleased
	}

	q := e.drawGrant(j).End(outcome, pick(e, errorTexts...))
	e.finish(j, q)
	if e.chance(15) { // a duplicate, as after a lost response
		e.finish(j, q)
	}
}

func (e *explorer) finish(j *job, q store.FinishRequest) {
	client := e.begin(q)
	got := client.Finish(q)
	e.record(got.Now, describe(q), fmt.Sprintf("Recorded: %t, Now: %d", got.Recorded, got.Now), j.name)
	if want := j.rules.finish(q, got.FinishAnswer); want != "" {
		e.fail(e.finishRule(j, q, got.Recorded), j.name, want)
	}
}

func (e *explorer) pauseSome() {
	j := e.drawJob()

	const resume = 0 // an Until of zero ends the pause
	now := e.estimateNow()
	past := now - time.Second.Milliseconds()
	inAnHour := now + time.Hour.Milliseconds()
	e.pause(j, store.PauseRequest{
		Job:   j.name,
		By:    pick(e, instances...),
		Why:   pick(e, pauseReasons...),
		Until: pick(e, resume, resume, past, now+int64(e.r.IntN(60)), inAnHour, store.Forever),
	})
}

func (e *explorer) pause(j *job, q store.PauseRequest) {
	client := e.begin(q)
	got := client.Pause(q)
	e.record(got.Now, describe(q), describe(got), j.name)
	e.verify("R-PAUSE-3", j.name, j.leases().pause(q, got))
}
