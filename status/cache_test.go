package status

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/internal/budget"
)

// counting counts what a store is asked.
type counting struct {
	*coretest.Store
	asked, jobs, pasts, attempts atomic.Int64
}

func (c *counting) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	c.asked.Add(1)
	ans, err := c.Store.Jobs(ctx, req)
	c.jobs.Add(int64(len(ans.Jobs)))
	return ans, err
}

func (c *counting) History(ctx context.Context, req store.HistoryRequest) (store.HistoryAnswer, error) {
	c.pasts.Add(1)
	ans, err := c.Store.History(ctx, req)
	c.attempts.Add(int64(len(ans.Attempts)))
	return ans, err
}

// TestManyLook: however many people look, the store is asked once a second, and after the
// first time never for all jobs.
func TestManyLook(t *testing.T) { atNoon(t, testManyLook) }

func testManyLook(t *testing.T) {
	const jobs, seconds = 3 * mostJobs, 6
	c := &counting{Store: city(t, time.Now(), jobs, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")
	if n := c.jobs.Load(); n != jobs {
		t.Fatalf("the first look read %d jobs, not %d", n, jobs)
	}
	first := c.asked.Load()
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
	if n := c.asked.Load() - first; n != seconds {
		t.Errorf("it was asked %d times in %d s", n, seconds)
	}
	if n := c.jobs.Load() - jobs; n > seconds*mostJobs {
		t.Errorf("it was asked for %d jobs in %d s", n, seconds)
	}
	if n := c.pasts.Load(); n != rowsOfPage {
		t.Errorf("the runs of %d jobs were read for the %d that are shown", n, rowsOfPage)
	}
}

// TestManyLookWhileDown: a store that is down is not asked more often, and who waits for the same
// answer gets it.
func TestManyLookWhileDown(t *testing.T) { atNoon(t, testManyLookWhileDown) }

func testManyLookWhileDown(t *testing.T) {
	c := &counting{Store: city(t, time.Now(), 3, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")
	c.SetDown(true)
	time.Sleep(pace)
	get(t, page, "")
	before := c.asked.Load()
	for range 20 {
		wants(t, plain(get(t, page, "?job=j")), "The store does not answer", "the store is down")
	}
	if n := c.asked.Load() - before; n > 1 {
		t.Errorf("it was asked %d times in a second", n)
	}
}

// TestNobodyLooks: then nothing is asked.
func TestNobodyLooks(t *testing.T) { atNoon(t, testNobodyLooks) }

func testNobodyLooks(t *testing.T) {
	c := &counting{Store: city(t, time.Now(), 3, 1).Store}
	page := pageOf(t, c, Options{})
	get(t, page, "")
	n := c.asked.Load()
	time.Sleep(2*pace + pace/2)
	if now := c.asked.Load(); now != n {
		t.Errorf("it was asked %d times while nobody looked", now-n)
	}
}

// TestStoreDown: what was known is shown, and since when nothing is heard.
func TestStoreDown(t *testing.T) { atNoon(t, testStoreDown) }

func testStoreDown(t *testing.T) {
	h := town(t, time.Now())
	page := pageOf(t, h.Store, Options{})
	get(t, page, "")
	h.SetDown(true)
	time.Sleep(pace)
	text := plain(get(t, page, ""))
	wants(t, text, "The store does not answer ; this is how it was at", "the store is down", "invoices/nightly")
	fresh := pageOf(t, h.Store, Options{})
	wants(t, plain(get(t, fresh, "")), "The store does not answer", "the store is down")
	wants(t, plain(get(t, fresh, "?job=j")), "The store does not answer")
}

// TestNothingNew: a browser that has the page as it is gets no second copy.
func TestNothingNew(t *testing.T) { atNoon(t, testNothingNew) }

func testNothingNew(t *testing.T) {
	h := town(t, time.Now())
	page := pageOf(t, h.Store, Options{})
	get(t, page, "") // the runs of the jobs may come with the second look
	first, _ := ask(page, httptest.NewRequest("GET", "/?show=paused", nil))
	r := httptest.NewRequest("GET", "/?show=paused", nil)
	r.Header.Set("If-None-Match", first.Header.Get("ETag"))
	again, text := ask(page, r)
	if again.StatusCode != http.StatusNotModified || text != "" || again.Header.Get("Store-Time") == "" {
		t.Errorf("%s, %d bytes", again.Status, len(text))
	}
}

// TestBudgetPage: 10,000 jobs with 100 runs each.
func TestBudgetPage(t *testing.T) {
	budget.Only(t)
	h := city(t, time.Now(), 10_000, 100)
	var took []float64
	var size int
	for range 5 {
		page := pageOf(t, h.Store, Options{}) // which knows nothing yet
		began := time.Now()
		size = len(get(t, page, ""))
		took = append(took, float64(time.Since(began).Microseconds())/1000)
	}
	budget.Row(t, "status page", "first page, 10 000 jobs with 100 runs each", budget.Least(took), "ms", budget.AtMost(300), fmt.Sprintf("a store in memory; the best of %.0f", took))
	budget.Row(t, "status page", "its size", float64(size)/1024, "kB", budget.AtMost(1024), "with the runs of 50 jobs")
}

// TestNeverAnswered: before the store has answered, a job that this instance has is next when its
// schedule says, by this machine's clock.
func TestNeverAnswered(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	err := a.Add(core.Job{Name: "k", Schedule: core.Every(time.Hour), Handler: func(context.Context, core.Run) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the job is there", func() bool { return len(a.Jobs()) == 2 })
	s.SetDown(true)
	if text := plain(get(t, a.page, "?job=k")); !strings.Contains(text, "The store does not answer") || strings.Contains(text, " 2262-") {
		t.Errorf("its next slots are wrong:\n%s", text)
	}
}

// TestDeepOnce: who looked far back once does not make each later look at the list do so.
func TestDeepOnce(t *testing.T) { atNoon(t, testDeepOnce) }

func testDeepOnce(t *testing.T) {
	h := city(t, time.Now(), 1, 3*slotsOfPage)
	c := &counting{Store: h.Store}
	page := pageOf(t, c, Options{})
	get(t, page, fmt.Sprintf("?job=customer-00000%%2Fexport&slots=%d", 3*slotsOfPage))
	time.Sleep(time.Hour)
	h.clock.Set(time.Now())
	h.run(run{job: "customer-00000/export", schedule: "0 * * * * UTC", slot: time.Now().Truncate(time.Hour), on: "host-a", took: time.Second, outcome: store.OutcomeSuccess})
	before := c.attempts.Load()
	get(t, page, "")
	if n := c.attempts.Load() - before; n == 0 || n > 2*barsOfStrip {
		t.Errorf("the list read %d attempts for %d bars", n, barsOfStrip)
	}
}
