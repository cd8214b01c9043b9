package status

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// slowListing delays each page of the list of jobs, and each read of a full page by name.
type slowListing struct {
	*coretest.Store
	delay, listings atomic.Int64
}

func (s *slowListing) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	if len(req.Jobs) == 0 {
		s.listings.Add(1)
	}
	if len(req.Jobs) == 0 || len(req.Jobs) == maxJobsPerRefresh {
		select {
		case <-time.After(time.Duration(s.delay.Load())):
		case <-ctx.Done():
			return store.JobsAnswer{}, ctx.Err()
		}
	}
	return s.Store.Jobs(ctx, req)
}

// GetControl delays a listing of control records, because a large database slows that down too.
func (s *slowListing) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if len(req.Keys) == 0 {
		time.Sleep(time.Duration(s.delay.Load()) / 2)
	}
	return s.Store.GetControl(ctx, req)
}

// quickText returns the text of a view, which must take less than 2 s.
func quickText(t *testing.T, page http.Handler, query string) string {
	t.Helper()
	start := time.Now()
	text := pageText(get(t, page, query))
	if took := time.Since(start); took >= 2*time.Second {
		t.Errorf("the view %q took %v", query, took)
	}
	return text
}

func TestSlowListIsLoadedInTheBackground(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		s := &slowListing{Store: largeStore(t, time.Now(), 3*maxJobsPerRefresh, 1).Store}
		s.delay.Store(int64(loadWait / 2))
		page := pageOf(t, s, Options{})

		// The first visit has no data to show.
		wantText(t, quickText(t, page, ""), "Loading the jobs", "The jobs are being loaded")
		time.Sleep(time.Second)
		wantText(t, quickText(t, page, ""), "Connected", "3000 jobs")

		// A later visit shows the stale data while all jobs are read again.
		time.Sleep(time.Minute)
		s.delay.Store(int64(storeTimeout / 2)) // all pages together take longer than storeTimeout
		quickText(t, page, "")
		time.Sleep(storeTimeout / 2)
		wantText(t, quickText(t, page, ""), "Loading the jobs", "It shows the state at", "3000 jobs")
		wantText(t, quickText(t, page, "?job=customer-00001/export"), "Connected")
		time.Sleep(storeTimeout)
		wantText(t, quickText(t, page, ""), "Connected", "3000 jobs")

		time.Sleep(releaseAfter + storeTimeout)
		c := &page.(*handler).rows
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.jobs != nil || c.list.rows != nil {
			t.Error("a page without visitors still holds its jobs")
		}
	})
}

func TestActionIsVisibleBeforeTheNextRefreshEnds(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		s := &slowListing{Store: largeStore(t, time.Now(), maxJobsPerRefresh+1, 1).Store}
		page := pageOf(t, s, asKim)
		submit := func(query string) {
			r := httptest.NewRequest("POST", "/"+query, strings.NewReader("why=moving"))
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if resp, text := doRequest(page, r); resp.StatusCode != http.StatusSeeOther {
				t.Fatalf("POST %s: status = %s, want 303\n%s", query, resp.Status, text)
			}
		}

		wantText(t, quickText(t, page, ""), " 0 paused")
		time.Sleep(refreshInterval)
		s.delay.Store(int64(3 * time.Second))
		quickText(t, page, "") // starts a refresh that precedes the action
		submit("?job=customer-01000/export&do=pause")
		for range 10 {
			wantText(t, quickText(t, page, ""), " 1 paused")
			time.Sleep(time.Second)
		}

		submit("?do=pause")
		wantText(t, quickText(t, page, ""), "paused by kim, all jobs , indefinitely: moving", "Loading the jobs")
		time.Sleep(storeTimeout)
		wantText(t, quickText(t, page, ""), " 1001 paused")
		time.Sleep(storeTimeout) // lets the refresh end
	})
}

// An hourly job last ran at 12:00, and it is now 13:05. A state that was read at 12:59 says nothing
// about the slot of 13:00, and must be read again. One from 13:03 shows that the slot was missed.
func TestJobReadLongAgoIsNotReportedAsMissed(t *testing.T) {
	slot := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	for readAfter, want := range map[time.Duration]string{59 * time.Minute: overview.StateSucceeded, 63 * time.Minute: overview.StateMissed} {
		r := &row{}
		last := store.Attempt{Slot: slot.UnixMilli(), Attempt: 1, Status: store.StatusSuccess, EndedAt: slot.UnixMilli() + 1}
		r.JobState = store.JobState{Job: "j", Granted: true, Schedule: hourly, Newest: slot.UnixMilli(), Last: last}
		r.Now = slot.Add(65 * time.Minute).UnixMilli()

		const hasLeases = true
		r.planAsRead(slot.Add(readAfter).UnixMilli(), overview.ScheduleCache{}, nil, hasLeases)
		if r.State != want {
			t.Errorf("read after %v: state = %q, want %q", readAfter, r.State, want)
		}
		isDue := len(dueJobs([]*row{r})) == 1
		if wantDue := want == overview.StateSucceeded; isDue != wantDue {
			t.Errorf("read after %v: due = %t, want %t", readAfter, isDue, wantDue)
		}
	}
}

// A one-off job that never ran counts as missed for a week, and then as cancelled.
func TestCancelledReminderIsNotMissed(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := jobDueAtNoon(t, core.At(time.Now().Add(time.Hour)).String())
		page := pageOf(t, h.Store, Options{})
		h.advance(7 * 24 * time.Hour)
		wantText(t, pageText(get(t, page, "")), "1 failing", "missed")

		h.advance(24 * time.Hour)
		wantText(t, pageText(get(t, page, "")), "0 failing", "1 inactive")
		wantText(t, pageText(get(t, page, "?job=j")), "probably cancelled")

		if _, err := (operator.Operator{Store: h.Store, Who: "kim"}).Pause(t.Context(), "j", 0); err != nil {
			t.Fatal(err)
		}
		h.advance(staleAfter)
		wantText(t, pageText(get(t, page, "")), "0 failing", "1 paused")
	})
}

func TestSlowListingIsNotRepeated(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		s := &slowListing{Store: largeStore(t, time.Now(), 3, 1).Store}
		s.delay.Store(int64(2 * storeTimeout))
		page := pageOf(t, s, Options{})
		visit := func(d time.Duration) (text string) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
				text = quickText(t, page, "")
			}
			return text
		}

		// The first listing times out, and the second is slow but succeeds.
		wantText(t, visit(25*time.Second), "Store unavailable")
		s.delay.Store(int64(2 * time.Second))
		wantText(t, visit(time.Minute), "Connected", "3 jobs", " 0 paused")

		// A change of a known job appears without another listing.
		if _, err := (operator.Operator{Store: s.Store, Who: "kim"}).Pause(t.Context(), "customer-00001/export", 0); err != nil {
			t.Fatal(err)
		}
		wantText(t, visit(3*time.Second), " 1 paused")

		time.Sleep(time.Minute)
		visit(time.Minute)
		if s.listings.Load() != 2 {
			t.Errorf("got %d listings, want a failed and a successful one", s.listings.Load())
		}

		// If a later listing times out, the known jobs remain, with a warning.
		s.delay.Store(int64(2 * storeTimeout))
		time.Sleep(time.Hour)
		wantText(t, visit(25*time.Second), "Connected", "3 jobs", "new jobs may be missing")
	})
}

func TestSlowListingIsNoClockSkew(t *testing.T) {
	got := time.Now()
	cache := &jobsCache{}
	if err := cache.merge(store.JobsAnswer{Now: got.UnixMilli()}, nil, got.Add(-8*time.Second), got); err != nil || cache.result.skew != 0 {
		t.Errorf("got a skew of %v and the error %v, want neither", cache.result.skew, err)
	}
}
