package upgradetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestSweep checks that each version finds the unfinished runs that either version left. The other
// tests recall one job at a time, which bypasses the index that a backend may use for many jobs.
func TestSweep(t *testing.T) {
	t.Parallel()
	forEachLeasePlugin(t, func(t *testing.T, release *version, plugin string) {
		config := leaseStore(t, plugin)
		old := open(t, release.plugin(t, plugin), config)
		want := leaveUnfinishedRuns(t, "old", old, old)

		today := open(t, current.plugin(t, plugin), config)
		want = append(want, leaveUnfinishedRuns(t, "upgraded", old, today)...)
		want = append(want, leaveUnfinishedRuns(t, "rolled back", today, old)...)
		slices.Sort(want)

		many := slices.Clone(want)
		for i := range 100 {
			many = append(many, fmt.Sprint("idle ", i))
		}

		for name, c := range map[string]*storekit.Client{"released": old, "current": today} {
			for _, jobs := range [][]string{nil, many} {
				var got []string
				for _, run := range must(c.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: jobs}))(t).Runs {
					got = append(got, run.Job)
				}
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Errorf("the %s plugin, given %d names, found runs of %q, want %q", name, len(jobs), got, want)
				}
			}
		}
	})
}

// leaveUnfinishedRuns leaves one unfinished run of each kind, and returns their jobs. The runs are
// started through first, and some of them are taken over or finished through second.
func leaveUnfinishedRuns(t *testing.T, prefix string, first, second *storekit.Client) (jobs []string) {
	const shortLease = 500 * time.Millisecond
	newJob := func(kind string, lease time.Duration) store.ClaimRequest {
		job := prefix + ", " + kind
		jobs = append(jobs, job)
		return store.ClaimRequest{
			Job: job, Slot: dueSlot(), Instance: "a", Reason: store.ReasonScheduled, Lease: lease,
			MaxLate: time.Hour, MaxEarly: time.Hour, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 100,
		}
	}
	finish := func(c *storekit.Client, claim store.ClaimRequest, token store.Token, outcome store.Outcome) {
		end := store.FinishRequest{Job: claim.Job, Slot: claim.Slot, Token: token, Outcome: outcome}
		if !must(c.Finish(t.Context(), end))(t).Recorded {
			t.Fatalf("the finish of %q was not recorded", claim.Job)
		}
	}

	awaitGrant(t, first, newJob("running", time.Hour))
	awaitGrant(t, first, newJob("expired", shortLease)) // expires before the next job's lease

	claim := newJob("taken over after a crash", shortLease)
	awaitGrant(t, first, claim)
	claim.After = 1
	awaitGrant(t, second, claim)

	claim = newJob("released", time.Hour)
	finish(second, claim, awaitGrant(t, first, claim), store.OutcomeReleased)

	claim = newJob("taken over after a release", time.Hour)
	finish(first, claim, awaitGrant(t, first, claim), store.OutcomeReleased)
	claim.After = 1
	awaitGrant(t, second, claim)

	claim = newJob("outlasting a newer run", time.Hour)
	awaitGrant(t, first, claim)
	claim.Slot += 1000
	finish(second, claim, awaitGrant(t, second, claim), store.OutcomeSuccess)
	return jobs
}

// awaitGrant claims a run with a new id, waiting for the lease of its holder to expire.
func awaitGrant(t *testing.T, c *storekit.Client, claim store.ClaimRequest) store.Token {
	t.Helper()
	for {
		claim.ID = store.NewClaimID()
		answer := must(c.Claim(t.Context(), claim))(t)
		if answer.Verdict == store.VerdictWon {
			return answer.Token
		}

		if answer.Left == 0 || answer.Left > time.Minute {
			t.Fatalf("claim of %q = %+v, want a grant or a lease that expires soon", claim.Job, answer)
		}
		time.Sleep(answer.Left)
	}
}
