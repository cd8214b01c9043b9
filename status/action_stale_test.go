package status

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// Each submission makes the page load all jobs again, so the form that it returns is never current.
func TestResumeAllWhileTheJobsAreLoading(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := largeStore(t, time.Now(), 3*maxJobsPerRefresh, 1)
		h.check(h.lee().PauseAll(t.Context(), 0, operator.PauseAllOptions{NoWait: true}))

		s := &slowListing{Store: h.Store}
		s.delay.Store(int64(storeTimeout / 2)) // all pages together take longer than storeTimeout
		page := pageOf(t, s, asKim)
		defer time.Sleep(2 * time.Minute) // lets the refresh end

		r, text := post(page, "?do=resume", form(t, page, "?do=resume"))
		if r.StatusCode != http.StatusConflict {
			t.Fatalf("status = %s, want 409", r.Status)
		}
		wantText(t, pageText(text), "still being loaded", "New: All jobs are paused by lee")

		r, text = post(page, "?do=resume", repeatForm(text))
		wantRedirect(t, r, text)
	})
}

type failingHistory struct{ *coretest.Store }

func (failingHistory) History(context.Context, store.HistoryRequest) (store.HistoryAnswer, error) {
	return store.HistoryAnswer{}, errors.New("the query timed out")
}

func TestPauseAndResumeNeedNoHistory(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		const pause, resume = "?job=j&do=pause", "?job=j&do=resume"
		h := failedJob(t)
		page := pageOf(t, failingHistory{h.Store}, asKim)

		values := form(t, page, pause)
		values.Set("why", "the store is overloaded")
		r, text := post(page, pause, values)
		wantRedirect(t, r, text)

		_, text = post(page, resume, form(t, page, resume))
		wantText(t, pageText(text), "Nothing was changed", "New: The job is paused by kim")

		r, text = post(page, resume, repeatForm(text))
		wantRedirect(t, r, text)
	})
}
