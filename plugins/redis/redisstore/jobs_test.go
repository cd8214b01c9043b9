package redisstore

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

func jobOf(t testing.TB, b *redisBackend, name string) store.JobState {
	t.Helper()
	a, err := b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{name}})
	if err != nil || len(a.Jobs) != 1 {
		t.Fatalf("jobs: %+v, %v; want one", a, err)
	}
	return a.Jobs[0]
}

// For a job that only the first release has written, Jobs reports the fields that this release
// stored.
func TestJobOfTheFirstRelease(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	c := driver(t, o["url"].(string))
	q := claimNow("j")
	q.Schedule = "every 1s"
	mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)

	full := jobOf(t, b, "j")
	if full.Schedule != q.Schedule {
		t.Errorf("Schedule = %q, want %q", full.Schedule, q.Schedule)
	}
	if full.Lease != q.Lease {
		t.Errorf("Lease = %v, want %v", full.Lease, q.Lease)
	}
	if full.End != full.Last.EndedAt {
		t.Errorf("End = %d, want the end of the last run, %d", full.End, full.Last.EndedAt)
	}

	// The first release stored only four words of the state, and no field "last".
	key := b.strategy.keys("j")[jobKeyIndex]
	words := strings.Split(c.HGet(t.Context(), key, "state").Val(), " ")
	c.HSet(t.Context(), key, "state", strings.Join(words[:4], " "))
	c.HDel(t.Context(), key, "last")

	want := full
	want.End = 0
	want.Schedule = ""
	want.Lease = 0
	want.Overlap = 0
	want.MaxAttempts = 0
	if got := jobOf(t, b, "j"); !reflect.DeepEqual(got, want) {
		t.Errorf("the job is reported as\n%+v\nwant\n%+v", got, want)
	}

	// The next grant adds the newer words.
	q.Slot += 1000
	q.ID = store.NewClaimID()
	mustClaim(t, b, q, store.VerdictWon)
	if got := jobOf(t, b, "j"); got.Schedule != q.Schedule || got.Newest != q.Slot {
		t.Errorf("after a grant the job is reported as %+v", got)
	}
}

// A job stores gaps, the ranges between its granted slots, so that slots can be granted there after
// the store's clock was ahead. No gap is lost when a version that stores only two gaps writes the
// same job as this version.
func TestTwoGaps(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	o := fresh(t)
	b := open(t, o)
	c := driver(t, o["url"].(string))
	run := func(slot int64) {
		t.Helper()
		q := claimOf("j", slot)
		mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)
		if got := jobOf(t, b, "j"); got.Newest != slot {
			t.Errorf("the newest slot is reported as %d; want %d", got.Newest, slot)
		}
	}

	now := time.Now().UnixMilli()
	run(now - 10)

	// Positions of words in the job's state. Each of the two gaps has a start and an end.
	const (
		newestWord    = 0
		tokenWord     = 1
		firstGapWord  = 5
		olderGapsWord = 10
	)
	key := b.strategy.keys("j")[jobKeyIndex]
	// write imitates that version's grant of a slot while the clock was ahead. gaps holds the start
	// and end of both gaps. It returns the words of the previous state.
	write := func(ahead int64, gaps ...int64) (before []string) {
		t.Helper()
		before = strings.Split(c.HGet(t.Context(), key, "state").Val(), " ")
		words := slices.Clone(before)
		words[newestWord] = fmt.Sprint(ahead)
		words[tokenWord] = fmt.Sprint(ahead)
		for i, ms := range gaps {
			words[firstGapWord+i] = fmt.Sprint(ms)
		}
		c.HSet(t.Context(), key, "state", strings.Join(words, " "))
		return before
	}

	ahead := now + 8*hour
	write(ahead, now-hour, now-10, now-10, ahead)
	// That version lacks the word for older gaps.
	state := c.HGet(t.Context(), key, "state").Val()
	c.HSet(t.Context(), key, "state", strings.TrimSuffix(state, " ="))
	run(now - 5)

	words := write(ahead+hour, now-5, ahead, ahead, ahead+hour)
	if want := fmt.Sprintf("=%d,%d", now-hour, now-10); words[olderGapsWord] != want {
		t.Errorf("the gaps are stored as %q; want the older gaps %q", words[4:], want)
	}

	run(now - 2)
	mustClaim(t, b, claimOf("j", now-5), store.VerdictFinished)
	mustClaim(t, b, claimOf("j", ahead+hour), store.VerdictFinished)
}

// Listing all jobs needs permission for SCAN. Without it, the backend starts, other operations work
// and the error names the permission.
func TestAllJobsNeedScan(t *testing.T) {
	o := fresh(t)
	c := driver(t, o["url"].(string))
	ctx := t.Context()

	user := o["namespace"].(string)
	rules := []string{"reset", "on", ">" + testSecret, "~" + KeyPrefix(user) + "*", "+info"}
	for _, name := range permissionsNeeded(strategyLease) {
		rules = append(rules, "+"+name)
	}
	if err := c.ACLSetUser(ctx, user, rules...).Err(); err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { c.ACLDelUser(bg, user) })
	b := open(t, options{"addrs": c.Options().Addr, "username": user, "password": testSecret, "namespace": user})

	q := claimNow("j")
	mustClaim(t, b, q, store.VerdictWon)
	if p, err := b.Pause(ctx, store.PauseRequest{Job: "j", Until: store.Forever, By: "ann"}); err != nil || jobOf(t, b, "j").Pause != p.Pause {
		t.Errorf("pause: %+v, %v", p, err)
	}

	all := store.JobsRequest{Limit: 10}
	if a, err := b.Jobs(ctx, all); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("all jobs without permission for SCAN: %+v, %v", a, err)
	} else {
		wantWords(t, err.Error(), []string{"ACL SETUSER " + user, "+scan"})
	}

	if err := c.ACLSetUser(ctx, user, "+scan").Err(); err != nil {
		testerr.Fatal(t, err)
	}
	if a, err := b.Jobs(ctx, all); err != nil || len(a.Jobs) != 1 {
		t.Errorf("all jobs with permission for SCAN: %+v, %v", a, err)
	}
}

// Listing 10,000 jobs in pages costs the server less for each job than a lost claim does, by a factor
// of about four. The test compares the two, because the costs themselves depend on the machine.
func TestManyJobs(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	c := driver(t, o["url"].(string))

	const jobs = 10_000
	var names []string
	first := claimNow("j")
	for part := range jobs / 500 {
		var claims []store.ClaimRequest
		for i := range 500 {
			q := first
			q.Job = fmt.Sprintf("reports/customer-%04d", part*500+i)
			q.ID = store.NewClaimID()
			q.Schedule = "30 2 * * * Europe/Athens"
			names = append(names, q.Job)
			claims = append(claims, q)
		}

		var ends []store.FinishRequest
		for i, a := range claimAll(t, b, claims, store.VerdictWon) {
			ends = append(ends, finishOf(claims[i], a, store.OutcomeSuccess))
		}
		b.FinishBatch(t.Context(), ends)
	}

	t.Cleanup(func() { // faster than key by key
		for part := range slices.Chunk(names, 1000) {
			var keys []string
			for _, name := range part {
				k := b.strategy.keys(name)
				keys = append(keys, k[jobKeyIndex], k[historyKeyIndex])
			}
			c.Unlink(bg, keys...)
		}
	})

	var listing, lost, byName cost
	listing.start(t, c)
	var got []string
	for q := (store.JobsRequest{Limit: 1000}); ; {
		a, err := b.Jobs(t.Context(), q)
		if err != nil {
			testerr.Fatal(t, err)
		}
		for _, s := range a.Jobs {
			got = append(got, s.Job)
		}
		q.Page = a.Next
		if q.Page == "" {
			break
		}
	}
	listing.stop(t, c, jobs)
	if !slices.Equal(got, names) {
		t.Errorf("%d jobs are listed, or out of order; want %d", len(got), jobs)
	}

	const named = 2000
	var losers []store.ClaimRequest
	for _, name := range names[:named] {
		q := first
		q.Job = name
		q.ID = store.NewClaimID()
		q.Schedule = "30 2 * * * Europe/Athens"
		losers = append(losers, q)
	}
	lost.start(t, c)
	claimAll(t, b, losers, store.VerdictFinished)
	lost.stop(t, c, named)

	byName.start(t, c)
	if a, err := b.Jobs(t.Context(), store.JobsRequest{Jobs: names[:named]}); err != nil || len(a.Jobs) != named {
		t.Errorf("%d of %d jobs are listed, %v", len(a.Jobs), named, err)
	}
	byName.stop(t, c, named)

	t.Logf("all %d jobs %v; one that is named %v; a lost claim %v", jobs, listing.work.Round(time.Millisecond), &byName, &lost)
	if listing.work/jobs > lost.work/named {
		t.Errorf("a listed job costs the server %v, more than the %v of a lost claim", listing.work/jobs, lost.work/named)
	}
}
