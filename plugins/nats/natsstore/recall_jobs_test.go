package natsstore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// claimSlots claims the given number of slots of each of the jobs, and returns the jobs' sorted names.
func claimSlots(t *testing.T, b storekit.ClaimBatcher, prefix string, jobs, slots int) (names []string) {
	t.Helper()
	for i := range jobs {
		names = append(names, fmt.Sprintf("%s %03d", prefix, i))
	}

	for slot := range int64(slots) {
		var claims []store.ClaimRequest
		for _, name := range names {
			claims = append(claims, claimOf(name, noon+slot))
		}
		for _, r := range b.ClaimBatch(t.Context(), claims) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("claim = %+v, want a grant", r)
			}
		}
	}
	return names
}

// readJobs returns the response to q, and the bytes that the server sent for it.
func readJobs(t *testing.T, b *claimOnlyBackend, q store.JobsRequest) (_ store.JobsAnswer, received uint64) {
	t.Helper()
	conn, _ := b.link.current()
	before := conn.Stats().InBytes
	answer, err := b.Jobs(t.Context(), q)
	if err != nil {
		testerr.Fatal(t, err)
	}
	return answer, conn.Stats().InBytes - before
}

func TestOnlyTheFirstPageOfJobsListsEveryRun(t *testing.T) {
	const limit = 10
	b := open(t, options(t))
	names := claimSlots(t, b, "job", 500, 20)

	first, wholeList := readJobs(t, b, store.JobsRequest{Limit: limit})
	for name, q := range map[string]store.JobsRequest{
		"second page": {Limit: limit, Page: first.Next},
		"named jobs":  {Jobs: names[:limit]},
	} {
		answer, received := readJobs(t, b, q)
		if len(answer.Jobs) != limit || received > wholeList/5 {
			t.Errorf("%s: %d jobs in %d bytes, want %d jobs in a fifth of the first page's %d bytes",
				name, len(answer.Jobs), received, limit, wholeList)
		}
	}
}

func TestLaterPageOfJobsIsCurrent(t *testing.T) {
	b := open(t, options(t))
	names := claimSlots(t, b, "job", 2, 1)

	first, _ := readJobs(t, b, store.JobsRequest{Limit: 1})
	mustClaim(t, b, claimOf(names[1], noon+1), store.VerdictWon)

	second, _ := readJobs(t, b, store.JobsRequest{Limit: 1, Page: first.Next})
	if len(second.Jobs) != 1 || second.Jobs[0].Newest != noon+1 || second.Next != "" {
		t.Errorf("second page = %+v, want the last page, with the slot %d", second, noon+1)
	}
}

func TestPageOfJobsIgnoresAnOlderListing(t *testing.T) {
	o := options(t)
	b, other := open(t, o), open(t, o)
	names := claimSlots(t, b, "early", 2, 1)
	readJobs(t, b, store.JobsRequest{Limit: 1})
	names = append(names, claimSlots(t, b, "late", 2, 1)...)

	first, _ := readJobs(t, other, store.JobsRequest{Limit: 1})
	rest, _ := readJobs(t, b, store.JobsRequest{Limit: 10, Page: first.Next})

	var got []string
	for _, job := range slices.Concat(first.Jobs, rest.Jobs) {
		got = append(got, job.Job)
	}
	if !slices.Equal(got, names) {
		t.Errorf("jobs = %q, want %q", got, names)
	}
}

// A server that does not respond shows how many requests are in flight together.
func TestLookupsOfOnePageAreLimitedInFlight(t *testing.T) {
	f, b := newFake(t)
	f.script(always(""), always(""))
	lookups := slices.Repeat([]lookup{{stream: b.settings.layout.claims, subject: "any"}}, maxPage)

	conn, _ := b.link.current()
	before := conn.Stats().OutMsgs
	results := b.api.lastMessages(callContext(t, true), lookups)

	if sent := conn.Stats().OutMsgs - before; sent > maxInFlightReads {
		t.Errorf("%d requests in flight, want at most %d", sent, maxInFlightReads)
	}
	if len(results) != maxPage || results[maxPage-1].err == nil {
		t.Errorf("%d results, want %d that end with an error", len(results), maxPage)
	}
}
