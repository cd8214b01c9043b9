package control

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// retriedSlot is a multiple of 14 days, and therefore a slot of every interval in these tests.
const retriedSlot = 1_800_000_000_000 - 1_800_000_000_000%(14*24*3600_000)

// slotsEvery returns the nextSlot of a schedule that has retriedSlot.
func slotsEvery(interval time.Duration) func(int64) int64 {
	gap := interval.Milliseconds()
	return func(after int64) int64 { return (after/gap + 1) * gap }
}

// failedRun returns the attempt of retry n, or of the scheduled run if n is 0, that failed at endedAt.
func failedRun(n int, endedAt int64) store.Attempt {
	a := store.Attempt{Slot: retriedSlot + int64(n), Instance: "web-1", Status: store.StatusFailed, EndedAt: endedAt, Error: "exit status 1"}
	if n > 0 {
		a.Instance += AskedBy + RetryRequester(n) + RerunSuffix(retriedSlot)
	}
	return a
}

func TestRetryNumber(t *testing.T) {
	for holder, want := range map[string]int{
		"web-1, asked by retry 2" + RerunSuffix(retriedSlot):      2,
		"web-1, asked by retry 3" + RerunSuffix(retriedSlot):      0,
		"web-1, asked by kim" + RerunSuffix(retriedSlot):          0,
		"web-1, asked by kim: retry 2" + RerunSuffix(retriedSlot): 0,
		"web-1, asked by retry 2":                                 0,
		"web-1":                                                   0,
	} {
		if got := RetryNumber(retriedSlot+2, holder); got != want {
			t.Errorf("RetryNumber(%q) = %d; want %d", holder, got, want)
		}
	}
}

// TestRetriesOfARunThatKeepsFailing lets each retry fail as soon as it is due, which gives the most retries.
func TestRetriesOfARunThatKeepsFailing(t *testing.T) {
	for _, tt := range []struct{ interval, retryFor, limit time.Duration }{
		{24 * time.Hour, MinRetryFor, MinRetryFor},
		{24 * time.Hour, 6 * time.Hour, 6 * time.Hour},
		{time.Hour, 6 * time.Hour, 30 * time.Minute}, // retries end halfway to the next slot
		{14 * 24 * time.Hour, MaxRetryFor, MaxRetryFor},
	} {
		for i := range 20 {
			job := fmt.Sprint("job", i)
			last := failedRun(0, retriedSlot)
			deadline := retriedSlot + tt.limit.Milliseconds()
			lastDue := latestDue(job, Retry{Slot: retriedSlot, Number: 2, Deadline: deadline}) / 1000 * 1000

			longest := time.Minute
			for n := 1; last.EndedAt < lastDue; n++ {
				name := fmt.Sprintf("%+v: retry %d of %s", tt, n, job)
				r, ok := NextRetry(job, &last, tt.retryFor, slotsEvery(tt.interval))
				delay := time.Duration(r.Due-last.EndedAt) * time.Millisecond
				switch {
				case !ok:
					t.Fatalf("%s is missing", name)
				case r.Slot != retriedSlot:
					t.Fatalf("%s: Slot = %d, want %d", name, r.Slot, int64(retriedSlot))
				case r.Number != n:
					t.Fatalf("%s: Number = %d, want %d", name, r.Number, n)
				case r.Deadline != deadline:
					t.Fatalf("%s: Deadline = %d, want %d", name, r.Deadline, deadline)
				case delay > longest:
					t.Fatalf("%s: delay = %v, want at most %v", name, delay, longest)
				case r.Due > lastDue:
					t.Fatalf("%s: Due = %d, want at most %d", name, r.Due, lastDue)
				case r.Due < lastDue && delay < longest/2:
					t.Fatalf("%s: delay = %v, want at least %v", name, delay, longest/2)
				}

				last = failedRun(n, r.Due)
				longest = min(2*longest, time.Hour)
			}

			if r, ok := NextRetry(job, &last, tt.retryFor, slotsEvery(tt.interval)); ok {
				t.Errorf("%+v: %+v follows the last retry", tt, r)
			}
		}
	}
}

func TestJobsThatFailTogetherAreRetriedApart(t *testing.T) {
	dueAt := map[int64]int{}
	last := failedRun(0, retriedSlot)
	for i := range 3000 {
		r, _ := NextRetry(fmt.Sprint("tenants/", i), &last, time.Hour, slotsEvery(24*time.Hour))
		dueAt[r.Due]++
		if dueAt[r.Due] > 200 { // twice an even share of 30 seconds
			t.Fatalf("more than 200 of 3000 retries are due at %v", store.Time(r.Due))
		}
	}
}

// The last retries are spread over a tenth of RetryFor, here about 12 minutes, and end a minute before
// the deadline.
func TestLastRetriesAreSpread(t *testing.T) {
	last := failedRun(9, retriedSlot+(100*time.Minute).Milliseconds())
	perMinute := map[time.Duration]int{}
	for i := range 300 {
		r, _ := NextRetry(fmt.Sprint("tenants/", i), &last, 2*time.Hour, slotsEvery(24*time.Hour))
		margin := time.Duration(r.Deadline-r.Due) * time.Millisecond
		if margin < time.Minute || margin > 13*time.Minute {
			t.Fatalf("the last retry of job %d is due %v before the deadline, want 1m to 13m", i, margin)
		}
		perMinute[margin.Truncate(time.Minute)]++
	}

	for margin, n := range perMinute {
		if n > 50 {
			t.Errorf("%d last retries are due %v before the deadline, want at most 50, twice an even share", n, margin)
		}
	}
}

func TestAttemptsWithoutARetry(t *testing.T) {
	for name, change := range map[string]func(*store.Attempt){
		"success":              func(a *store.Attempt) { a.Status = store.StatusSuccess },
		"running":              func(a *store.Attempt) { a.Status = store.StatusRunning },
		"interrupted":          func(a *store.Attempt) { a.Status = store.StatusInterrupted },
		"manual":               func(a *store.Attempt) { a.ByHand = true },
		"marked":               func(a *store.Attempt) { a.Error = NotRetried + a.Error },
		"of another schedule":  func(a *store.Attempt) { a.Slot += 60_000 },
		"ended near the limit": func(a *store.Attempt) { a.EndedAt += (59 * time.Minute).Milliseconds() },
	} {
		last := failedRun(0, retriedSlot)
		change(&last)
		if r, ok := NextRetry("job", &last, time.Hour, slotsEvery(24*time.Hour)); ok {
			t.Errorf("%s: %+v follows", name, r)
		}
	}
}
