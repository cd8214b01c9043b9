package status

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

const hourly = "0 * * * * UTC"

var asKim = Options{Visitor: kim, Logger: slog.New(slog.DiscardHandler)}

// register writes the definitions of hourly jobs, as an instance would have at the given time.
func (h history) register(since time.Time, jobs ...string) {
	h.t.Helper()
	record := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: hourly, Since: since.UnixMilli()}}}
	for batch := range slices.Chunk(jobs, store.MaxControlRecords) {
		var req store.PutControlRequest
		for _, job := range batch {
			req.Records = append(req.Records, record.Encode(control.JobKey(job)))
		}
		if _, err := h.PutControl(context.Background(), req); err != nil {
			h.t.Fatal(err)
		}
	}
}

// editNamespace changes the namespace record, as an instance would.
func (h history) editNamespace(edit func(*control.Namespace)) {
	h.t.Helper()
	records, err := operator.Read(context.Background(), h.Store)
	if err == nil {
		edit(&records.Namespace.Value)
		_, err = h.PutControl(context.Background(), store.PutControlRequest{Records: []store.ControlRecord{records.Namespace.Encode(control.NamespaceKey)}})
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// advance lets time pass for the page and for the store.
func (h history) advance(d time.Duration) {
	time.Sleep(d)
	h.clock.Set(time.Now())
}

// failedJob returns a store whose registered job j failed at the last full hour.
func failedJob(t *testing.T) history {
	h := newHistory(t)
	slot := time.Now().Truncate(time.Hour)
	h.run(run{job: "j", schedule: hourly, slot: slot, on: "a", took: time.Second, outcome: store.OutcomeFailed, text: "disk full"})
	h.register(slot.Add(-time.Minute), "j")
	h.advance(0)
	return h
}

// submit submits a confirmation form, and returns the text of the page to which it redirects.
func submit(t *testing.T, page http.Handler, query string, values url.Values) string {
	t.Helper()
	r, text := post(page, query, values)
	wantRedirect(t, r, text)
	return pageText(get(t, page, r.Header.Get("Location")))
}

func wantNoText(t *testing.T, text string, all ...string) {
	t.Helper()
	for _, unwanted := range all {
		if strings.Contains(text, unwanted) {
			t.Errorf("the page has %q:\n%s", unwanted, text)
		}
	}
}

// keyedRecords is a store that counts the control records that it returns, and can list them only
// if lists is set.
type keyedRecords struct {
	*coretest.Store
	lists bool
	read  atomic.Int64
}

func (s *keyedRecords) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if len(req.Keys) == 0 && !s.lists {
		return store.GetControlAnswer{}, store.ErrUnsupported
	}
	ans, err := s.Store.GetControl(ctx, req)
	s.read.Add(int64(len(ans.Records)))
	return ans, err
}

func TestListUsesDefinitions(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		h.register(time.Now(), "new")
		h.register(time.Now().Add(-time.Hour), "overdue")

		page := pageOf(t, h.Store, asKim)
		byKey := pageOf(t, &keyedRecords{Store: h.Store}, asKim)
		wantText(t, pageText(get(t, page, "")), "3 jobs", "new "+hourly+" never ran", "overdue missed 2000-01-05 12:00:00 UTC")
		wantText(t, pageText(get(t, page, "?job=new")), "Run now", "2000-01-05 13:00:00 UTC")
		wantText(t, pageText(get(t, byKey, "")), "1 jobs") // without a listing, only the job that has run is found

		if err := (operator.Operator{Store: h.Store, Who: "kim"}).Forget(t.Context(), "j", "overdue"); err != nil {
			t.Fatal(err)
		}
		h.advance(refreshInterval)
		wantText(t, pageText(get(t, page, "")), "0 failing", "1 jobs")
		wantText(t, pageText(get(t, byKey, "")), "0 jobs")
		wantText(t, pageText(get(t, page, "?job=j")), "j failed forgotten")

		// A forgotten job is listed again once it is paused.
		if _, err := (operator.Operator{Store: h.Store, Who: "kim"}).Pause(t.Context(), "j", 0); err != nil {
			t.Fatal(err)
		}
		h.advance(refreshInterval)
		wantText(t, pageText(get(t, page, "")), "2 jobs")
	})
}

func TestJobRecordsAreScannedSlowly(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		const jobs, seconds = 5 * maxRecordsPerRefresh, 3
		h := largeStore(t, time.Now(), jobs, 1)
		for i := range jobs {
			h.register(time.Now(), fmt.Sprintf("customer-%05d/export", i))
		}

		for _, lists := range []bool{true, false} {
			s := &keyedRecords{Store: h.Store, lists: lists}
			page := pageOf(t, s, Options{})
			get(t, page, "")
			first := s.read.Load()
			for range seconds {
				h.advance(refreshInterval)
				get(t, page, "")
			}

			if first != jobs {
				t.Errorf("listing %v: read %d records at first, want all %d", lists, first, jobs)
			}
			const limit = seconds * maxRecordsPerRefresh
			if later := s.read.Load() - first; later == 0 || later > limit {
				t.Errorf("listing %v: read %d records in the next %d s, want 1 to %d", lists, later, seconds, limit)
			}
		}
	})
}

func TestRequestShowsItsFate(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		h.register(time.Now(), "new")
		page := pageOf(t, h.Store, asKim)

		const run = "?job=new&do=run"
		f := form(t, page, run)
		f.Set("why", "first try")
		for range 2 {
			wantText(t, submit(t, page, run, f), "The run was requested", "Requested by kim", "first try", "waiting for an instance that has the job")
		}
		wantText(t, pageText(get(t, page, run)), "kim has already requested a run")

		h.editNamespace(func(n *control.Namespace) { n.Requests[0].WaitingFor = "an earlier slot" })
		h.advance(refreshInterval)
		wantText(t, pageText(get(t, page, "")), "Requested runs new Requested by kim", "waiting for an earlier slot")

		h.advance(control.DefaultExpiry)
		wantText(t, pageText(get(t, page, "")), "2 failing", "did not start (expired without running: an earlier slot)")
		if r, text := post(page, run, f); r.StatusCode != http.StatusConflict {
			t.Errorf("repeating an expired request: status = %s, want 409\n%s", r.Status, pageText(text))
		}

		submit(t, page, run, form(t, page, run))
		const withdraw = "?job=new&do=withdraw"
		wantText(t, submit(t, page, withdraw, form(t, page, withdraw)), "withdrawn before it ran")
	})
}

func TestRerunButton(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, h.Store, asKim)
		button := regexp.MustCompile(`href="([^"]*)">Run this slot again`)
		query := html.UnescapeString(button.FindStringSubmatch(get(t, page, "?job=j"))[1])
		wantText(t, pageText(get(t, page, query)), "The handler sees this scheduled time: 2000-01-05 12:00:00 UTC")
		wantText(t, submit(t, page, query, form(t, page, query)), "to repeat the run of 2000-01-05 12:00:00 UTC")

		wantNoText(t, get(t, pageOf(t, h.Store, Options{}), "?job=j"), "Run this slot")
		wantNoText(t, get(t, pageOf(t, withoutRecords{h.Store}, asKim), "?job=j"), "Run this slot")
	})
}

// After a store failure, the form keeps its id, so that trying again cannot start a second run.
func TestRetryKeepsRequestID(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, h.Store, asKim)
		f := form(t, page, "?job=j&do=run")

		h.advance(refreshInterval)
		h.SetDown(true)
		_, text := post(page, "?job=j&do=run", f)
		wantText(t, text, `name="slot" value="`+f.Get("slot")+`"`)
	})
}

func TestPauseAllReturnsPromptly(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, h.Store, asKim)

		began := time.Now()
		text := submit(t, page, "?do=pause", url.Values{"for": {"0"}, "why": {"migration"}})
		if took := time.Since(began); took >= control.PauseDelay { // simulated time
			t.Errorf("the action took %v", took)
		}
		wantText(t, text, "The namespace is paused by kim, all jobs", "migration", "takes effect on every instance by 2000-01-05 12:44:45 UTC")

		h.register(time.Now(), "new")
		h.advance(time.Hour)
		text = pageText(get(t, page, ""))
		wantText(t, text, "2 paused", "Resume all")
		wantNoText(t, text, "takes effect", "missed")

		wantNoText(t, submit(t, page, "?do=resume", form(t, page, "?do=resume")), "The namespace is paused")
		wantText(t, pageText(get(t, page, "?job=new")), "13:00:00 UTC skipped paused by kim")
	})
}

func TestFailureStaysVisible(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, h.Store, asKim)
		submit(t, page, "?job=j&do=pause", nil)
		wantText(t, pageText(get(t, page, "")), "1 failing", "j paused last run failed", "disk full")

		submit(t, page, "?job=j&do=resume", form(t, page, "?job=j&do=resume"))
		h.run(run{job: "j", schedule: hourly, slot: time.Now(), on: "a", byHand: true})
		wantText(t, pageText(get(t, pageOf(t, h.Store, asKim), "")), "1 failing", "j running last run failed", "disk full")
	})
}

func TestStopShowsCancellation(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		h.run(run{job: "j", schedule: hourly, slot: time.Now(), on: "a"})
		page := pageOf(t, h.Store, asKim)

		values := form(t, page, stopJ)
		values.Set("why", "too slow")

		result := make(chan *http.Response)
		go func() {
			r, _ := post(page, stopJ, values)
			result <- r
		}()

		h.advance(refreshInterval)
		wantText(t, pageText(get(t, page, "?job=j")), "stopping", "stop requested by kim: too slow; no instance has acknowledged it yet")
		wantText(t, pageText(get(t, page, (<-result).Header.Get("Location"))), "without a confirmation from its holder", "Not running.")
	})
}

func TestStaleDataIsNotCurrent(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := typicalStore(t, time.Now())
		page := pageOf(t, h.Store, asKim)
		const job = "?job=images%2Fthumbnails"
		get(t, page, job)

		h.SetDown(true)
		h.advance(time.Hour)
		for _, query := range []string{"", job, job + "&do=run", job + "&do=stop", "?do=pause"} {
			text := pageText(get(t, page, query))
			wantText(t, text, "This page is not current. It shows the state at 2000-01-05 12:44:30 UTC")
			wantNoText(t, text, "Running now", "stopped renewing", "holds the run", "already running", "Runs in progress continue:", "13:00:00 UTC missed")
		}

		wantText(t, pageText(get(t, page, "")), "1 failing")
		wantText(t, get(t, page, "?format=json"), `"stale": true`, `"asOf": "2000-01-05T12:44:30Z"`)
		wantNoText(t, pageText(get(t, pageOf(t, h.Store, asKim), "")), "0 failing", "No jobs")
	})
}

// After a time without visitors, all jobs are read again, because outdated ones would appear missed.
func TestIdleCacheIsReadAgain(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		const jobs = maxJobsPerRefresh + 10
		c := &counting{Store: largeStore(t, time.Now(), jobs, 1).Store}
		page := pageOf(t, c, Options{})
		get(t, page, "")
		time.Sleep(staleAfter)
		get(t, page, "")
		if n := c.jobs.Load(); n != 2*jobs {
			t.Errorf("two visits read %d jobs, want %d", n, 2*jobs)
		}
	})
}

func TestListJSONAndSearchByStatus(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		page := pageOf(t, typicalStore(t, time.Now()).Store, Options{})
		type match struct {
			job               string
			unfinished, holes int
		}
		for word, want := range map[string]match{
			"failed":  {job: "invoices/nightly", holes: 1},
			"running": {job: "images/thumbnails", unfinished: 1},
			"paused":  {job: "rates/fetch"},
		} {
			var list struct {
				Jobs []struct {
					Job               string
					Unfinished, Holes []any
				}
			}
			if err := json.Unmarshal([]byte(get(t, page, "?format=json&q="+word)), &list); err != nil || len(list.Jobs) != 1 {
				t.Fatalf("search for %s = %+v, %v; want one job", word, list, err)
			}

			j := list.Jobs[0]
			got := match{job: j.Job, unfinished: len(j.Unfinished), holes: len(j.Holes)}
			if got != want {
				t.Errorf("%s: got %+v, want %+v", word, got, want)
			}
		}
	})
}

// A page whose scheduler lacks the job requests a run, which an instance starts once.
func TestInstanceServesRequest(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		s := coretest.NewStore(store.KindLease)
		a := newService(t, s, Options{})
		close(a.hold)
		time.Sleep(time.Minute)

		page := pageOf(t, s, asKim)
		const run = "?job=j&do=run"
		f := form(t, page, run)
		f.Set("why", "first try")
		for range 2 {
			submit(t, page, run, f)
			time.Sleep(time.Minute)
		}

		if n := a.began.Load(); n != 1 {
			t.Errorf("the job ran %d times, want once", n)
		}
		wantText(t, pageText(get(t, page, "?job=j")), "started on "+a.Instance(), "succeeded, manual", "was granted the run, triggered by kim: first try")
	})
}

func TestUnknownJobErrorIsNotFound(t *testing.T) {
	err := unknownJobError("dayly")
	wantText(t, err.Error(), `there is no job "dayly"`)
	if got := httpStatus(err); got != 404 {
		t.Errorf("HTTP status = %d, want 404", got)
	}
}

func TestPauseAllFormNamesWaitingRequests(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		h.editNamespace(func(n *control.Namespace) {
			now := time.Now().UnixMilli()
			if err := n.Submit(control.Request{Job: "j", ID: now, Who: "lee"}, now); err != nil {
				t.Fatal(err)
			}
		})
		wantText(t, pageText(get(t, pageOf(t, h.Store, asKim), "?do=pause")), "j that lee requested")
	})
}

func TestPauseAllFormWithoutRecords(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		page := pageOf(t, withoutRecords{failedJob(t).Store}, asKim)
		wantText(t, pageText(get(t, page, "?do=pause")), "1 job")
	})
}
