package postgresstore

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

func TestIdlePollDoesNotGrowWithJobs(t *testing.T) {
	set, p := newProxy(t, testSettings(t))
	b := open(t, set)
	traffic := func(jobs int) int64 {
		names := make([]string, jobs)
		for i := range names {
			names[i] = fmt.Sprint("reports/customer-", i)
		}

		before := p.bytes.Load()
		unfinishedJobs(t, b, names...)
		return p.bytes.Load() - before
	}

	traffic(1) // prepares the statement

	// Use the minimum, because the pool may also check a connection.
	few := min(traffic(1), traffic(1), traffic(1))
	many := min(traffic(1000), traffic(1000), traffic(1000))
	if many != few {
		t.Errorf("a poll for 1,000 jobs takes %d bytes, want the %d of a poll for one", many, few)
	}
}

// A poll finds its runs among any number of others, and only rarely needs a second round trip for that.
func TestPollInBusyNamespace(t *testing.T) {
	direct := testSettings(t)
	other := open(t, direct)
	set, p := newProxy(t, direct)
	b := open(t, set)

	slot := time.Now().UnixMilli()
	qs := claims(3*spareRuns, slot)
	var ends []store.FinishRequest
	for i, r := range other.ClaimBatch(t.Context(), qs) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("claim = %+v, %v; want won", r.Answer, r.Err)
		}
		ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
	}
	mustClaim(t, other, raceClaim("mine", slot), store.VerdictWon) // last in the index

	names := []string{"mine"}
	for i := range 20 {
		names = append(names, fmt.Sprint("idle ", i))
	}
	poll := func(times int) {
		t.Helper()
		for range times {
			if got := unfinishedJobs(t, b, names...); !slices.Equal(got, names[:1]) {
				t.Fatalf("unfinished runs of %q, want only %q", got, names[0])
			}
		}
	}

	poll(1) // prepares the statements
	const polls = 3 * busyPolls
	before := p.trips.Load()
	poll(polls)
	if trips := p.trips.Load() - before; trips > polls*5/4 {
		t.Errorf("%d polls took %d round trips, want at most %d", polls, trips, polls*5/4)
	}

	// When the other runs have ended, the polls stop sending their names.
	for _, r := range other.FinishBatch(t.Context(), ends) {
		if r.Err != nil {
			testerr.Fatal(t, r.Err)
		}
	}
	poll(busyPolls + 1)
	if left := b.busyPollsLeft.Load(); left > 0 {
		t.Errorf("%d more polls will send their names, want none", left)
	}
}

// unfinishedJobs returns the job of each unfinished run of the named jobs.
func unfinishedJobs(t *testing.T, b *postgresBackend, names ...string) (jobs []string) {
	t.Helper()
	answer, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: names})
	if err != nil {
		testerr.Fatal(t, err)
	}

	for _, run := range answer.Runs {
		jobs = append(jobs, run.Job)
	}
	return jobs
}
