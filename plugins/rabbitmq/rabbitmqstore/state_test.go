package rabbitmqstore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

func claimRecord(id string, slot int64) *entry {
	return &entry{Kind: kindClaim, Job: "j", Slot: slot, ID: id, Instance: "i" + id, Reason: "scheduled", HistorySize: 1}
}

func finishRecord(id string, slot int64) *entry {
	return &entry{Kind: kindFinish, Job: "j", Slot: slot, ID: id, Outcome: "success"}
}

// The finish of a run that outlasts the memory window and the history size is still recorded,
// within the log's retention period.
func TestRunningIsKept(t *testing.T) {
	const memory, keep = time.Minute, time.Hour
	for _, c := range []struct {
		age  time.Duration
		want bool
	}{{2 * memory, true}, {keep, true}, {keep + time.Second, false}} {
		state := newLogState(memory, keep)
		for slot := range int64(5) {
			state.claim(0, claimRecord(fmt.Sprint(slot), slot))
			if slot > 0 {
				state.finish(finishRecord(fmt.Sprint(slot), slot))
			}
		}

		state.advanceReadUpTo(c.age)
		state.prune()
		if a := state.finish(finishRecord("0", 0)); a.Recorded != c.want {
			t.Errorf("after %v the finish is recorded: %v; want %v", c.age, a.Recorded, c.want)
		}
		if c.age == 2*memory && len(state.jobs["j"].runs) != 2 {
			t.Errorf("%d runs are kept; want the running one and the newest", len(state.jobs["j"].runs))
		}
	}
}

// A run is remembered until readUpTo is past its last claim by more than the memory window, and
// longer if it is in the history.
func TestForgets(t *testing.T) {
	const memory = time.Minute
	state := newLogState(memory, time.Hour)
	pruneAt := func(d time.Duration) {
		state.advanceReadUpTo(d)
		state.prune()
	}
	wantVerdict := func(now time.Duration, id string, slot int64, want store.Verdict) {
		t.Helper()
		if a := state.claim(now, claimRecord(id, slot)); a.Verdict != want {
			t.Errorf("at %v claim %s of slot %d returned %v; want %v", now, id, slot, a.Verdict, want)
		}
	}

	wantVerdict(0, "1", 10, store.VerdictWon)
	state.finish(finishRecord("1", 10))
	wantVerdict(time.Second, "2", 20, store.VerdictWon) // the history keeps one run, the newest

	pruneAt(memory)
	wantVerdict(memory, "3", 10, store.VerdictFinished) // restarts the memory window
	pruneAt(2 * memory)
	wantVerdict(2*memory, "4", 10, store.VerdictFinished)

	// Elapsed time alone prunes nothing, because readUpTo has not advanced.
	state.prune()
	wantVerdict(9*memory, "5", 10, store.VerdictFinished)

	pruneAt(10*memory + time.Millisecond)
	wantVerdict(10*memory+time.Millisecond, "6", 10, store.VerdictWon)
	wantVerdict(10*memory+time.Millisecond, "7", 20, store.VerdictFinished)

	pruneAt(time.Hour + 11*memory)
	if len(state.jobs) != 0 {
		t.Errorf("after the retention period %d jobs are kept", len(state.jobs))
	}
}

// Every reader uses the longest memory window that any instance has declared.
func TestLongestMemoryCounts(t *testing.T) {
	state := newLogState(time.Minute, 0)
	state.apply(0, &record{Format: 1, Writer: "w", SlotTTL: time.Hour.Milliseconds(), Entries: []entry{*claimRecord("1", 10), *claimRecord("2", 20)}})

	state.advanceReadUpTo(30 * time.Minute)
	state.prune()
	if len(state.jobs["j"].runs) != 2 {
		t.Error("a run was forgotten within the memory window that another instance declares")
	}

	state.advanceReadUpTo(61 * time.Minute)
	state.prune()
	if len(state.jobs) != 0 {
		t.Error("a run is remembered beyond the longest memory window")
	}
}

func TestTakeoverOfUnknownRun(t *testing.T) {
	state := newLogState(time.Minute, time.Hour)
	e := claimRecord("1", 10)
	e.After = 1
	if a := state.claim(0, e); a.Verdict != store.VerdictFinished || len(state.jobs) != 0 {
		t.Errorf("a takeover of an unknown attempt = %+v, with %d jobs stored; want finished, and none", a, len(state.jobs))
	}
}

// Unknown fields and kinds of entry are ignored, and foreign messages and newer formats are
// detected.
func TestUnknownAndForeignRecords(t *testing.T) {
	r, err := decode([]byte(`{"format":1,"writer":"w","new":{"a":1},"entries":[{"kind":"pause","job":"j"},{"kind":"claim","job":"j","slot":1,"id":"x","instance":"i","reason":"whim","historySize":3,"why":[]},{"kind":"finish","job":"j","slot":1,"id":"x","outcome":"abandoned"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	state := newLogState(time.Minute, time.Hour)
	answers := state.apply(0, r)
	if answers[1].claim.Verdict != store.VerdictWon || !answers[2].finish.Recorded {
		t.Errorf("answers = %+v, want the claim won and the finish recorded", answers)
	}

	got := state.list("j", rules.First, 10).Attempts
	if len(got) != 1 || got[0].Status != store.StatusInterrupted || got[0].Reason != store.ReasonScheduled {
		t.Errorf("history is %+v; want one interrupted run with the reason scheduled", got)
	}

	for _, text := range []string{"", "hello", "{}", `{"format":0,"writer":"w"}`, `{"format":1}`, `[1]`, `{"format":1,"writer":"w","entries":7}`} {
		if _, err := decode([]byte(text)); err != errForeign {
			t.Errorf("decode(%q) = %v, want errForeign", text, err)
		}
	}
	if r, err := decode([]byte(`{"format":2,"writer":"w","entries":7}`)); err != nil || r.Format != 2 {
		t.Errorf("a newer format: %+v, %v", r, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add((&record{Format: 1, Writer: "w", Entries: []entry{*claimRecord("1", 2)}}).encode())
	negative := claimRecord("1", 2)
	negative.HistorySize = -5
	f.Add((&record{Format: 1, Writer: "w", Entries: []entry{*negative}}).encode())

	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := decode(body)
		if err == nil && r.Format <= storeFormat {
			state := newLogState(time.Minute, time.Hour)
			state.apply(0, r)
			for name := range state.jobs {
				state.list(name, rules.First, 10)
			}
			state.advanceReadUpTo(time.Hour)
			state.prune()
		}
	})
}

// TestOneWinnerInEveryView simulates readers of one log that start at different offsets, read late
// and in bursts, and prune at different times. No slot may be granted twice within the memory
// window.
func TestOneWinnerInEveryView(t *testing.T) {
	total := 0
	for seed := range uint64(300) {
		grants, err := manyViews(seed, false /* trustsArrival */)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		total += grants
	}
	t.Logf("%d grants", total)

	// Check that the test can fail: a state that treats read times as write times prunes too early.
	for seed := range uint64(300) {
		if _, err := manyViews(seed, true /* trustsArrival */); err != nil {
			return
		}
	}
	t.Error("the test did not detect a state that trusts arrival times")
}

// view is one reader of the log.
type view struct {
	state    *logState
	next     int  // index of the next record to read
	readOnly bool // has create=false, and has not claimed yet
}

// manyViews runs one random simulation, and returns an error if a slot is granted twice within the
// memory window. trustsArrival injects the bug of pruning by the time at which records arrive.
func manyViews(seed uint64, trustsArrival bool) (grants int, err error) {
	const memory, keep = 60 * time.Second, 180 * time.Second
	r := rand.New(rand.NewPCG(seed, 5))
	type written struct {
		at     time.Duration
		writer int
		e      *entry
	}
	var log []written

	views := make([]view, 3)
	start := func(now time.Duration) view {
		v := view{state: newLogState(memory, keep), readOnly: r.IntN(2) == 0}
		for v.next < len(log) && now-log[v.next].at > keep {
			v.next++
		}
		return v
	}
	for i := range views {
		views[i] = start(0)
	}

	last := map[int64]time.Duration{} // when each slot was last granted
	now := time.Duration(0)

	// catchUp makes a reader apply the log up to the index to, as if the records arrived now. sent
	// is when the reader sent its own record at the end, or noOwnRecord.
	const noOwnRecord = -1
	catchUp := func(i, to int, sent time.Duration) (a store.ClaimAnswer) {
		v := &views[i]
		for ; v.next < to; v.next++ {
			if trustsArrival {
				v.state.advanceReadUpTo(now)
				v.state.prune()
			}
			if e := log[v.next].e; e.Kind == kindFinish {
				v.state.finish(e)
			} else {
				a = v.state.claim(now, e)
			}
		}

		if sent != noOwnRecord {
			v.state.advanceReadUpTo(sent)
		}
		if r.IntN(2) == 0 {
			v.state.prune()
		}
		return a
	}

	for n := range 400 {
		now += time.Duration(r.Int64N(int64(15 * time.Second)))
		i := r.IntN(len(views))
		switch r.IntN(10) {
		case 0: // the reader restarts
			views[i] = start(now)
			catchUp(i, len(log), now)
		case 1, 2, 3: // the reader applies what has arrived so far
			if views[i].readOnly {
				views[i].state.advanceReadUpTo(now)
				views[i].state.prune()
			}
			if left := len(log) - views[i].next; left > 0 {
				catchUp(i, views[i].next+r.IntN(left+1), noOwnRecord)
			}
		default: // the reader claims a slot
			views[i].readOnly = false
			sent := now
			now += time.Duration(r.Int64N(int64(2 * time.Second)))
			slot := int64(r.IntN(3))
			log = append(log, written{at: now, writer: i, e: claimRecord(fmt.Sprint(n), slot)})
			wrote := now
			if r.IntN(6) == 0 { // and its answer is late
				now += time.Duration(r.Int64N(int64(90 * time.Second)))
			}

			if a := catchUp(i, len(log), sent); a.Verdict == store.VerdictWon {
				grants++
				if before, ok := last[slot]; ok && wrote-before < memory {
					return grants, fmt.Errorf("slot %d was granted at %v and again at %v", slot, before, wrote)
				}
				last[slot] = wrote
				if r.IntN(6) > 0 { // most runs end
					log = append(log, written{at: now, writer: i, e: finishRecord(fmt.Sprint(n), slot)})
				}
			}
		}
	}
	return grants, nil
}

func TestLogNames(t *testing.T) {
	seen := map[string]string{}
	long := string(slices.Repeat([]byte("\x00"), 200))
	for _, ns := range []string{"default", "Default", "a.b", "a=2Eb", "a/b", "", " ", "é", "😀", long, long[1:], "hashed", "log.x"} {
		name := LogName(ns)
		if other, ok := seen[name]; ok || len(name) > 255 {
			t.Errorf("%q and %q have the same log %q of %d bytes", ns, other, name, len(name))
		}
		seen[name] = ns
	}

	if got := LogName("team-a.jobs"); got != "anarchon.log.team-a=2Ejobs" {
		t.Errorf("LogName = %q, want anarchon.log.team-a=2Ejobs", got)
	}
}

// Reading the same log again restores the history, and leaves the winners and the job's settings as
// they were. Until then, only the runs within the memory window remain.
func TestRewind(t *testing.T) {
	s := newLogState(time.Minute, time.Hour)
	old, recent := claimRecord("1", 1), claimRecord("2", 2)
	old.Fingerprint, recent.Fingerprint = "old", "recent"
	s.claim(0, old)
	s.claim(time.Minute, recent)

	const now = 90 * time.Second
	s.rewind(now, time.Hour)
	if _, r := s.run(old.Job, old.Slot); r != nil {
		t.Error("a run outside the memory window remains")
	}

	s.claim(now, old)
	s.claim(now, recent)
	if a := s.claim(now, claimRecord("3", recent.Slot)); a.Verdict != store.VerdictFinished {
		t.Errorf("Verdict = %v for a competing claim, want finished", a.Verdict)
	}
	a := s.claim(now, recent)
	if a.Verdict != store.VerdictWon {
		t.Errorf("Verdict = %v for the winner's resent claim, want won", a.Verdict)
	}
	if a.Fingerprint != recent.Fingerprint {
		t.Errorf("Fingerprint = %q, want %q", a.Fingerprint, recent.Fingerprint)
	}
}
