package modelwalk

import (
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// generator produces the random write requests of a walk.
type generator interface {
	claim(*Namespace) store.ClaimRequest
	heartbeat(*Namespace) store.HeartbeatRequest
	finish(*Namespace) store.FinishRequest
}

// The texts contain bytes that some store must escape.
var (
	instanceNames = []string{"i1", "i2\x00 \n", "i3%"}
	schedules     = []string{"", "", "30 2 * * * Europe/Athens", "every 1m\n%\x00", strings.Repeat("é", store.MaxSchedule/2)}
	errorTexts    = []string{"", "<boom>\x00", "\xff", "é😀 100% =\n1 2 3 4 5 success 6 ="}
	leases        = []time.Duration{time.Millisecond, 5 * time.Second, 30 * time.Second, 5*time.Minute + time.Microsecond}
)

const slotGap = 20_000 // milliseconds

// job returns a random job, and mostly the first, so that requests often refer to the same job.
func (w *Walk) job() string {
	if w.Rand.IntN(3) > 0 {
		return w.Jobs[0]
	}
	return Pick(w.Rand, w.Jobs)
}

// perturb returns the slot, or sometimes another that a careless store would confuse with it.
func (w *Walk) perturb(slot int64) int64 {
	switch w.Rand.IntN(20) {
	case 0:
		return slot + 1
	case 1:
		return slot + Pick(w.Rand, []int64{1 << 32, 1 << 40})
	}
	return slot
}

// newClaim returns a claim with random values in the fields that every store records.
func (w *Walk) newClaim(slot int64) store.ClaimRequest {
	return store.ClaimRequest{
		Job:         w.job(),
		Slot:        slot,
		ID:          store.NewClaimID(),
		Instance:    Pick(w.Rand, instanceNames),
		Reason:      store.Reason(1 + w.Rand.IntN(3)),
		Schedule:    Pick(w.Rand, schedules),
		ByHand:      w.Rand.IntN(6) == 0,
		Lease:       30 * time.Second,
		MaxEarly:    10 * time.Second,
		MaxLate:     time.Minute,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
	}
}

// pickRecent returns one of the last n values.
func pickRecent[T any](w *Walk, values []T, n int) T {
	return Pick(w.Rand, values[max(0, len(values)-n):])
}

// timedGenerator produces requests for slots near the store's current time.
type timedGenerator struct {
	*Walk
	claimOnly bool
	ids       []store.ClaimID // reused across slots, jobs and namespaces
}

func newTimedGenerator(w *Walk, claimOnly bool) *timedGenerator {
	g := &timedGenerator{Walk: w, claimOnly: claimOnly}
	for range 4 {
		g.ids = append(g.ids, store.NewClaimID())
	}
	return g
}

// slot returns one of six slots, so that requests often refer to the same run.
func (g *timedGenerator) slot() int64 {
	return g.perturb((g.clock.Now()/slotGap + g.Rand.Int64N(6) - 3) * slotGap)
}

// token returns a token that was recently granted in any namespace, or rarely an invented one.
func (g *timedGenerator) token() store.Token {
	grants := Pick(g.Rand, g.Namespaces).grants
	if len(grants) == 0 || g.Rand.IntN(20) == 0 {
		return store.Token(Pick(g.Rand, []int64{0, g.clock.Now()}) + g.Rand.Int64N(3))
	}
	return pickRecent(g.Walk, grants, 8).token
}

// knownRun returns a run that was recently granted or recalled as unfinished.
func (g *timedGenerator) knownRun(ns *Namespace) (store.UnfinishedRun, bool) {
	switch {
	case len(ns.unfinished) > 0 && g.Rand.IntN(4) > 0:
		return Pick(g.Rand, ns.unfinished), true
	case len(ns.grants) > 0:
		recent := pickRecent(g.Walk, ns.grants, 8)
		return store.UnfinishedRun{Job: recent.Job, Slot: recent.Slot, Token: recent.token, Attempt: recent.After + 1}, true
	}
	return store.UnfinishedRun{}, false
}

func (g *timedGenerator) claim(ns *Namespace) store.ClaimRequest {
	r := g.Rand
	req := g.newClaim(g.slot())
	req.Overlap = store.Overlap(1 + r.IntN(2))
	req.Lease = Pick(r, leases)
	req.MaxAttempts = 1 + r.IntN(3)
	req.HistorySize = Pick(r, g.HistorySizes)
	req.Fingerprint = Pick(r, []string{"", "f\x00", "g"})

	// Reuse an earlier id, or sometimes keep the new id for reuse.
	if r.IntN(2) == 0 {
		req.ID = Pick(r, g.ids)
	} else if r.IntN(4) == 0 {
		g.ids[r.IntN(len(g.ids))] = req.ID
	}

	// Sometimes accept slots that are further from the store's time.
	if r.IntN(3) == 0 {
		req.MaxLate = 10 * time.Minute
		req.MaxEarly = 10 * time.Minute
		if r.IntN(10) == 0 {
			req.MaxEarly = 60 * 24 * time.Hour
		}
	}

	if run, ok := g.knownRun(ns); ok && r.IntN(2) == 0 { // Attempt a takeover, as an instance would.
		req.Job = run.Job
		req.Slot = run.Slot
		req.After = run.Attempt - r.IntN(2)
	}
	return req
}

// attempt returns the target of a heartbeat or a finish, which is usually a known run.
func (g *timedGenerator) attempt(ns *Namespace) (job string, slot int64, token store.Token) {
	if run, ok := g.knownRun(ns); ok && g.Rand.IntN(3) > 0 {
		return run.Job, run.Slot, run.Token
	}
	return g.job(), g.slot(), g.token()
}

func (g *timedGenerator) heartbeat(ns *Namespace) store.HeartbeatRequest {
	req := store.HeartbeatRequest{Lease: Pick(g.Rand, leases)}
	req.Job, req.Slot, req.Token = g.attempt(ns)
	return req
}

func (g *timedGenerator) finish(ns *Namespace) store.FinishRequest {
	req := store.FinishRequest{Outcome: store.Outcome(1 + g.Rand.IntN(4)), Error: Pick(g.Rand, errorTexts)}
	req.Job, req.Slot, req.Token = g.attempt(ns)
	if g.claimOnly && req.Outcome == store.OutcomeReleased {
		req.Outcome = store.OutcomeInterrupted
	}
	return req
}

// clocklessGenerator produces requests for a fixed set of slots. It keeps the history
// size and the fingerprint of a job constant, because the model also takes them from
// refused claims, which a backend need not do.
type clocklessGenerator struct{ *Walk }

func (g clocklessGenerator) slot() int64 {
	if g.Rand.IntN(20) == 0 {
		return Pick(g.Rand, []int64{store.MinSlot, -1, 0, store.MaxSlot})
	}
	return g.perturb(1_790_000_000_000 + g.Rand.Int64N(15)*slotGap)
}

func (g clocklessGenerator) claim(ns *Namespace) store.ClaimRequest {
	req := g.newClaim(g.slot())
	req.HistorySize = g.HistorySizes[slices.Index(g.Jobs, req.Job)%len(g.HistorySizes)]
	req.Fingerprint = "f\x00" + string([]rune(req.Job)[:1])
	if len(ns.grants) == 0 {
		return req
	}

	earlier := Pick(g.Rand, ns.grants).ClaimRequest
	switch g.Rand.IntN(12) {
	case 0, 1, 2: // The winner repeats its claim.
		req = earlier
	case 3: // Another instance uses the same id.
		req = earlier
		req.Instance += "'"
	case 4: // The id is used for another slot.
		req.ID = earlier.ID
	case 5: // A takeover, which a claim-only store refuses.
		req.After = 1
	}
	return req
}

func (g clocklessGenerator) heartbeat(*Namespace) store.HeartbeatRequest {
	return store.HeartbeatRequest{Job: g.job(), Slot: g.slot(), Lease: time.Second}
}

func (g clocklessGenerator) finish(ns *Namespace) store.FinishRequest {
	req := store.FinishRequest{
		Job:     g.job(),
		Slot:    g.slot(),
		ID:      store.NewClaimID(),
		Outcome: store.Outcome(1 + g.Rand.IntN(3)),
		Error:   Pick(g.Rand, errorTexts),
	}
	if len(ns.grants) == 0 || g.Rand.IntN(10) == 0 {
		return req
	}

	target := pickRecent(g.Walk, ns.grants, Pick(g.Rand, []int{6, len(ns.grants)}))
	other := Pick(g.Rand, ns.grants)
	req.Job = target.Job
	req.Slot = target.Slot
	req.ID = target.ID
	req.Token = target.token

	// Most finishes match the target, but some have one wrong field.
	switch g.Rand.IntN(16) {
	case 0: // The token of another grant.
		req.Token = other.token
	case 1: // An invented token.
		req.Token = 1
	case 2, 3: // The id of another grant.
		req.ID = other.ID
	case 4: // Another slot.
		req.Slot /= 2
	}
	return req
}
