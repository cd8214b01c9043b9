package rules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A [Gap] is a span in which no slot was granted. A job keeps some gaps, so that it can grant the
// slots in them after a clock that was ahead has been corrected.

const hour = int64(time.Hour / time.Millisecond)

// inOfficeHours reports whether at is between 8:00 and 18:00 on one of five days of the week.
func inOfficeHours(at int64) bool {
	weekday := at / (24 * hour) % 7
	hourOfDay := at % (24 * hour) / hour
	return weekday < 5 && 8 <= hourOfDay && hourOfDay < 18
}

func withNewID(q *store.ClaimRequest) { q.ID = store.NewClaimID() }

// The store's clock runs eight hours ahead for three slots and is then corrected.
func TestJobContinuesAfterClockWasAhead(t *testing.T) {
	j := &Job{}
	at := 100 * hour
	claim := func(now, slot int64, want store.Verdict) store.ClaimAnswer {
		t.Helper()
		q := claimFor(slot, withNewID)
		a, err := j.Claim(now, q, nil)
		if err != nil || a.Verdict != want {
			t.Fatalf("slot %d at %d: %+v, %v; want %v", slot-at, now-at, a, err, want)
		}
		if want == store.VerdictWon {
			j.Finish(now, &store.FinishRequest{Slot: slot, Token: a.Token, Outcome: store.OutcomeSuccess}, j.Run(slot))
		}
		return a
	}

	claim(at, at, store.VerdictWon)
	for i := range int64(3) {
		claim(at+8*hour+i*60_000, at+8*hour+i*60_000, store.VerdictWon)
	}

	now := at + 180_000
	if got := j.Latest(now); got != at {
		t.Errorf("the newest slot is %d; want the last one before the clock was ahead", got-at)
	}

	last := store.Token(0)
	for i := range int64(5) { // the job continues, no slot is granted twice, and tokens increase
		slot := now + i*60_000
		if a := claim(slot, slot, store.VerdictWon); a.Token <= last {
			t.Errorf("token %d is not greater than the previous token %d", a.Token, last)
		} else {
			last = a.Token
		}
		claim(slot, slot, store.VerdictFinished)
		if a := claim(slot, slot-30_000, store.VerdictSuperseded); a.Slot != slot {
			t.Errorf("superseded by %d; want %d", a.Slot-at, slot-at)
		}
	}

	claim(at+8*hour, at+8*hour, store.VerdictSuperseded) // this slot already ran
	claim(at+8*hour+180_000, at+8*hour+180_000, store.VerdictWon)
}

// If the clock goes back by less than a minute, gaps are not used, because claims that arrive out
// of order within that margin are normal.
func TestSmallClockStepDoesNotOpenGaps(t *testing.T) {
	for back, want := range map[int64]store.Verdict{60_000: store.VerdictSuperseded, 60_001: store.VerdictWon} {
		j := &Job{Granted: true, Newest: slot3, LastToken: store.Token(slot3), HistorySize: 1, Gaps: []Gap{{slot1, slot3}}}
		if a, err := j.Claim(slot3-back, claimFor(slot2), nil); err != nil || a.Verdict != want {
			t.Errorf("%d ms back: %v, %v; want %v", back, a.Verdict, err, want)
		}
	}
}

// The clock went back from slot3 to slot1, which lies in a gap. Two runs from the future are unfinished.
func TestGrantsInAGap(t *testing.T) {
	expired := held(slot3, slot1)
	live := held(slot3+1, slot3+30_000, allowing)
	j := jobState(slot1, slot3+1, expired, live)
	j.LastToken = store.Token(slot3)
	j.Gaps = []Gap{{0, slot3}}
	j.HistorySize = 1
	j.Ended = 1

	q := claimFor(slot1, func(q *store.ClaimRequest) { q.Overlap, q.HistorySize = store.OverlapAllow, 1 })
	if a, err := j.Claim(slot1, q, nil); err != nil || a.Verdict != store.VerdictWon {
		t.Fatalf("Claim = %+v, %v; want a grant", a, err)
	}

	if expired.Unfinished || !live.Unfinished {
		t.Error("want the future run without a live lease closed, and the one with a live lease kept")
	}
	if want := []Gap{{0, slot1}, {slot1, slot3}}; j.Newest != slot3+1 || !slices.Equal(j.Gaps, want) {
		t.Errorf("newest %d, gaps %v; want the gap split in two: %v", j.Newest, j.Gaps, want)
	}
	if j.Trim != 1 || !j.ByToken {
		t.Errorf("trim %d, by token %v; want the run that was granted first to be trimmed", j.Trim, j.ByToken)
	}
}

func TestWhichGapsAreKept(t *testing.T) {
	for _, test := range []struct {
		name  string
		slots []int64
		want  []Gap
	}{
		{"two slots", []int64{5, 9}, []Gap{{5, 9}}},
		{"alike: the last", []int64{10, 20, 30, 40}, []Gap{{30, 40}}},
		{"as wide, and as long ago", []int64{0, 100, 150, 250}, []Gap{{100, 150}, {150, 250}}},
		{"others stay for four times as long", []int64{0, 100, 110, 499}, []Gap{{0, 100}, {110, 499}}},
		{"and no longer", []int64{0, 100, 110, 500}, []Gap{{110, 500}}},
		{"rests of different lengths", []int64{0, 1000, 1400, 1500, 1540, 1550}, []Gap{{0, 1000}, {1000, 1400}, {1400, 1500}, {1500, 1540}, {1540, 1550}}},
	} {
		j := &Job{Granted: true, Newest: test.slots[0]}
		for _, s := range test.slots[1:] {
			j.recordGrant(s, s)
		}
		if !slices.Equal(j.Gaps, test.want) {
			t.Errorf("%s: %v; want %v", test.name, j.Gaps, test.want)
		}
	}
}

// The day before the first slot is a gap, because the clock may be wrong from the start.
func TestFirstSlotAhead(t *testing.T) {
	j := &Job{}
	for _, slot := range []int64{100 * hour, 77 * hour, 78 * hour} {
		a, err := j.Claim(slot, claimFor(slot, withNewID), nil)
		if err != nil || a.Verdict != store.VerdictWon {
			t.Fatalf("slot %d: %+v, %v", slot/hour, a, err)
		}
		j.Finish(slot, &store.FinishRequest{Slot: slot, Token: a.Token, Outcome: store.OutcomeSuccess}, j.Run(slot))
	}
}

// TestJumpingClocks sets the store's clock ahead or behind for a while and then corrects it, under
// five schedules. No slot may be granted twice, and the job must keep running.
func TestJumpingClocks(t *testing.T) {
	for name, s := range map[string]struct {
		step int64
		at   func(slot int64) bool
	}{
		"every minute":             {60_000, func(int64) bool { return true }},
		"every hour":               {hour, func(int64) bool { return true }},
		"nightly":                  {hour, func(at int64) bool { return at%(24*hour) == 2*hour }},
		"office hours":             {hour, inOfficeHours},
		"office hours, 10 minutes": {600_000, inOfficeHours},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(300) {
				r := rand.New(rand.NewPCG(seed, 1))
				sim := &clockJumpSim{t: t, step: s.step, planned: s.at, granted: map[int64]bool{}}
				start := 30*24*hour + r.Int64N(7*24*hour)
				by := hour + r.Int64N(23*hour)
				during := 60_000 + r.Int64N(3*hour)
				if s.step >= hour {
					during = hour + r.Int64N(20*hour)
				}
				if r.IntN(4) == 0 {
					by = -by
				}

				sim.run(r, start-300*s.step, start, 0)
				sim.run(r, start, start+during, by)
				sim.run(r, start+during, start+during+max(by, 0)+12*hour, 0)
				if t.Failed() {
					t.Fatalf("seed %d: by %v during %v", seed, Span(by), Span(during))
				}
			}
		})
	}
}

// clockJumpSim runs the slots of one job: those multiples of step for which planned returns true.
type clockJumpSim struct {
	t       *testing.T
	job     Job
	step    int64
	planned func(slot int64) bool
	granted map[int64]bool
	always  bool // every slot is claimed
}

// run claims the slots between two times while the clock is ahead by the given amount. All
// instances use the store's clock.
func (sim *clockJumpSim) run(r *rand.Rand, from, to, by int64) {
	refused := 0
	for slot := ((from+by)/sim.step + 1) * sim.step; slot <= to+by; slot += sim.step {
		if !sim.planned(slot) {
			continue
		}
		if by == 0 && !sim.always && r.IntN(20) == 0 { // simulate a missed slot
			continue
		}

		now := slot + r.Int64N(2000)
		q := claimFor(slot, withNewID)
		a, err := sim.job.Claim(now, q, nil)
		sim.job.Changes = Changes{}
		switch {
		case err != nil:
			sim.t.Fatal(err)
		case a.Verdict != store.VerdictWon:
			if !sim.granted[slot] {
				refused++
			}
		case sim.granted[slot]:
			sim.t.Errorf("slot %d is granted twice", slot)
		default:
			sim.granted[slot] = true
			sim.job.Finish(now, &store.FinishRequest{Slot: slot, Token: a.Token, Outcome: store.OutcomeSuccess}, sim.job.Run(slot))
		}
	}

	if by < 0 { // a clock that is behind repeats slots
		return
	}
	if refused > 1 || (refused > 0 && sim.step > MS(clockBackThreshold)) { // one slot may fall within clockBackThreshold
		sim.t.Errorf("%d slots were refused although they never ran", refused)
	}
}

// An hourly job skips nights and weekends. The clock is ahead for an hour at any time of the week,
// and is corrected in one or two steps. No slot that has not run may be refused.
func TestAheadInOfficeHours(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 3))
	for by := int64(1); by < 30; by++ {
		for start := int64(30 * 24); start < 37*24; start++ {
			sim := &clockJumpSim{t: t, step: hour, planned: inOfficeHours, granted: map[int64]bool{}, always: true}
			sim.run(r, (start-400)*hour, start*hour, 0)
			sim.run(r, start*hour, (start+1)*hour, by*hour)
			step := int64(1)
			if by%2 == 0 {
				sim.run(r, (start+1)*hour, (start+2)*hour, by/2*hour)
				step = 2
			}
			sim.run(r, (start+step)*hour, (start+60)*hour, 0)
			if t.Failed() {
				t.Fatalf("ahead by %d h from %d:00 on, day %d", by, start%24, start/24%7)
			}
		}
	}
}

// The clock is eight hours ahead for an hour, correct for three hours, and then ahead again.
func TestAheadTwice(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	sim := &clockJumpSim{t: t, step: 60_000, planned: func(int64) bool { return true }, granted: map[int64]bool{}, always: true}
	at := 1000 * hour
	for _, spell := range []struct{ hours, by int64 }{{5, 0}, {1, 8}, {3, 0}, {1, 8}, {20, 0}} {
		sim.run(r, at, at+spell.hours*hour, spell.by*hour)
		at += spell.hours * hour
	}
}

// A clock that goes back repeatedly creates many gaps, but the record's size must stay bounded.
func TestGapCountIsBounded(t *testing.T) {
	j := &Job{}
	for i := range int64(100) {
		slot := (1000 - 2*i) * hour
		j.recordGrant(slot, slot)
		j.LastToken = store.Token(1000 * hour)
		if len(j.Gaps) > maxGaps || j.Newest != 1000*hour || j.Latest(slot) != slot {
			t.Fatalf("after %d grants: newest %d, latest %d, gaps %v", i+1, j.Newest/hour, j.Latest(slot)/hour, j.Gaps)
		}
	}
}

// Invariant: no granted slot lies inside a gap.
func TestGapsContainNoGrantedSlot(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		var j Job
		var granted []int64
		now := 1000 * hour

		for range 60 {
			now += r.Int64N(2 * hour)
			if r.IntN(6) == 0 {
				now += r.Int64N(40*hour) - 20*hour
			}

			slot := now / 60_000 * 60_000
			if a, _ := j.Claim(now, claimFor(slot, withNewID), nil); a.Verdict == store.VerdictWon {
				j.Finish(now, &store.FinishRequest{Slot: slot, Token: a.Token, Outcome: store.OutcomeSuccess}, j.Run(slot))
				if slices.Contains(granted, slot) {
					t.Fatalf("seed %d: slot %d is granted twice", seed, slot)
				}
				granted = append(granted, slot)
			}

			for _, g := range j.Gaps {
				if i := slices.IndexFunc(granted, func(s int64) bool { return g.From < s && s < g.To }); i >= 0 {
					t.Fatalf("seed %d: slot %d was granted in gap %s", seed, granted[i], fmt.Sprint(g))
				}
			}
		}
	}
}
