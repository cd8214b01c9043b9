package redisstore

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// Strategy stream-id never forgets, whatever is trimmed or deleted.
func TestStreamNeverForgets(t *testing.T) {
	o := fresh(t).with(options{"strategy": strategyStreamID})
	b := open(t, o)
	c := driver(t, o["url"].(string))
	first := claimNow("j")
	first.HistorySize = 1
	claimAt := func(n int64) store.ClaimRequest {
		q := first
		q.Slot = first.Slot - 3_000_000 + n*1000
		q.ID = store.NewClaimID()
		q.Instance = "b"
		return q
	}

	for n := range int64(50) {
		q := claimAt(2 * n) // every other second
		mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
	}
	for n := range int64(50) {
		mustClaim(t, b, claimAt(2*n), store.VerdictFinished)
	}

	// Within the retained range, the store knows that a slot was not granted.
	if a := mustClaim(t, b, claimAt(97), store.VerdictSuperseded); a.Slot != claimAt(98).Slot {
		t.Errorf("superseded by slot %d; want %d", a.Slot, claimAt(98).Slot)
	}
	mustClaim(t, b, claimAt(1), store.VerdictFinished)
	if h := history(t, b, "j"); len(h) != 1 || h[0].Slot != claimAt(98).Slot || h[0].Status != store.StatusSuccess {
		t.Errorf("a history of one run is %+v", h)
	}

	keys := b.strategy.keys("j")
	if n := c.XLen(t.Context(), keys[orderKeyIndex]).Val(); n != 10 {
		t.Errorf("the stream has %d entries; want 10", n)
	}
	if n := c.HLen(t.Context(), keys[runsKeyIndex]).Val(); n != 10 {
		t.Errorf("there are %d records; want 10", n)
	}

	// Simulate an operator who deletes the entries.
	if err := c.XTrimMaxLen(t.Context(), keys[orderKeyIndex], 0).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	if err := c.Del(t.Context(), keys[runsKeyIndex]).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	for _, n := range []int64{0, 97, 98} {
		mustClaim(t, b, claimAt(n), store.VerdictFinished)
	}
	mustClaim(t, b, claimAt(99), store.VerdictWon)
}

// A slot from a fast clock must not block all earlier slots.
func TestStreamRefusesTheFarFuture(t *testing.T) {
	b := open(t, fresh(t).with(options{"strategy": strategyStreamID, "maxFuture": "1m"}))
	q := claimNow("j")
	q.MaxEarly = store.MaxBound
	far := q
	far.Slot += 3_600_000

	a := mustClaim(t, b, far, store.VerdictEarly)
	if a.By < 59*time.Minute || a.By > time.Hour {
		t.Errorf("early by %v; want about an hour", a.By)
	}

	near := q
	near.Slot += 30_000
	mustClaim(t, b, near, store.VerdictWon)
	mustClaim(t, b, q, store.VerdictSuperseded)
}

// A claim that is retried after a lost reply still wins, even if newer slots were granted in
// between.
func TestClaimOnlyRetryFindsItsGrant(t *testing.T) {
	for _, strategy := range []string{strategyStreamID, strategyScript, strategyIDMP} {
		t.Run(strategy, func(t *testing.T) {
			requireStrategy(t, strategy)
			b := open(t, fresh(t).with(options{"strategy": strategy}))
			q := claimNow("j")
			q.HistorySize = 1
			a := mustClaim(t, b, q, store.VerdictWon)

			newer := q
			newer.Slot += 1000
			newer.ID = store.NewClaimID()
			mustClaim(t, b, newer, store.VerdictWon)
			if again := mustClaim(t, b, q, store.VerdictWon); again.Token != a.Token {
				t.Errorf("the same claim again has token %d; the first answer had %d", again.Token, a.Token)
			}

			other := q
			other.ID = store.NewClaimID()
			mustClaim(t, b, other, store.VerdictFinished)

			mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)
			mustClaim(t, b, q, store.VerdictFinished)
		})
	}
}

// Strategy idmp remembers exactly the last maxSize slots.
func TestIDMPForgetsByCount(t *testing.T) {
	requireStrategy(t, strategyIDMP)
	o := fresh(t).with(options{"strategy": strategyIDMP, "maxSize": 2})
	b := open(t, o)
	q := claimNow("j")
	q.HistorySize = 1
	claimAt := func(n int64) store.ClaimRequest {
		r := q
		r.Slot += n
		r.ID = store.NewClaimID()
		return r
	}

	for n := range int64(3) {
		q := claimAt(n)
		mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
	}

	mustClaim(t, b, claimAt(1), store.VerdictFinished)
	mustClaim(t, b, claimAt(2), store.VerdictFinished)
	mustClaim(t, b, claimAt(0), store.VerdictWon) // forgotten, as declared

	d, err := b.Describe(t.Context())
	if err != nil || d.Memory != (store.Memory{Window: 5 * time.Minute, Runs: 2}) {
		t.Errorf("the declared memory window is %v, %v", d.Memory, err)
	}
}

// A grant is reported even if a record that it trims is damaged.
func TestIDMPGrantsDespiteDamage(t *testing.T) {
	requireStrategy(t, strategyIDMP)
	o := fresh(t).with(options{"strategy": strategyIDMP, "maxSize": 2})
	b := open(t, o)
	c := driver(t, o["url"].(string))
	q := claimNow("j")
	q.HistorySize = 1

	for n := range int64(4) {
		mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
		if n == 0 {
			if err := c.HSet(t.Context(), b.strategy.keys("j")[runsKeyIndex], q.Slot, "nonsense").Err(); err != nil {
				testerr.Fatal(t, err)
			}
		}
		q.Slot++
		q.ID = store.NewClaimID()
	}

	if h := history(t, b, "j"); len(h) != 1 {
		t.Errorf("the history has %d runs; want 1: %+v", len(h), h)
	}
}

// Strategies with a memory window forget a slot when the window ends, and no earlier.
func TestWindowsEnd(t *testing.T) {
	for _, v := range []options{
		{"strategy": strategyScript, "window": "2s"},
		{"strategy": strategyIDMP, "duration": "2s"},
	} {
		t.Run(v["strategy"].(string), func(t *testing.T) {
			requireStrategy(t, v["strategy"].(string))
			t.Parallel()
			b := open(t, fresh(t).with(v))
			q := claimNow("j")
			first := mustClaim(t, b, q, store.VerdictWon)
			mustFinish(t, b, finishOf(q, first, store.OutcomeSuccess), true)
			granted := first.Now

			again := q
			again.Instance = "b"
			await.Until(t, "the window ends", func() bool {
				again.ID = store.NewClaimID()
				a, err := b.Claim(bg, again)
				if err != nil {
					t.Fatal(err)
				}
				if a.Verdict == store.VerdictWon && a.Now-granted < 2000 {
					t.Fatalf("granted again after %d ms; the window is 2s", a.Now-granted)
				}
				return a.Verdict == store.VerdictWon
			})

			if h := history(t, b, "j"); len(h) != 1 || h[0].Instance != "b" {
				t.Errorf("the history is %+v; want only the second grant", h)
			}
		})
	}
}

// A run that outlasts the memory window is reported as running and can still finish. After that it
// expires like any other run.
func TestLongRunsOutlastTheMemory(t *testing.T) {
	for _, v := range []options{
		{"strategy": strategyScript},
		{"strategy": strategyScript, "historySize": 3},
		{"strategy": strategyIDMP, "maxSize": 3},
		{"strategy": strategyStreamID},
	} {
		t.Run(fmt.Sprint(v), func(t *testing.T) {
			requireStrategy(t, v["strategy"].(string))
			o := fresh(t).with(v)
			clock := newClock(t, o, noon)
			b := open(t, o, clock.use)
			run := func(minute int64) (store.ClaimRequest, store.ClaimAnswer) {
				t.Helper()
				clock.set(noon + minute*60_000)
				q := claimOf("j", clock.now)
				q.HistorySize = 3
				return q, mustClaim(t, b, q, store.VerdictWon)
			}
			short := func(from, to int64) {
				t.Helper()
				for minute := from; minute <= to; minute++ {
					q, a := run(minute)
					mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)
				}
			}
			status := func() (s store.Status) { // status of the long run, or zero if it is not listed
				for _, a := range history(t, b, "j") {
					if a.Slot == noon {
						s = a.Status
					}
				}
				return s
			}

			long, granted := run(0)
			_, dead := run(1) // never finishes, as after a crash
			short(2, 20)
			if got := status(); got != store.StatusRunning {
				t.Errorf("status after twenty minutes and newer runs is %v; want running", got)
			}

			again := long
			again.ID = store.NewClaimID()
			again.Instance = "b"
			again.MaxLate = time.Hour
			mustClaim(t, b, again, store.VerdictFinished)

			mustFinish(t, b, finishOf(long, granted, store.OutcomeSuccess), true)
			if got := status(); got != store.StatusSuccess {
				t.Errorf("status after the run ended is %v", got)
			}

			short(21, 40)
			if got := status(); got != 0 {
				t.Errorf("the run is still listed twenty minutes after it ended, as %v", got)
			}
			h := history(t, b, "j")
			if last := h[len(h)-1]; last.Token != dead.Token || last.Status != store.StatusRunning {
				t.Errorf("the run of the crashed instance is not listed: %+v", h)
			}
		})
	}
}

// The number of records left by crashed instances is bounded.
func TestDeadRunsAreBounded(t *testing.T) {
	for _, v := range []options{
		{"strategy": strategyScript, "historySize": 20},
		{"strategy": strategyIDMP, "maxSize": 20},
		{"strategy": strategyStreamID},
	} {
		requireStrategy(t, v["strategy"].(string))
		o := fresh(t).with(v)
		b := open(t, o)

		var qs []store.ClaimRequest
		for n := range int64(300) {
			q := claimNow("j")
			q.Slot += n
			q.HistorySize = 20
			qs = append(qs, q)
		}
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("claim %d: %+v, %v", i, r.Answer, r.Err)
			}
		}

		if n := driver(t, o["url"].(string)).HLen(t.Context(), b.strategy.keys("j")[runsKeyIndex]).Val(); n != 120 {
			t.Errorf("%v: 300 dead runs left %d records; want 120: the newest 20, and 100 older unfinished runs", v, n)
		}
	}
}

// The stream is configured before its first claim. Changing its settings later clears its
// deduplication state, which the backend must detect before it grants anything.
func TestIDMPDrift(t *testing.T) {
	requireStrategy(t, strategyIDMP)
	o := fresh(t).with(options{"strategy": strategyIDMP, "duration": "7m", "maxSize": 77})
	b := open(t, o)
	c := driver(t, o["url"].(string))
	q := claimNow("j")
	mustClaim(t, b, q, store.VerdictWon)

	stream := b.strategy.keys("j")[orderKeyIndex]
	info, err := c.Do(t.Context(), "xinfo", "stream", stream).Slice()
	if err != nil {
		testerr.Fatal(t, err)
	}

	got := map[string]string{}
	for i := 0; i+1 < len(info); i += 2 {
		got[fmt.Sprint(info[i])] = fmt.Sprint(info[i+1])
	}
	if got["idmp-duration"] != "420" || got["idmp-maxsize"] != "77" {
		t.Errorf("the stream has duration %s and maxsize %s; want 420 and 77", got["idmp-duration"], got["idmp-maxsize"])
	}

	if err := c.Do(t.Context(), "xcfgset", stream, "IDMP-DURATION", 600, "IDMP-MAXSIZE", 5).Err(); err != nil {
		testerr.Fatal(t, err)
	}

	q.ID = store.NewClaimID()
	q.Slot++
	_, err = b.Claim(t.Context(), q)
	if !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("a claim on changed settings: %v; want ErrNotApplied", err)
	}
	wantWords(t, err.Error(), []string{"IDMP-DURATION 600", "IDMP-MAXSIZE 5", "XCFGSET '" + stream + "' IDMP-DURATION 420 IDMP-MAXSIZE 77"})
	if h := history(t, b, "j"); len(h) != 1 {
		t.Errorf("the history has %d runs; want 1", len(h))
	}
}

// Many slots leave a bounded number of records.
func TestClaimOnlyRecordsAreBounded(t *testing.T) {
	for _, v := range []options{
		{"strategy": strategyScript, "historySize": 20},
		{"strategy": strategyIDMP, "maxSize": 20},
		{"strategy": strategyStreamID},
	} {
		strategy := v["strategy"].(string)
		t.Run(strategy, func(t *testing.T) {
			requireStrategy(t, strategy)
			o := fresh(t).with(v)
			b := open(t, o)
			c := driver(t, o["url"].(string))

			for n := range int64(200) {
				q := claimNow("j")
				q.Slot += n
				q.HistorySize = 20
				mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
			}

			if n := c.HLen(t.Context(), b.strategy.keys("j")[runsKeyIndex]).Val(); n != 20 {
				t.Errorf("200 slots left %d records; want 20", n)
			}
			if h := history(t, b, "j"); len(h) != 20 {
				t.Errorf("200 slots left a history of %d; want 20", len(h))
			}
		})
	}
}
