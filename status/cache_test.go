package status

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// counting counts the calls to a store.
type counting struct {
	*coretest.Store
	queries, jobs, histories, attempts atomic.Int64
}

func (c *counting) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	c.queries.Add(1)
	ans, err := c.Store.Jobs(ctx, req)
	c.jobs.Add(int64(len(ans.Jobs)))
	return ans, err
}

func (c *counting) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	c.histories.Add(1)
	ans, err := c.Store.History(ctx, req)
	c.attempts.Add(int64(len(ans.Attempts)))
	return ans, err
}

// Regardless of the number of visitors, the store is queried once per second, and only the first
// query reads all jobs.
func TestRefreshIsRateLimited(t *testing.T) { atNoon(t, testRefreshIsRateLimited) }

func testRefreshIsRateLimited(t *testing.T) {
	const jobs, seconds = 3 * maxJobsPerRefresh, 6
	c := &counting{Store: largeStore(t, time.Now(), jobs, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")
	if n := c.jobs.Load(); n != jobs {
		t.Fatalf("the first refresh read %d jobs, not %d", n, jobs)
	}

	first := c.queries.Load()
	var all sync.WaitGroup
	for range 10 {
		all.Go(func() {
			for range 4 * seconds {
				time.Sleep(250 * time.Millisecond)
				get(t, page, "")
			}
		})
	}
	all.Wait()

	if n := c.queries.Load() - first; n != seconds {
		t.Errorf("the store was queried %d times in %d s, want once per second", n, seconds)
	}
	if n := c.jobs.Load() - jobs; n > seconds*maxJobsPerRefresh {
		t.Errorf("the store was queried for %d jobs in %d s", n, seconds)
	}
	if n := c.histories.Load(); n != rowsPerPage {
		t.Errorf("the runs of %d jobs were read for the %d that are shown", n, rowsPerPage)
	}
}

// An unavailable store is not queried more often, and concurrent requests share one result.
func TestRefreshIsRateLimitedWhileDown(t *testing.T) { atNoon(t, testRefreshIsRateLimitedWhileDown) }

func testRefreshIsRateLimitedWhileDown(t *testing.T) {
	c := &counting{Store: largeStore(t, time.Now(), 3, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")

	c.SetDown(true)
	time.Sleep(refreshInterval)
	get(t, page, "")

	before := c.queries.Load()
	for range 20 {
		wantText(t, pageText(get(t, page, "?job=j")), "Store unavailable", "the store is down")
	}
	if n := c.queries.Load() - before; n > 1 {
		t.Errorf("the store was queried %d times in a second", n)
	}
}

// Without visitors, the store is not queried.
func TestNoQueriesWithoutVisitors(t *testing.T) { atNoon(t, testNoQueriesWithoutVisitors) }

func testNoQueriesWithoutVisitors(t *testing.T) {
	c := &counting{Store: largeStore(t, time.Now(), 3, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")

	n := c.queries.Load()
	time.Sleep(2*refreshInterval + refreshInterval/2)
	if now := c.queries.Load(); now != n {
		t.Errorf("the store was queried %d times without visitors", now-n)
	}
}

// If the store is unavailable, the page shows the cached data and its age.
func TestStoreDown(t *testing.T) { atNoon(t, testStoreDown) }

func testStoreDown(t *testing.T) {
	h := typicalStore(t, time.Now())
	page := pageOf(t, h.Store, Options{})
	get(t, page, "")

	h.SetDown(true)
	time.Sleep(refreshInterval)
	text := pageText(get(t, page, ""))
	wantText(t, text, "Store unavailable ; showing data from", "the store is down", "invoices/nightly")

	fresh := pageOf(t, h.Store, Options{})
	wantText(t, pageText(get(t, fresh, "")), "Store unavailable", "the store is down")
	wantText(t, pageText(get(t, fresh, "?job=j")), "Store unavailable")
}

// An unchanged page is not sent again.
func TestNotModified(t *testing.T) { atNoon(t, testNotModified) }

func testNotModified(t *testing.T) {
	h := typicalStore(t, time.Now())
	page := pageOf(t, h.Store, Options{})
	get(t, page, "") // histories may arrive only with the second request
	first, _ := doRequest(page, httptest.NewRequest("GET", "/?show=paused", nil))

	r := httptest.NewRequest("GET", "/?show=paused", nil)
	r.Header.Set("If-None-Match", first.Header.Get("ETag"))
	again, text := doRequest(page, r)
	if again.StatusCode != http.StatusNotModified {
		t.Errorf("status = %s, want 304", again.Status)
	}
	if text != "" {
		t.Errorf("the body has %d bytes, want none", len(text))
	}
	if again.Header.Get("Store-Time") == "" {
		t.Errorf("header = %v, want a Store-Time", again.Header)
	}
}

// Before the store has responded, the next slot of a local job is computed with the local clock.
func TestBeforeFirstResponse(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	err := a.Add(core.Job{Name: "k", Schedule: core.Every(time.Hour), Handler: func(context.Context, core.Run) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the job is there", func() bool { return len(a.Jobs()) == 2 })

	s.SetDown(true)
	text := pageText(get(t, a.page, "?job=k"))
	wantText(t, text, "Store unavailable")
	wantNoText(t, text, " 2262-") // the year in which Unix nanoseconds overflow
}

// One request for a deep history does not make later list requests read that deep.
func TestDeepHistoryIsNotReread(t *testing.T) { atNoon(t, testDeepHistoryIsNotReread) }

func testDeepHistoryIsNotReread(t *testing.T) {
	h := largeStore(t, time.Now(), 1, 3*slotsPerPage)
	c := &counting{Store: h.Store}
	page := pageOf(t, c, Options{})
	get(t, page, fmt.Sprintf("?job=customer-00000%%2Fexport&slots=%d", 3*slotsPerPage))

	time.Sleep(time.Hour)
	h.clock.Set(time.Now())
	h.run(run{
		job: "customer-00000/export", schedule: "0 * * * * UTC", slot: time.Now().Truncate(time.Hour),
		on: "host-a", took: time.Second, outcome: store.OutcomeSuccess,
	})

	before := c.attempts.Load()
	get(t, page, "")
	if n := c.attempts.Load() - before; n == 0 || n > 2*barsPerStrip {
		t.Errorf("the list read %d attempts for %d bars", n, barsPerStrip)
	}
}
