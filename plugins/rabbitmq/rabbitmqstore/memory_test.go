package rabbitmqstore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A slot is remembered for slotTtl regardless of the history size, and forgotten some time later.
// It then has exactly one winner again.
func TestWindow(t *testing.T) {
	t.Parallel()
	const window = 2 * time.Second
	o := fresh(t, brokerURL(t)).with("slotTtl", window.String()).with("historyTtl", "1s")
	b, other := open(t, o), open(t, o)
	claimAt := func(slot int64) store.ClaimRequest {
		q := claimOf("j", slot)
		q.HistorySize = 1
		return q
	}

	old := claimAt(1)
	start := time.Now()
	mustClaim(t, b, old, store.VerdictWon)
	mustFinish(t, b, finishOf(old, store.OutcomeSuccess), true)
	mustClaim(t, b, claimAt(2), store.VerdictWon)

	var again time.Time
	for claims := 0; ; claims++ {
		again = time.Now()
		a, err := other.Claim(t.Context(), claimAt(1))
		age := time.Since(start)
		if err != nil {
			t.Fatal(err)
		}

		if a.Verdict == store.VerdictWon {
			if age < window {
				t.Fatalf("a slot was forgotten after %v at most; slotTtl is %v", age, window)
			}
			t.Logf("remembered for %d claims, forgotten after %v at most", claims, age)
			break
		}

		if age > 10*window {
			t.Fatalf("a slot is remembered for %v; slotTtl is %v", age, window)
		}
		time.Sleep(20 * time.Millisecond)
	}

	// No other claim may win the slot now, whether or not b has forgotten the first grant.
	for _, b := range []*rabbitBackend{b, other} {
		a, err := b.Claim(t.Context(), claimAt(1))
		if age := time.Since(again); err != nil || (a.Verdict != store.VerdictFinished && age < window) {
			t.Errorf("at most %v after the slot was granted again, its claim returned %+v, %v", age, a, err)
		}
	}
}

// The history has the size that the last grant requested, and survives restarts. Trimming it does
// not shorten the memory window.
func TestHistorySize(t *testing.T) {
	t.Parallel()
	o := fresh(t, brokerURL(t))
	b := open(t, o)
	for slot := range int64(30) {
		q := claimOf("j", slot)
		q.HistorySize = 3
		mustClaim(t, b, q, store.VerdictWon)
	}

	for _, b := range []*rabbitBackend{b, open(t, o)} {
		a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 10})
		if err != nil || len(a.Attempts) != 3 {
			t.Fatalf("history is %+v, %v; want three attempts", a, err)
		}
		if newest, oldest := a.Attempts[0].Slot, a.Attempts[2].Slot; newest != 29 || oldest != 27 {
			t.Errorf("history has slots %d to %d, want 29 to 27", newest, oldest)
		}
		mustClaim(t, b, claimOf("j", 0), store.VerdictFinished)
	}
}

// Namespaces with similar names are kept separate.
func TestNamespaces(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	base := fresh(t, url)["namespace"].(string)
	for _, ns := range []string{base, base + "/j", base + "=2F", base + "\x00", base + "😀"} {
		o := fresh(t, url)
		o["namespace"] = ns
		t.Cleanup(func() { driver(t, url).QueueDelete(LogName(ns), false, false, false) })
		b := open(t, o)
		for _, job := range []string{"j", "/j", "j/j", "J", "j\x00"} {
			mustClaim(t, b, claimOf(job, 1), store.VerdictWon)
		}
	}
}
