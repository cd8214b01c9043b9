package upgradetest

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// checkExpiries lets the two plugins take turns on a manual run whose leases all expire. Today's
// plugin must report the expiries, and the old plugin must read and preserve the records.
func checkExpiries(t *testing.T, oldPlugin, todaysPlugin string, config map[string]any) {
	today := open(t, todaysPlugin, config)
	if must(today.Describe(t.Context()))(t).Kind != store.KindLease {
		return
	}
	old := open(t, oldPlugin, config)
	slot := time.Now().Truncate(time.Second).UnixMilli()

	// Today's plugin ends attempts 1 and 2, and the old plugin then rewrites their run twice.
	first := grantAndExpire(t, old, slot, 0)
	second := grantAndExpire(t, today, slot, 1)
	second.finish(t, today, store.OutcomeReleased)
	wantSameRecords(t, old, today)

	second.finish(t, old, store.OutcomeReleased) // a repeat
	third := grantAndExpire(t, old, slot, 2)
	third.finish(t, old, store.OutcomeFailed)

	next := grantAndExpire(t, today, slot+1000, 0)
	next.finish(t, today, store.OutcomeSuccess)
	next.finish(t, old, store.OutcomeSuccess) // a repeat
	if a := must(old.Claim(t.Context(), expiringClaim(slot+1000, 1)))(t); a.Status != store.StatusSuccess {
		t.Errorf("the old plugin returned %v for a run that has ended, want finished with success", a)
	}

	history := wantSameRecords(t, old, today)
	want := []expiredGrant{next, third, second, first}
	if len(history) != len(want) {
		t.Fatalf("the history is %+v, want %d attempts", history, len(want))
	}
	for i, a := range history {
		notStoredByOld := a.Token == third.token && a.ExpiredAt == 0
		if a.ExpiredAt != want[i].leaseEnd && !notStoredByOld {
			t.Errorf("%+v: want ExpiredAt %d", a, want[i].leaseEnd)
		}
		if !a.ByHand {
			t.Errorf("%+v: want a manual run", a)
		}
	}

	if got := expiringJobState(t, today).Last; got != history[0] {
		t.Errorf("Last = %+v, want %+v", got, history[0])
	}
}

const expiringJob = "expiring"

// expiringClaim returns the claim of a manual run, or of its takeover, with a very short lease.
func expiringClaim(slot int64, after int) store.ClaimRequest {
	q := store.ClaimRequest{
		Job: expiringJob, Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, ByHand: true,
		Lease: 10 * time.Millisecond, MaxLate: time.Hour, MaxEarly: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 5, HistorySize: 100,
	}
	if after > 0 {
		q.After = after
		q.Reason = store.ReasonTakeover
		q.ByHand = false // the store carries it over
	}
	return q
}

// expiredGrant is an open attempt whose lease has expired.
type expiredGrant struct {
	slot     int64
	token    store.Token
	leaseEnd int64
}

// grantAndExpire wins an attempt, and waits until the store's clock is past the end of its lease.
func grantAndExpire(t *testing.T, c *storekit.Client, slot int64, after int) expiredGrant {
	t.Helper()
	q := expiringClaim(slot, after)
	won := must(c.Claim(t.Context(), q))(t)
	if won.Verdict != store.VerdictWon {
		t.Fatalf("the claim of attempt %d returned %v, want a grant", after+1, won)
	}

	g := expiredGrant{slot: slot, token: won.Token, leaseEnd: won.Now + q.Lease.Milliseconds()}
	for must(c.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{expiringJob}}))(t).Now <= g.leaseEnd {
		time.Sleep(q.Lease)
	}
	return g
}

func (g expiredGrant) finish(t *testing.T, c *storekit.Client, outcome store.Outcome) {
	t.Helper()
	q := store.FinishRequest{Job: expiringJob, Slot: g.slot, Token: g.token, Outcome: outcome, Error: "too late"}
	if !must(c.Finish(t.Context(), q))(t).Recorded {
		t.Fatalf("the finish %+v was not recorded", q)
	}
}

// wantSameRecords checks that both plugins read the same about the job, apart from the expiries. It
// returns the history that today's plugin reads.
func wantSameRecords(t *testing.T, old, today *storekit.Client) []store.Attempt {
	t.Helper()
	sameAttempt := func(a, b store.Attempt) bool {
		a.ExpiredAt = b.ExpiredAt
		return a == b
	}

	page := store.HistoryRequest{Job: expiringJob, Limit: 100}
	history := must(today.History(t.Context(), page))(t).Attempts
	if got := must(old.History(t.Context(), page))(t).Attempts; !slices.EqualFunc(got, history, sameAttempt) {
		t.Errorf("the old plugin reads the history\n%+v\nwant\n%+v", got, history)
	}

	recall := store.UnfinishedRequest{Jobs: []string{expiringJob}}
	runs := must(today.Unfinished(t.Context(), recall))(t).Runs
	if got := must(old.Unfinished(t.Context(), recall))(t).Runs; !slices.Equal(got, runs) {
		t.Errorf("the old plugin recalls the runs\n%+v\nwant\n%+v", got, runs)
	}

	got, want := expiringJobState(t, old), expiringJobState(t, today)
	got.Last.ExpiredAt = want.Last.ExpiredAt
	if got != want {
		t.Errorf("the old plugin recalls the job\n%+v\nwant\n%+v", got, want)
	}
	return history
}

func expiringJobState(t *testing.T, c *storekit.Client) store.JobState {
	t.Helper()
	jobs := must(c.Jobs(t.Context(), store.JobsRequest{Jobs: []string{expiringJob}}))(t).Jobs
	if len(jobs) != 1 {
		t.Fatalf("Jobs = %+v, want one job", jobs)
	}
	return jobs[0]
}
